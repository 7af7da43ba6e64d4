import { StoreError } from '@azimuth/common';
import { KvError } from '@azimuth/kv';
import { decodeRecord } from '@azimuth/records';
import type { Command, SessionResponse } from '@azimuth/records';

import { ApplyError } from '../../raft/src/driver/apply-error';
import type { ResultListener } from '../../raft/src/driver/state-machine';
import type { CommandContext } from '../src/command-context';
import { MemoryKeyValueStore } from '../src/engine/memory-key-value-store';
import { GroupStateMachine } from '../src/group-state-machine';
import { IndexCommandSet } from '../src/index-group/index-commands';
import {
  BUCKET_ID,
  commandOf,
  draftOf,
  entryOf,
  IndexDriver,
  inlineData,
  START_MS,
} from './index-fixture';

const ENTRIES = ['first', 'poison', 'last'].map((key, position) => {
  const version = { draft: draftOf(key, 1, 'etag'), data: inlineData('x'), precondition: null };
  const args = { bucketId: BUCKET_ID, key, versioning: 'unversioned', ...version };
  return entryOf(position + 1, START_MS, commandOf('CommitVersion', args, START_MS));
});

/** A replica that throws `error` after it has stored the key `poison`. */
async function replicaThrowing(error: Error): Promise<IndexDriver> {
  class Commands extends IndexCommandSet {
    override execute(command: Command, context: CommandContext): unknown {
      const result = super.execute(command, context);
      if ((command.args as { key: string }).key === 'poison') throw error;
      return result;
    }
  }
  const store = new MemoryKeyValueStore();
  return new IndexDriver(
    await GroupStateMachine.open<IndexCommandSet>(
      store,
      (records, counters) => new Commands(records, counters),
    ),
  );
}

describe('A3: an entry that throws leaves nothing behind', () => {
  it('stops before a bug, with the state and the results of the entries before it', async () => {
    const { machine } = await replicaThrowing(new TypeError('a bug'));
    const error: unknown = await machine.apply(ENTRIES).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(ApplyError);
    const sound = (await IndexDriver.open()).machine;
    const results = await sound.apply(ENTRIES.slice(0, 1));
    expect(error).toMatchObject({ entry: { index: 2, error: 'TypeError: a bug' }, results });
    expect(machine.digests).toEqual(sound.digests);
    expect(machine.commands.state.usage.read(BUCKET_ID).versions).toBe(1);
  });

  it.each([
    ['a bug', new TypeError('a bug'), [true]],
    ['a late refusal', new StoreError('PRECONDITION_FAILED'), [true, false, true]],
  ])('tells no early result that %s then rolls back', async (_, error, expected) => {
    const { machine } = await replicaThrowing(error);
    const told: unknown[] = [];
    const onResult: ResultListener = ({ index }, result) =>
      told.push([index, (decodeRecord(result as Buffer) as SessionResponse).ok]);
    await machine.apply(ENTRIES, onResult).catch(() => undefined);
    expect(told).toEqual(expected.map((isOk, at) => [at + 1, isOk]));
  });

  it('does not blame the entry when the process has run out of descriptors', async () => {
    const error = new KvError('EMFILE', 'IO error: /state/000005.ldb: Too many open files');
    const { machine } = await replicaThrowing(error);
    await expect(machine.apply(ENTRIES)).rejects.toBe(error);
  });

  it('stops before bytes that are no entry', async () => {
    const { machine } = await IndexDriver.open();
    await expect(
      machine.apply([{ index: 1, term: 1, data: Buffer.from([0x94]) }]),
    ).rejects.toMatchObject({ entry: { index: 1, command: 'unreadable command' } });
  });

  it('returns a refusal that comes after a change, however the entries are batched', async () => {
    const refusal = new StoreError('PRECONDITION_FAILED');
    const [together, apart] = [await replicaThrowing(refusal), await replicaThrowing(refusal)];
    const responses = await together.machine.apply(ENTRIES);
    for (const entry of ENTRIES) await apart.machine.apply([entry]);
    expect(responses.map((response) => decodeRecord(response!))).toMatchObject([
      { ok: true },
      { code: 'PRECONDITION_FAILED' },
      { ok: true },
    ]);
    expect(together.machine.commands.state.usage.read(BUCKET_ID).versions).toBe(2);
    expect(together.machine.digests).toEqual(apart.machine.digests);
  });
});
