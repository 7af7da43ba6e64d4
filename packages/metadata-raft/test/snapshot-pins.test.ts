import type { SnapshotRequest, SpaceLevel } from '@azimuth/records';
import type { Role } from '@azimuth/rpc';
import { VirtualClock } from '@azimuth/testkit';

import { checkAccess } from '../src/sessions/access-policy';
import { SnapshotPins } from '../src/sessions/snapshot-pins';

const request = (step: SnapshotRequest['step'], loanId = 'a') =>
  ({ kind: 'snapshot', loanId, step }) as const;
const PIN = { action: 'lend', group: 'root', indexMin: 7 } as const;
const READ = { action: 'read', group: 'root', fileId: 'f', offsetBytes: 0 } as const;

function begin() {
  const clock = new VirtualClock();
  const node = { open: 0, room: 'ample' as SpaceLevel };
  const pinSnapshot = () => {
    node.open += 1;
    const read = () => Promise.resolve(Buffer.from('x'));
    return Promise.resolve({ manifest: {} as never, read, release: () => void (node.open -= 1) });
  };
  const source = { group: { pinSnapshot }, machine: { lastApplied: () => 7 } };
  const options = { clock, sourceOf: () => source, mapVersion: () => 1, volume: () => node };
  return { clock, node, pins: new SnapshotPins(options) };
}

it('a replica that lacks an acknowledged entry pins nothing', async () => {
  await expect(begin().pins.handle(request({ ...PIN, indexMin: 8 }))).rejects.toThrow('lags');
});

it('a pin lasts while it is read, and ends when its holder is unresponsive', async () => {
  const { clock, node, pins } = begin();
  for (const step of [PIN, PIN, READ, READ]) {
    await pins.handle(request(step));
    await clock.runUntil(clock.monotonicMs() + 240_000);
    expect(node.open).toBe(1);
  }
  await clock.runUntil(clock.monotonicMs() + 240_000);
  expect(node.open).toBe(0);
  await expect(pins.handle(request(READ))).rejects.toThrow('NOT_FOUND');
});

it('pins are limited, and all end when the volume runs short', async () => {
  const { node, pins } = begin();
  for (const loanId of 'abcd') await pins.handle(request(PIN, loanId));
  await expect(pins.handle(request(PIN, 'e'))).rejects.toThrow('OVERLOADED');
  node.room = 'short';
  await expect(pins.handle(request(READ))).rejects.toThrow('DISK_FULL');
  expect(node.open).toBe(0);
});

it.each<Role>(['gateway', 'replication', 'storage', 'metadata'])(
  'a %s reads no snapshot',
  (role) => {
    const peer = { clusterId: 'c', zone: 'a', nodeId: 'n', role };
    expect(() => checkAccess(request(READ), peer)).toThrow('PERMISSION_DENIED');
  },
);
