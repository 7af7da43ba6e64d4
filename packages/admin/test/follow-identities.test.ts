import { changeIdentities, readIdentities } from '@azimuth/identity';
import { ImportDocuments, SOURCE } from '@azimuth/import';
import type { SourceRecord, SourceStore } from '@azimuth/import';

import { serviceAccount, USER, zipExport } from '../../identity/test/minio-source';
import { followIdentities } from '../src/imports/follow-identities';
import type { Call } from '../src/operation';
import { makeCluster } from './memory-cluster';

/** With their keys, they need two commands. */
const NAMES = Array.from({ length: 600 }, (_, at) => `user${at}`);
const RECORD = { takesIdentities: true, accessKey: 'root' };

async function open() {
  const { cluster } = await makeCluster();
  const { metadata } = cluster;
  const call = { ...cluster, signal: new AbortController().signal } as Call;
  await new ImportDocuments(call).sources.update(SOURCE, () => RECORD as SourceRecord);
  /** Returns the differences. `before` runs before each command, and may stop the run. */
  const follow = async (
    names: readonly string[],
    before?: (command: string) => unknown,
    more = {},
  ) => {
    const body = zipExport({
      ...more,
      users: Object.fromEntries(names.map((name) => [name, USER])),
    });
    const source = { send: () => Promise.resolve({ body }) } as unknown as SourceStore;
    const root: typeof metadata.root = async (name, args) => {
      await before?.(name);
      return metadata.root(name, args);
    };
    const watched = { root, watch: metadata.watch.bind(metadata), queryRoot: metadata.queryRoot };
    const followed = await followIdentities(
      { ...call, metadata: watched as never },
      source,
      RECORD,
      'follow',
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
  return { follow, keys, revoke };
}

const CHANGED_HERE = [expect.stringContaining('some were changed here')];

it.each([0, 1, 2, 3])('completes a run that was stopped after %d commands', async (count) => {
  const { follow, keys } = await open();
  await follow(['revoked']);
  let commands = 0;
  const stop = () => (commands++ < count ? null : Promise.reject(new Error('stopped')));
  await expect(follow(NAMES, stop)).rejects.toThrow('stopped');

  expect(await follow(NAMES.slice(1))).toEqual([]);
  expect(await keys()).toEqual(NAMES.slice(1).sort());
});

it('does not bring back a key that was revoked here, even if that undoes a run', async () => {
  const { follow, keys, revoke } = await open();
  await follow(['ann']);
  const svcaccts = { svc: serviceAccount('ann') };
  await follow(['ann'], undefined, { svcaccts });
  await revoke('svc');
  expect(await follow(['ann'], undefined, { svcaccts })).toEqual(CHANGED_HERE);
  expect(await keys()).toEqual(['ann']);
});

it('does not bring back a key that is revoked during the run', async () => {
  const { follow, keys, revoke } = await open();
  await follow(['ann', 'bob']);
  const meddle = (command: string) => command === 'CommitIdentities' && revoke('bob');
  expect(await follow(['ann', 'bob', 'cyd'], meddle)).toEqual(CHANGED_HERE);
  expect(await keys()).toEqual(['ann']);
});

it('keeps the users of a source that has lost most of them', async () => {
  const { follow, keys } = await open();
  await follow(['ann', 'bob', 'cyd']);
  expect(await follow(['ann'])).toEqual([expect.stringContaining('only 1 of its 3 keys')]);
  expect(await keys()).toHaveLength(3);
});
