import { AsyncLocalStorage } from 'node:async_hooks';
import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { IndexCommandSet } from '@azimuth/catalog';
import type { MetadataAdministration } from '@azimuth/cluster-client';
import type { FailedEntry, MetadataStatus } from '@azimuth/records';

import { BUCKET_ID, draftOf, inlineData } from '../../packages/catalog/test/index-fixture';
import { eventually, soon } from '../chaos/eventually';
import { MetadataCluster } from './metadata-nodes';

const GROUP = 'index-0';
const WAIT_MS = 30_000;

type Replica = MetadataStatus['groups'][number] & { readonly nodeId: string };

describe('an entry that a replica cannot apply', () => {
  const nodeOfCall = new AsyncLocalStorage<string>();
  /** The nodes whose build throws after it has stored the key `poison`. */
  let buggy = new Set<string>();
  let cluster: MetadataCluster;
  let admin: MetadataAdministration;

  function plantBug(): void {
    const nodes = new WeakMap<object, string | undefined>();
    const { prototype } = IndexCommandSet;
    // eslint-disable-next-line @typescript-eslint/unbound-method
    const { load, execute } = prototype;
    jest.spyOn(prototype, 'load').mockImplementation(function (this: IndexCommandSet) {
      if (!nodes.has(this)) nodes.set(this, nodeOfCall.getStore());
      return load.call(this);
    });
    jest.spyOn(prototype, 'execute').mockImplementation(function (this: IndexCommandSet, ...args) {
      const result = execute.apply(this, args);
      const isPoison = (args[0].args as { key?: string }).key === 'poison';
      if (isPoison && buggy.has(nodes.get(this)!)) throw new TypeError('a bug');
      return result;
    });
  }

  async function startAll(): Promise<void> {
    await Promise.all(
      cluster.peers.map((peer) =>
        nodeOfCall.run(peer.nodeId, () => cluster.startPeer(peer, { scrubPeriodMs: 300 })),
      ),
    );
  }

  /** Crashes all nodes, so that the next startup replays the whole log. */
  async function crashAll(): Promise<void> {
    for (const { nodeId } of cluster.peers) {
      await cluster.stopNode(nodeId);
      rmSync(join(cluster.directory, nodeId, 'data', 'state.closed'));
    }
  }

  beforeEach(async () => {
    plantBug();
    buggy = new Set();
    cluster = new MetadataCluster();
    await cluster.prepare();
    await startAll();
    admin = await cluster.client('admin', 'admin');
    await put('before');
  });

  afterEach(async () => {
    await admin.close();
    await cluster.stop();
  });

  function put(key: string, { group = GROUP, timeoutMs = 10_000 } = {}): Promise<unknown> {
    const version = { draft: draftOf(key, 1, 'etag'), data: inlineData('x'), precondition: null };
    const args = { bucketId: BUCKET_ID, key, versioning: 'unversioned' as const, ...version };
    return admin.index(group, 'CommitVersion', args, { timeoutMs });
  }

  async function keys(): Promise<string[]> {
    const args = { bucketId: BUCKET_ID, prefix: '', delimiter: '', after: null, limit: 10 };
    return (await admin.queryIndex(GROUP, 'ListObjects', args)).entries.map(({ key }) => key);
  }

  async function replicas(): Promise<Replica[]> {
    return (await admin.status()).map(({ nodeId, groups }) => ({
      nodeId,
      ...groups.find(({ group }) => group === GROUP)!,
    }));
  }

  /** Sends the poison until `count` replicas have halted. An election may swallow an attempt. */
  async function haltOn(count: number): Promise<FailedEntry> {
    const failures = async (): Promise<FailedEntry[]> =>
      (await replicas()).flatMap(({ failedEntry }) => failedEntry ?? []);
    await eventually('the halt', WAIT_MS, async () => {
      if ((await failures()).length === 0)
        await put('poison', { timeoutMs: 300 }).catch(() => null);
      return (await failures()).length === count;
    });
    return (await failures())[0]!;
  }

  /** Skips all failed entries, as a retry may have logged the poison twice. Then writes `key`. */
  function skipAllAndPut(key: string): Promise<unknown> {
    return soon(WAIT_MS, async () => {
      const failed = (await replicas()).find(({ role }) => role === 'leader')?.failedEntry;
      if (failed !== undefined) await admin.skipEntry(GROUP, failed);
      await put(key, { timeoutMs: 1_000 });
    });
  }

  function untilReplicasAgree(): Promise<unknown> {
    return eventually('equal replicas', WAIT_MS, async () => {
      const all = await replicas();
      const digests = all.map(({ integrity }) => JSON.stringify(integrity.digests.at(-1)));
      const isSound = all.every((each) => each.failedEntry === undefined);
      return all.length === 3 && isSound && new Set(digests).size === 1;
    });
  }

  /** The node ids, with the Raft group's leader first. */
  async function nodeIds(): Promise<string[]> {
    // On a busy machine, a node can miss the time limit of a status.
    const all = await soon(WAIT_MS, async () => {
      const responses = await replicas();
      expect(responses).toHaveLength(cluster.peers.length);
      return responses;
    });
    const rank = ({ role }: Replica): number => (role === 'leader' ? 0 : 1);
    return all.sort((a, b) => rank(a) - rank(b)).map(({ nodeId }) => nodeId);
  }

  it('H1, H2: halts only its group, also after a restart, until an operator skips it permanently', async () => {
    buggy = new Set(await nodeIds());
    const failed = await haltOn(3);
    expect(failed).toMatchObject({
      error: 'TypeError: a bug',
      command: expect.stringMatching(/^CommitVersion.*poison/),
    });
    await put('elsewhere', { group: 'index-1' });
    await crashAll();
    await startAll();
    expect(await haltOn(3)).toEqual(failed);
    await expect(put('refused', { timeoutMs: 1_000 })).rejects.toThrow();

    await expect(admin.skipEntry(GROUP, { ...failed, index: failed.index - 1 })).rejects.toThrow(
      'PRECONDITION_FAILED',
    );
    const gateway = await cluster.client('gateway', 'gateway');
    await expect(gateway.skipEntry(GROUP, failed)).rejects.toThrow('PERMISSION_DENIED');
    await gateway.close();
    await skipAllAndPut('after');

    buggy = new Set();
    await untilReplicasAgree();
    await crashAll();
    await startAll();
    expect(await keys()).toEqual(['after', 'before']);
    await untilReplicasAgree();
  });

  it('H3: is undone on the one replica that could apply it, when the others skip it', async () => {
    const [leader, follower, sound] = (await nodeIds()) as [string, string, string];
    const intent = { kind: 'lead', nodeId: sound, zone: null, mayLead: false } as const;
    await soon(WAIT_MS, () => admin.intend(intent, false));
    buggy = new Set([leader, follower]);
    const failed = await haltOn(2);
    await eventually('the apply', WAIT_MS, async () =>
      (await replicas()).some(({ lastApplied }) => lastApplied >= failed.index),
    );
    await skipAllAndPut('after');
    await untilReplicasAgree();
    expect(await keys()).toEqual(['after', 'before']);
  });

  it('G4: needs no operator when a majority has applied it', async () => {
    buggy = new Set((await nodeIds()).slice(0, 1));
    await put('poison', { timeoutMs: WAIT_MS });
    buggy = new Set();
    await untilReplicasAgree();
    expect(await keys()).toEqual(['before', 'poison']);
  });
});
