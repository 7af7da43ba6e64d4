import { watchResult } from '@azimuth/catalog';
import { decodeRecord } from '@azimuth/records';
import { VirtualClock } from '@azimuth/testkit';

import { newBucket, openCluster } from '../../catalog/test/root-fixture';
import { WatchResponses } from '../src/sessions/watch-responses';

async function begin() {
  const [root, clock] = [await openCluster(), new VirtualClock()];
  const { commands } = root.machine;
  const query = { since: commands.state.counters.mapVersion, withIdentities: false };
  return { root, clock, commands, query, responses: new WatchResponses(clock) };
}

it('sends what the state has now, also to a query that it has served before', async () => {
  const { root, commands, query, responses } = await begin();
  for (const name of ['aaaa', 'bbbb', 'cccc']) {
    for (const each of [query, { ...query, since: 0 }]) {
      const response = await responses.respond(
        responses.changesFor(commands, each),
        { waitedMs: 7 },
        1,
      );
      const result = { ...watchResult(commands, each), waitedMs: 7 };
      expect(decodeRecord(response)).toEqual({ ok: true, result });
    }
    await root.run('CreateBucket', newBucket({ name, bucketId: name.repeat(8) }));
  }
});

it('encodes a change once for all watchers, but apart for those who may read secrets', async () => {
  const { root, commands, query, responses } = await begin();
  await root.run('CreateBucket', newBucket());
  const withSecrets = responses.changesFor(commands, { ...query, withIdentities: true });
  expect(responses.changesFor(commands, query)).not.toBe(withSecrets);
  expect(responses.changesFor(commands, { ...query, withIdentities: true })).toBe(withSecrets);
});

it('sends only the settings after a split, and the whole map to a watcher of 1.0.0', async () => {
  const { root, commands, query, responses } = await begin();
  const split = commands.state.map().settings.indexGroups + 1;
  await root.run('RecordSplit', { split });
  const { kind, map } = responses.changesFor(commands, { ...query, takesSettings: true });
  expect([kind, responses.changesFor(commands, query).kind]).toEqual(['delta', 'full']);
  expect(decodeRecord(map!)).toMatchObject({ settings: { indexGroups: split }, disks: [] });
});

it('leaves gaps for Raft, and lets no queue of whole maps delay a change', async () => {
  const { clock, responses } = await begin();
  const sent: string[] = [];
  const send = (kind: 'full' | 'delta', map: Buffer): void =>
    void responses.respond({ kind, version: 1, map }, {}, 1_000).then(() => sent.push(kind));
  const whole = Buffer.alloc(2_500_000);
  for (let count = 0; count < 20; count += 1) send('full', whole);
  send('delta', Buffer.alloc(100));
  await new Promise(setImmediate);
  expect(sent).toEqual(['full', 'delta']);
  await clock.runUntil(clock.monotonicMs() + 100);
  expect(sent).toHaveLength(21);
});
