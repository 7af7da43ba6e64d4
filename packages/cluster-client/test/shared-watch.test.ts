import { StoreError } from '@azimuth/common';
import type { WatchResult } from '@azimuth/records';
import { VirtualClock } from '@azimuth/testkit';

import { SharedWatch } from '../src/metadata/shared-watch';
import type { WatchRequest } from '../src/metadata/shared-watch';

const POLL = { since: 5, waitMs: 2_000, withIdentities: true };
const OWN: WatchResult = { kind: 'unchanged', version: 5, waitedMs: 1 };

/** Sends the gateway's poll, and 300 ms later that of another role. */
async function begin(ofGateway: WatchRequest, ofOther: WatchRequest) {
  const [clock, shared] = [new VirtualClock(), new SharedWatch()];
  const sent: WatchRequest[] = [];
  const send = (request: WatchRequest) => Promise.resolve(sent.push(request)).then(() => OWN);
  const leader = {} as { response(result: WatchResult): void; fail(error: Error): void };
  const poll = new Promise<WatchResult>((response, fail) =>
    Object.assign(leader, { response, fail }),
  );
  shared.lead(ofGateway, () => poll, clock).catch(() => undefined);
  await clock.runUntil(clock.monotonicMs() + 300);
  const ask = () => shared.follow(ofOther, send, clock);
  return { leader, sent, ask, result: ask() };
}

it("gives another role the gateway's response, and makes its view no younger", async () => {
  const { leader, sent, ask, result } = await begin(POLL, POLL);
  leader.response({ kind: 'unchanged', version: 5, waitedMs: 2_000 });
  expect([await result, sent]).toEqual([{ kind: 'unchanged', version: 5, waitedMs: 1_700 }, []]);
  expect(await ask()).toBe(OWN);
});

it('gives no identities to a role that has not asked for them', async () => {
  const { leader, result } = await begin(POLL, { ...POLL, withIdentities: false });
  const map = { identities: [{ name: 'secret' }], buckets: [{ name: 'photos' }] };
  leader.response({ kind: 'delta', version: 6, map } as never);
  expect(await result).toMatchObject({ map: { identities: [], buckets: map.buckets } });
});

it.each([
  ['it has another version', POLL, { ...POLL, since: 4 }],
  ['it needs a response at once', POLL, { ...POLL, waitMs: 0 }],
  ['the gateway may be cut off', { ...POLL, waitMs: 0 }, POLL],
])('lets a role ask for itself when %s', async (_why, ofGateway, ofOther) => {
  const { sent, result } = await begin(ofGateway, ofOther);
  expect([await result, sent]).toEqual([OWN, [ofOther]]);
});

it('lets a role go on at once when the gateway has closed', async () => {
  const { leader, sent, result } = await begin(POLL, POLL);
  leader.fail(new StoreError('CANCELLED'));
  expect([await result, sent]).toEqual([OWN, [{ ...POLL, waitMs: 0 }]]);
});
