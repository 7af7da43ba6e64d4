import { sumOf } from '@azimuth/common';
import { indexGroupOfKey, indexSlotOfKey } from '@azimuth/records';
import type { Command, VersionHead } from '@azimuth/records';
import fc from 'fast-check';

import type { KeyValuePair } from '../../src/engine/key-value-store';
import { MemoryKeyValueStore } from '../../src/engine/memory-key-value-store';
import { ALL_RECORDS } from '../../src/engine/state-scan';
import { GroupStateMachine } from '../../src/group-state-machine';
import { IndexCommandSet } from '../../src/index-group/index-commands';
import { queryIndex } from '../../src/index-group/index-queries';
import { addressOf } from '../../src/index-group/index-state';
import { slotOfRecord } from '../../src/index-group/splits/record-slots';
import { nextSweep } from '../../src/index-group/splits/split-commands';
import { plainLogTime } from '../../src/log-time';
import {
  blobData,
  blobOf,
  BUCKET_ID as bucketId,
  commandOf,
  draftOf,
  entryOf,
  IndexDriver,
  START_MS,
} from '../index-fixture';
import { runBoth, step } from '../index-workload';

const SPLIT = { split: 2, incarnations: [] };
const LIST = { bucketId, prefix: '', delimiter: '', after: null, limit: 1_000 };
const [STAYING, MOVING] = ['index-0', 'index-1'].map((group) =>
  'a b c d e f g h'.split(' ').find((key) => indexGroupOfKey({ bucketId, key }, 2) === group)!,
) as [string, string];

function pairsOf(store: MemoryKeyValueStore): Promise<readonly KeyValuePair[]> {
  return store.range(ALL_RECORDS).next(1_000_000);
}

async function open(group: string, from?: MemoryKeyValueStore) {
  const store = new MemoryKeyValueStore();
  if (from) await store.write((await pairsOf(from)).map(([key, value]) => ({ key, value })));
  const machine = await GroupStateMachine.open(
    store,
    (records, counters) => new IndexCommandSet(records, counters, { group }),
  );
  return Object.assign(new IndexDriver(machine), { store, state: machine.commands.state });
}

type Group = Awaited<ReturnType<typeof open>>;

async function split(parent: Group): Promise<Group> {
  expect(await parent.run('SplitGroup', SPLIT)).toMatchObject({ ok: true });
  return open('index-1', parent.store);
}

async function sweep(group: Group): Promise<void> {
  for (let next = await nextSweep(group.state); next; next = await nextSweep(group.state))
    await group.run('SweepGroup', next);
}

function put(key: string, number = 1): Command {
  const content = { draft: draftOf(key, 100, 'e'), data: blobData(blobOf(key, number)) };
  const args = { bucketId, key, versioning: 'enabled', precondition: null, ...content };
  return commandOf('CommitVersion', args, START_MS);
}

/** What clients and jobs see of all the groups together. */
async function contentOf(groups: readonly Group[]) {
  const responses = await Promise.all(
    groups.map(async ({ state }) => {
      const ask: typeof queryIndex = (_state, name, args) =>
        queryIndex(state, name, args, state.slots.split);
      const [usage] = await ask(state, 'GetUsage', { bucketIds: [bucketId], nowMs: START_MS });
      const events = await ask(state, 'ReadEvents', { bucketId, position: 0, limit: 1_000 });
      const outbox = (kind: 'garbage' | 'repair') =>
        ask(state, 'ListOutbox', { kind, afterId: null, limit: 1_000 });
      const items = [
        ...(await ask(state, 'ListObjects', LIST)).entries,
        ...(await ask(state, 'ListVersions', LIST)).entries,
        ...(await ask(state, 'ListUploads', LIST)).uploads,
        ...events.filter(({ isMoved }) => !isMoved).map((each) => ({ ...each, position: 0 })),
        ...[...(await outbox('garbage')).entries, ...(await outbox('repair')).entries].map(
          (each) => ({ ...each, id: '' }),
        ),
      ];
      return { ...usage!, items: items.map((item) => JSON.stringify(item)) };
    }),
  );
  return {
    items: responses.flatMap(({ items }) => items).sort(),
    versions: sumOf(responses.map(({ versions }) => versions)),
    bytes: sumOf(responses.map(({ bytes }) => bytes)),
  };
}

it('responds with two groups as with one, before and after the sweep', async () => {
  const steps = fc.array(step, { minLength: 20, maxLength: 60 });
  const property = fc.asyncProperty(steps, fc.nat(60), async (chosen, splitAt) => {
    const { log } = await runBoth(chosen);
    const [whole, parent] = [await open('index-0'), await open('index-0')];
    for (const group of [whole, parent]) {
      await group.run('StartMeter', { bucketId });
      await group.run('SetEventConsumer', { bucketId, consumer: 'c', isActive: true });
    }
    const groups = [parent];
    for (const [at, { command, nowMs }] of log.entries()) {
      if (at === splitAt % log.length) {
        groups.push(await split(parent));
        await whole.run('AcknowledgeOutbox', { ids: [] });
      }
      for (const group of [whole, ...groups]) group.nowMs = nowMs;
      const expected = await whole.send(command);
      // Send each command to both halves, so that their log indexes match the unsplit group's.
      const responses = [];
      for (const group of groups)
        responses.push(await group.send({ ...command, split: group.state.slots.split }));
      const taken = responses.filter((response) => response.ok || response.code !== 'WRONG_GROUP');
      // Each group says whether it has versions of the bucket itself.
      if (command.name !== 'FenceBucket') expect(taken).toContainEqual(expected);
    }
    expect(await contentOf(groups)).toEqual(await contentOf([whole]));
    for (const group of groups) await sweep(group);
    expect(await contentOf(groups)).toEqual(await contentOf([whole]));
    for (const name of ['versions', 'garbageEntries', 'repairEntries', 'missingShards'] as const)
      expect(sumOf(groups.map(({ state }) => state.counters[name]))).toBe(
        whole.state.counters[name],
      );
  });
  await fc.assert(property, { numRuns: 40 });
});

it('seeks past the versions of a key that it gave away, instead of reading them', async () => {
  const parent = await open('index-0');
  for (let number = 1; number <= 300; number += 1) await parent.send(put(MOVING, number));
  const later = Array.from('zyxwvuts').find(
    (key) => indexGroupOfKey({ bucketId, key }, 2) === 'index-0',
  )!;
  for (const number of [1, 2, 3]) await parent.send(put(later, number));
  await split(parent);
  const range = parent.store.range.bind(parent.store);
  let recordsRead = 0;
  parent.store.range = (keys) => {
    const reader = range(keys);
    const next: typeof reader.next = async (limit) => {
      const pairs = await reader.next(limit);
      recordsRead += pairs.length;
      return pairs;
    };
    return { ...reader, next };
  };
  const olderVersions = { from: Buffer.from('v'), to: Buffer.from('w') };
  expect(await parent.state.records.readPage(olderVersions, 2)).toHaveLength(2);
  expect(recordsRead).toBeLessThan(10);
});

describe('a group that has split', () => {
  let [parent, child] = [] as unknown as [Group, Group];
  const before = put(MOVING);

  beforeEach(async () => {
    parent = await open('index-0');
    await parent.send(before);
    await parent.send(put(STAYING));
    child = await split(parent);
  });

  it('never calls a blob of the other group unreferenced (S2)', async () => {
    await sweep(parent);
    const query = { blobIds: [blobOf(MOVING, 1).blobId] };
    await expect(parent.query('ResolveBlobs', query)).rejects.toMatchObject({
      code: 'WRONG_GROUP',
    });
    expect(await child.query('ResolveBlobs', query)).toMatchObject([{ owner: { key: MOVING } }]);
  });

  it('names the owner of a key, and does not take the refused data for garbage', async () => {
    const refusal = { code: 'WRONG_GROUP', detail: { group: 'index-1' } };
    expect(await parent.send(put(MOVING, 2))).toMatchObject(refusal);
    expect(parent.state.counters.garbageEntries).toBe(0);
  });

  it('applies a command once, although its retry goes to the child', async () => {
    expect(await child.send(before)).toEqual(await parent.send(before));
    expect(child.state.usage.read(bucketId).versions).toBe(1);
  });

  it('refuses to speak for all its keys to a caller that does not know the split', async () => {
    const fence = commandOf('FenceBucket', { bucketId, isFenced: true, mark: 1 }, START_MS);
    expect(await parent.send(fence)).toMatchObject({ code: 'WRONG_GROUP' });
    await expect(parent.query('ListObjects', LIST)).rejects.toMatchObject({ code: 'WRONG_GROUP' });
  });

  it('keeps its own records, whichever keys a sweep names', async () => {
    const keys = (await pairsOf(parent.store)).map(([key]) => key);
    await parent.run('SweepGroup', { split: 2, keys, next: null });
    const { entries } = await queryIndex(parent.state, 'ListVersions', LIST, 2);
    expect(entries.map(({ key }) => key)).toEqual([STAYING]);
  });

  it('splits again only in its turn, and after its sweep', async () => {
    const refusal = { code: 'PRECONDITION_FAILED' };
    expect(await parent.run('SplitGroup', { ...SPLIT, split: 3 })).toMatchObject(refusal);
    await sweep(parent);
    for (const each of [2, 4])
      expect(await parent.run('SplitGroup', { ...SPLIT, split: each })).toMatchObject(refusal);
    await parent.run('SplitGroup', { ...SPLIT, split: 3 });
    expect(parent.machine.children?.map(({ name }) => name)).toEqual(['index-1', 'index-2']);
  });
});

it('stops after the entry of a split, so that the child can start with that state', async () => {
  const { machine } = await open('index-0');
  const commands = [put('a'), commandOf('SplitGroup', SPLIT, START_MS), put('b')];
  await machine.apply(commands.map((command, at) => entryOf(at + 1, START_MS, command)));
  expect(machine.lastApplied()).toBe(2);
});

it('finds the slot of the records of copies, restores and locks', async () => {
  const { state, store } = await open('index-0');
  const at = addressOf({ bucketId, key: 'a\0b' });
  const head = {
    ...draftOf(at.key, 1, 'e'),
    ...{ versionId: 'null', sequence: 7, storageClass: 'GLACIER', isDeleteMarker: false },
    replication: { west: { rule: 'r', status: 'PENDING' } },
    restore: { readyMs: START_MS, expiresMs: START_MS },
    retention: { mode: 'COMPLIANCE', untilMs: START_MS },
    encryption: { keyArn: 'arn:key' },
  } as unknown as VersionHead;
  for (const index of [state.versions.copies, state.versions.tiering])
    index.change(bucketId, null, head);
  state.versions.lockedKeys.change(at.address, null, head);
  state.locks.noteRefusal({ bucketId, key: at.key, versionId: 'null' } as never, {
    index: 1,
    ...plainLogTime(1),
  });
  await state.records.write();
  const slots = (await pairsOf(store)).map(([key, value]) => {
    const slot = slotOfRecord(key, value);
    return [key.toString('latin1', 0, 1), slot === null ? null : slot % 64];
  });
  const slot = indexSlotOfKey(bucketId, at.key) % 64;
  expect(slots).toEqual([
    ['a', null],
    ['a', slot],
    ['h', slot],
    ['i', null],
    ['j', slot],
    ['z', slot],
  ]);
});

it('gives kept versions and shared bodies to the group of their key, and counts changes once', async () => {
  const tracking = { account: 'me', author: 'AK', hasWindow: true };
  const parent = await open('index-0');
  for (const key of [STAYING, MOVING]) {
    const { result } = (await parent.send(put(key))) as { result: VersionHead };
    const { versionId, sequence } = result;
    const keys = [
      { key, currentSequence: sequence, source: { versionId, sequence, serial: null } },
    ];
    const common = { bucketId, tracking, versioning: 'enabled' };
    await parent.run('RewindKeys', { ...common, rewindMs: 1, keys });
    await parent.run('DeleteVersion', {
      ...common,
      key,
      versionId,
      owner: 'me',
      precondition: null,
    });
  }
  const groups = [parent, await split(parent)];
  for (const isSwept of [false, true]) {
    const counts = [];
    for (const [at, group] of groups.entries()) {
      if (isSwept) await sweep(group);
      const { removed, usage, changes } = group.state;
      expect(await removed.keptUntil(bucketId, START_MS)).toMatchObject([
        { key: [STAYING, MOVING][at] },
      ]);
      expect(usage.read(bucketId).kept).toEqual({ versions: 1, bytes: 100 });
      counts.push(...(await changes.list({ bucketId, sinceMs: 0, from: null })).counts);
    }
    expect(counts).toMatchObject([{ overwrites: 2, versionDeletes: 2 }]);
  }
  const kinds = (await pairsOf(parent.store)).map(([key]) => key.toString('latin1', 0, 1));
  expect(kinds.filter((kind) => 'DJR'.includes(kind))).toEqual(['D', 'J', 'R']);
  expect(parent.state.counters.versions).toBe(2);
});
