import { changeIdentities, readIdentities } from '@azimuth/iam';
import { ImportDocuments, SOURCE } from '@azimuth/jobs';
import type { SourceRecord, SourceStore } from '@azimuth/jobs';

import { serviceAccount, USER, zipExport } from '../../iam/test/identity/minio-source';
import { followIdentities } from '../src/imports/follow-identities';
import type { Call } from '../src/operation';
import { makeCluster } from './memory-cluster';

/** Enough users that importing them and their keys takes two commands. */
const NAMES = Array.from({ length: 600 }, (_, at) => `user${at}`);

interface Run {
  /** Runs before each command, and may stop the run. */
  readonly before?: (command: string) => unknown;
  readonly svcaccts?: object;
  readonly mode?: 'overwrite' | 'dry-run';
}

async function open() {
  const { cluster } = await makeCluster();
  const { metadata } = cluster;
  const call = { ...cluster, signal: new AbortController().signal } as Call;
  const { sources } = new ImportDocuments(call);
  /** Ends the import, and begins one from this source. */
  const begin = (name: string) =>
    sources.update(
      SOURCE,
      () => ({ name, takesIdentities: true, accessKey: 'root' }) as SourceRecord,
    );
  await begin('first');
  /** Synchronizes the identities from a source with these users, and returns the differences. */
  const follow = async (names: readonly string[], { before, svcaccts = {}, mode }: Run = {}) => {
    const body = zipExport({
      svcaccts,
      users: Object.fromEntries(names.map((name) => [name, USER])),
    });
    const source = { send: () => Promise.resolve({ body }) } as unknown as SourceStore;
    const root: typeof metadata.root = async (name, args) => {
      await before?.(name);
      return metadata.root(name, args);
    };
    const watched = {
      root,
      watch: metadata.watch.bind(metadata),
      queryRoot: metadata.queryRoot.bind(metadata),
    };
    const record = (await sources.read(SOURCE))!;
    const followed = await followIdentities(
      { ...call, metadata: watched as never },
      source,
      record,
      mode ?? 'follow',
    );
    return followed?.differences.map(({ problem }) => problem);
  };
  const keys = async () =>
    (await readIdentities(metadata)).identities
      .filter(({ kind }) => kind === 'access-key')
      .map(({ name }) => name)
      .sort();
  const revoke = (name: string) =>
    changeIdentities(metadata, () => ({
      changes: [{ kind: 'access-key', name, record: null }] as const,
    }));
  return { begin, follow, keys, revoke };
}

const CHANGED_HERE = [expect.stringContaining('some were changed here')];

it.each([0, 1, 2, 3])('completes a run that was stopped after %d commands', async (count) => {
  const { follow, keys } = await open();
  await follow(['revoked']);
  let commands = 0;
  const stop = () => (commands++ < count ? null : Promise.reject(new Error('stopped')));
  await expect(follow(NAMES, { before: stop })).rejects.toThrow('stopped');

  expect(await follow(NAMES.slice(1))).toEqual([]);
  expect(await keys()).toEqual(NAMES.slice(1).sort());
});

it('does not bring back a key that was revoked here, even if that undoes a run', async () => {
  const { follow, keys, revoke } = await open();
  await follow(['ann']);
  const svcaccts = { svc: serviceAccount('ann') };
  await follow(['ann'], { svcaccts });
  await revoke('svc');
  expect(await follow(['ann'], { svcaccts })).toEqual(CHANGED_HERE);
  expect(await keys()).toEqual(['ann']);
});

it('does not bring back a key that is revoked during the run', async () => {
  const { follow, keys, revoke } = await open();
  await follow(['ann', 'bob']);
  const meddle = (command: string) => command === 'CommitIdentities' && revoke('bob');
  expect(await follow(['ann', 'bob', 'cyd'], { before: meddle })).toEqual(CHANGED_HERE);
  expect(await keys()).toEqual(['ann']);
});

it('keeps the users of a source that has lost most of them', async () => {
  const { follow, keys } = await open();
  await follow(['ann', 'bob', 'cyd']);
  expect(await follow(['ann'])).toEqual([expect.stringContaining('only 1 of its 3 users')]);
  expect(await keys()).toHaveLength(3);
});

it('lets no user stop the following by removing service accounts', async () => {
  const { follow, keys } = await open();
  const svcaccts = Object.fromEntries(
    NAMES.slice(0, 9).map((name) => [name, serviceAccount('ann')]),
  );
  await follow(['ann', 'bob'], { svcaccts });
  expect(await follow(['bob'])).toEqual([]);
  expect(await keys()).toEqual(['bob']);
});

it.each(['first', 'second'])(
  'lets no later import from the %s source undo a revocation',
  async (name) => {
    const { begin, follow, keys, revoke } = await open();
    await follow(['ann', 'bob']);
    await begin(name);
    await revoke('bob');
    expect(await follow(['ann', 'bob'])).toEqual([expect.stringContaining('an earlier import')]);
    expect(await keys()).toEqual(['ann']);
  },
);

it('keeps the users of one source when the operator adds those of another', async () => {
  const { begin, follow, keys, revoke } = await open();
  await follow(['ann', 'bob']);
  await begin('second');
  await follow(['ann', 'cyd'], { mode: 'overwrite' });
  await revoke('bob');
  expect(await follow(['ann', 'cyd', 'dan'])).toEqual([]);
  expect(await keys()).toEqual(['ann', 'cyd', 'dan']);
});

it('says in a dry run whether the users would be followed, and changes nothing', async () => {
  const { begin, follow, keys, revoke } = await open();
  const before = () => Promise.reject(new Error('a dry run has sent a command'));
  const plan = () => follow(['ann', 'bob', 'cyd'], { mode: 'dry-run', before });
  expect(await plan()).toEqual([]);
  await follow(['ann', 'bob']);
  expect(await plan()).toEqual([]);
  await revoke('bob');
  expect(await plan()).toEqual(CHANGED_HERE);
  await begin('second');
  expect(await plan()).toEqual([expect.stringContaining('an earlier import')]);
  expect(await keys()).toEqual(['ann']);
});

it('says how many keys an overwrite would remove', async () => {
  const { begin, follow } = await open();
  await follow(['ann', 'bob']);
  await begin('first');
  expect(await follow(['cyd'])).toEqual([expect.stringContaining('removes 2 keys')]);
});
