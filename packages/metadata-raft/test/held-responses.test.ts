import { encodeRecord, SCAN_HOLD_MS } from '@azimuth/records';
import type { Command } from '@azimuth/records';
import type { PeerIdentity } from '@azimuth/rpc';
import { VirtualClock } from '@azimuth/testkit';

import {
  BUCKET_ID,
  commandOf,
  draftOf,
  IndexDriver,
  inlineData,
} from '../../catalog/test/index-fixture';
import { HeldResponses } from '../src/sessions/held-responses';
import { FOLLOWER, serviceOver } from './session-fixture';

it('I-4: holds the responses of one bucket until its last scan has had the time to open', async () => {
  const clock = new VirtualClock();
  const responses = new HeldResponses(clock);
  const isHeld = (bucketId: string): boolean =>
    responses.endOf({ args: { bucketId } } as Command) !== undefined;
  const scan = { scanId: 's', bucketId: 'a', isHeld: true };
  responses.hold(scan);
  await clock.runUntil(100);
  responses.hold(scan);
  await clock.runUntil(SCAN_HOLD_MS + 99);
  expect([isHeld('a'), isHeld('b')]).toEqual([true, false]);
  await clock.runUntil(SCAN_HOLD_MS + 100);
  expect(isHeld('a')).toBe(false);
});

it('I-4: holds a write that commits while the scan waits for its read index', async () => {
  const clock = new VirtualClock();
  const group = {
    ...FOLLOWER,
    status: () => ({ ...FOLLOWER.status(), role: 'leader' as const }),
    readIndex: () => clock.sleep(10),
    // Respond early, before the state that the scan will read has the write.
    propose: () => Promise.resolve(encodeRecord({ ok: true, result: null })),
  };
  const { machine } = await IndexDriver.open();
  const service = serviceOver(machine, [], group, { clock });
  const send = (request: object) =>
    service.handle(encodeRecord({ group: 'index-0', ...request }), {
      role: 'gateway',
    } as PeerIdentity);

  void send({
    kind: 'query',
    name: 'OpenScan',
    args: { scanId: 's', bucketId: BUCKET_ID, isHeld: true },
  });
  const version = { draft: draftOf('k', 1, 'e'), data: inlineData('x'), precondition: null };
  const args = { bucketId: BUCKET_ID, key: 'k', versioning: 'unversioned', ...version };
  const command = commandOf('CommitVersion', args, clock.wallMs());
  const servedMs = send({ kind: 'propose', command }).then(() => clock.monotonicMs());
  await clock.runUntil(1_000);
  expect(await servedMs).toBe(SCAN_HOLD_MS);
});
