import { seededRandom, StoreError } from '@azimuth/common';
import { indexGroupOfKey } from '@azimuth/records';
import type { IndexCommands, IndexQueries } from '@azimuth/records';

import type { CuratorContext } from '../src/curator-context';
import { OldBodies, REWIND_AFTER_MS, REWIND_ALWAYS_MS } from '../src/lifecycle/move-old-bodies';
import { FakeCluster } from './fake-cluster';

const BODY = { bucketId: '0'.repeat(32), key: 'k', sequence: 7, inline: seededRandom(1).bytes(96) };

/** An index group with one old body, which it offers once, and again after a rewind. */
function story(refusal?: StoreError) {
  const slots = ['n0d0', 'n2d0', 'n4d0'];
  const cluster = new FakeCluster([{ pgId: 1, profile: { k: 1, m: 2 }, slots, isReduced: false }]);
  const moves: IndexCommands['MoveBody']['args'][] = [];
  let isOffered = false;
  const metadata = {
    queryIndex(group: string, _: string, { isRewound }: IndexQueries['NextOldBodies']['args']) {
      const isAtEnd = group !== indexGroupOfKey(BODY, 3) || (isOffered && !isRewound);
      isOffered ||= !isAtEnd;
      return Promise.resolve({ bodies: isAtEnd ? [] : [BODY], isAtEnd });
    },
    index(_group: string, _: string, args: (typeof moves)[number]) {
      moves.push(args);
      return refusal === undefined ? Promise.resolve() : Promise.reject(refusal);
    },
  };
  const context = { ...cluster.context(), metadata } as unknown as CuratorContext;
  const job = new OldBodies();
  const run = (owns = (_group: string) => true) =>
    job.move({ ...context, share: { ...context.share, owns } });
  return { cluster, moves, run };
}

it('I1: commits a body when it has a copy in each zone', async () => {
  const { cluster, moves, run } = story();
  await run();
  expect(moves).toMatchObject([{ sequence: 7, data: { blobs: [{ sizeBytes: 96 }], missing: [] } }]);
  expect([...cluster.shards.values()].map(({ bytes }) => Buffer.from(bytes))).toEqual(
    Array(3).fill(BODY.inline),
  );
});

it('I1: waits while a zone is out', async () => {
  const { cluster, moves, run } = story();
  cluster.setNode('n2', 'down');
  await run();
  expect([moves.length, cluster.shards.size]).toEqual([0, 0]);
  cluster.setNode('n2', 'up');
  await run();
  expect(moves).toHaveLength(1);
});

it('leaves a group to the curator that owns it', async () => {
  const { moves, run } = story();
  await run((group) => group !== indexGroupOfKey(BODY, 3));
  expect(moves).toHaveLength(0);
  await run((group) => group === indexGroupOfKey(BODY, 3));
  expect(moves).toHaveLength(1);
});

it.each([
  ['OUTCOME_UNKNOWN', 2],
  ['PRECONDITION_FAILED', 1],
] as const)(
  'deletes no shard after %s, has tried %i times after an hour, and once more after a week',
  async (code, tries) => {
    const { cluster, moves, run } = story(new StoreError(code));
    await run();
    await run();
    expect([moves.length, cluster.shards.size]).toEqual([1, 3]);
    cluster.nowMs += REWIND_AFTER_MS;
    await run();
    expect(moves).toHaveLength(tries);
    cluster.nowMs += REWIND_ALWAYS_MS;
    await run();
    expect(moves).toHaveLength(tries + 1);
  },
);
