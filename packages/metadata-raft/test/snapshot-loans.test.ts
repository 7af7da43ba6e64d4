import type { SnapshotRequest, VolumeRoom } from '@azimuth/records';
import type { Role } from '@azimuth/rpc';
import { VirtualClock } from '@azimuth/testkit';

import { checkAccess } from '../src/sessions/access-policy';
import { SnapshotLoans } from '../src/sessions/snapshot-loans';

const request = (step: SnapshotRequest['step'], loanId = 'a') =>
  ({ kind: 'snapshot', loanId, step }) as const;
const LEND = { action: 'lend', group: 'root', indexMin: 7 } as const;
const READ = { action: 'read', group: 'root', fileId: 'f', offsetBytes: 0 } as const;

function begin() {
  const clock = new VirtualClock();
  const node = { open: 0, room: 'ample' as VolumeRoom };
  const lendSnapshot = () => {
    node.open += 1;
    const read = () => Promise.resolve(Buffer.from('x'));
    return Promise.resolve({ manifest: {} as never, read, release: () => void (node.open -= 1) });
  };
  const lender = { group: { lendSnapshot }, machine: { lastApplied: () => 7 } };
  const options = { clock, lenderOf: () => lender, mapVersion: () => 1, volume: () => node };
  return { clock, node, loans: new SnapshotLoans(options) };
}

it('a replica that lacks an acknowledged entry lends nothing', async () => {
  await expect(begin().loans.handle(request({ ...LEND, indexMin: 8 }))).rejects.toThrow('lags');
});

it('a loan lasts while it is read, and ends when its borrower is silent', async () => {
  const { clock, node, loans } = begin();
  for (const step of [LEND, LEND, READ, READ]) {
    await loans.handle(request(step));
    await clock.runUntil(clock.monotonicMs() + 240_000);
    expect(node.open).toBe(1);
  }
  await clock.runUntil(clock.monotonicMs() + 240_000);
  expect(node.open).toBe(0);
  await expect(loans.handle(request(READ))).rejects.toThrow('NOT_FOUND');
});

it('loans are limited, and all end when the volume runs short', async () => {
  const { node, loans } = begin();
  for (const loanId of 'abcd') await loans.handle(request(LEND, loanId));
  await expect(loans.handle(request(LEND, 'e'))).rejects.toThrow('OVERLOADED');
  node.room = 'short';
  await expect(loans.handle(request(READ))).rejects.toThrow('DISK_FULL');
  expect(node.open).toBe(0);
});

it.each<Role>(['gateway', 'replication', 'storage', 'metadata'])(
  'a %s reads no snapshot',
  (role) => {
    const peer = { clusterId: 'c', zone: 'a', nodeId: 'n', role };
    expect(() => checkAccess(request(READ), peer)).toThrow('PERMISSION_DENIED');
  },
);
