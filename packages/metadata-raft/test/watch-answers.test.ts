import { watchResult } from '@azimuth/catalog';
import { decodeRecord } from '@azimuth/records';
import { VirtualClock } from '@azimuth/testkit';

import { newBucket, openCluster } from '../../catalog/test/root-fixture';
import { WatchAnswers } from '../src/sessions/watch-answers';

async function begin() {
  const [root, clock] = [await openCluster(), new VirtualClock()];
  const { commands } = root.machine;
  const query = { since: commands.state.counters.mapVersion, withIdentities: false };
  return { root, clock, commands, query, answers: new WatchAnswers(clock) };
}

it('sends what the state has now, also to a query that it has answered before', async () => {
  const { root, commands, query, answers } = await begin();
  for (const name of ['aaaa', 'bbbb', 'cccc']) {
    for (const each of [query, { ...query, since: 0 }]) {
      const answer = await answers.answer(answers.changesFor(commands, each), { waitedMs: 7 }, 1);
      const result = { ...watchResult(commands, each), waitedMs: 7 };
      expect(decodeRecord(answer)).toEqual({ ok: true, result });
    }
    await root.run('CreateBucket', newBucket({ name, bucketId: name.repeat(8) }));
  }
});

it('encodes a change once for all watchers, but apart for those who may read secrets', async () => {
  const { root, commands, query, answers } = await begin();
  await root.run('CreateBucket', newBucket());
  const withSecrets = answers.changesFor(commands, { ...query, withIdentities: true });
  expect(answers.changesFor(commands, query)).not.toBe(withSecrets);
  expect(answers.changesFor(commands, { ...query, withIdentities: true })).toBe(withSecrets);
});

it('sends only the settings after a split, and the whole map to a watcher of 1.0.0', async () => {
  const { root, commands, query, answers } = await begin();
  const split = commands.state.map().settings.indexGroups + 1;
  await root.run('RecordSplit', { split });
  const { kind, map } = answers.changesFor(commands, { ...query, takesSettings: true });
  expect([kind, answers.changesFor(commands, query).kind]).toEqual(['delta', 'full']);
  expect(decodeRecord(map!)).toMatchObject({ settings: { indexGroups: split }, disks: [] });
});

it('leaves gaps for Raft, and lets no queue of whole maps delay a change', async () => {
  const { clock, answers } = await begin();
  const sent: string[] = [];
  const send = (kind: 'full' | 'delta', map: Buffer): void =>
    void answers.answer({ kind, version: 1, map }, {}, 1_000).then(() => sent.push(kind));
  const whole = Buffer.alloc(2_500_000);
  for (let count = 0; count < 20; count += 1) send('full', whole);
  send('delta', Buffer.alloc(100));
  await new Promise(setImmediate);
  expect(sent).toEqual(['full', 'delta']);
  await clock.runUntil(clock.monotonicMs() + 100);
  expect(sent).toHaveLength(21);
});
