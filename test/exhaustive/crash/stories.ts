import { createHash } from 'node:crypto';

import type { LifecycleStep } from '@azimuth/s3-protocol';

import { collectGarbage } from '../../../packages/curator/src/garbage/collect-garbage';
import {
  collectOrphans,
  OrphanCandidates,
} from '../../../packages/curator/src/garbage/collect-orphans';
import { LifecyclePasses } from '../../../packages/curator/src/lifecycle/lifecycle-passes';
import { restripeOutbox } from '../../../packages/curator/src/moves/restripe-outbox';
import { findMissingShards } from '../../../packages/curator/src/repair/find-missing-shards';
import { repairOutbox } from '../../../packages/curator/src/repair/repair-outbox';
import { RetrySchedule } from '../../../packages/curator/src/schedules/retry-schedule';
import { Actor } from './actor';
import { BUCKET } from './crash-cluster';
import type { CrashCluster } from './crash-cluster';
import {
  bodyOf,
  BUFFERED_BYTES,
  INLINE_BYTES,
  perform,
  put,
  remove,
  REPLICA_BYTES,
  sequence,
  SMALL_BYTES,
  STREAMED_BYTES,
  task,
} from './story';
import type { Act, Story } from './story';

const KEY = 'key';
const GRACE_MS = 11 * 60_000;
const DAY_MS = 25 * 3_600_000;
/** A body size whose shards get their own segments, so a dead disk fails at the first block. */
const OWN_SEGMENT_BYTES = 610_000;

/**
 * An object that no story changes. It shares groups, segments and outboxes with the other objects.
 */
const bystander = put('bystander', bodyOf(SMALL_BYTES, 99));

const nothing = (cluster: CrashCluster): Promise<void> => perform(cluster, bystander);

const repair = task((context) => repairOutbox(context, new RetrySchedule(context.clock, 0)));
const restripe = task((context) => restripeOutbox(context, new RetrySchedule(context.clock, 0)));
const garbage = task(collectGarbage);
const missingShards = task(async (context) => {
  for (const group of context.view.map().groups.values()) await findMissingShards(context, group);
});

/** Two scans of one curator, with a grace period between them. */
const orphans: Act = async (cluster, actor) => {
  const candidates = new OrphanCandidates();
  const scan = task(async (context) => {
    for (const group of context.view.map().groups.values()) {
      await collectOrphans(context, group, candidates);
    }
  });
  await scan(cluster, actor);
  cluster.clock.leap(GRACE_MS);
  await cluster.metadata.index('index-0', 'AcknowledgeOutbox', { ids: [] });
  await scan(cluster, actor);
};

/**
 * Prepares two objects with missing shards. One lost two shards after it was written. The other was
 * written while a node was down, so its PUT reported a missing copy; the node is up again.
 */
async function shortObject(cluster: CrashCluster): Promise<void> {
  await perform(cluster, bystander);
  await perform(cluster, put(KEY, bodyOf(SMALL_BYTES, 1)));
  for (const nodeId of ['b0', 'b1']) await loseShards(cluster, nodeId);
  const { groups } = cluster.metadata.view.map();
  const copies = [...groups.values()].find(({ profile }) => profile.k === 1);
  const machine = cluster.machineOf(copies?.slots[1] ?? '');
  machine.disk.inject({ atOperation: 1, kind: 'crash' });
  await perform(cluster, put('copies', bodyOf(REPLICA_BYTES, 7)));
  await cluster.restart(machine, 'process');
}

/** Deletes all shards on a node, to simulate a disk that has lost its data. */
async function loseShards(cluster: CrashCluster, nodeId: string): Promise<void> {
  const { store } = cluster.machine(nodeId);
  for (const pgId of cluster.metadata.view.map().groups.keys()) {
    const { shards } = (await store?.list(pgId, null, 1_000)) ?? { shards: [] };
    for (const { blobId, shardIndex } of shards) await store?.delete({ blobId, shardIndex });
  }
}

/** Prepares an object that was written while a zone was down. The zone is up again. */
async function reducedObject(cluster: CrashCluster): Promise<void> {
  await perform(cluster, bystander);
  for (const nodeId of ['c0', 'c1']) await cluster.markDown(nodeId);
  await perform(cluster, put(KEY, bodyOf(SMALL_BYTES, 1)));
  for (const nodeId of ['c0', 'c1']) {
    await cluster.restart(cluster.machine(nodeId), 'process');
  }
  await cluster.plan();
}

/** Prepares an object that was overwritten a grace period ago. */
async function overwritten(cluster: CrashCluster): Promise<void> {
  await perform(cluster, bystander);
  await perform(cluster, put(KEY, bodyOf(SMALL_BYTES, 1)));
  await perform(cluster, put(KEY, bodyOf(REPLICA_BYTES, 2)));
  cluster.clock.leap(GRACE_MS);
}

/** Prepares the shards of a PUT whose gateway died before the commit, a day ago. */
async function orphaned(cluster: CrashCluster): Promise<void> {
  await perform(cluster, bystander);
  const count = new Actor('count');
  await cluster.clock.settle(put(KEY, bodyOf(SMALL_BYTES, 1))(cluster, count));
  const dying = new Actor('dying', [{ call: count.calls, fate: 'crash' }]);
  await cluster.clock.settle(put(KEY, bodyOf(SMALL_BYTES, 2))(cluster, dying));
  cluster.clock.leap(DAY_MS);
  await cluster.metadata.index('index-0', 'AcknowledgeOutbox', { ids: [] });
}

/** A multipart upload with a single part. Remembers its upload id. */
class Upload {
  #uploadId = '';
  readonly #body: Buffer;

  constructor(body: Buffer) {
    this.#body = body;
  }

  readonly begin = async (cluster: CrashCluster): Promise<void> => {
    await perform(cluster, bystander);
    const { settle } = this.#calls(cluster, new Actor('preparation'));
    const { bytes } = await settle('CreateMultipartUpload', { uploads: '' });
    this.#uploadId = /<UploadId>(.*)<\/UploadId>/.exec(bytes.toString())?.[1] ?? '';
    const part = await settle(
      'UploadPart',
      { uploadId: this.#uploadId, partNumber: '1' },
      this.#body,
    );
    if (part.status !== 200) throw new Error('the part was not stored');
  };

  readonly complete: Act = async (cluster, actor) => {
    const acknowledge = cluster.known.begin(KEY, this.#body);
    const { send } = this.#calls(cluster, actor);
    const etag = createHash('md5').update(this.#body).digest('hex');
    const document =
      '<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>' +
      `<ETag>"${etag}"</ETag></Part></CompleteMultipartUpload>`;
    const query = { uploadId: this.#uploadId };
    const { status } = await send('CompleteMultipartUpload', query, Buffer.from(document));
    if (status === 200) acknowledge();
  };

  /** Replaces the only part by the same bytes. */
  readonly replacePart: Act = async (cluster, actor) => {
    const { send } = this.#calls(cluster, actor);
    await send('UploadPart', { uploadId: this.#uploadId, partNumber: '1' }, this.#body);
  };

  readonly abort: Act = async (cluster, actor) => {
    const { send } = this.#calls(cluster, actor);
    await send('AbortMultipartUpload', { uploadId: this.#uploadId });
  };

  #calls(cluster: CrashCluster, actor: Actor) {
    const gateway = cluster.gateway(actor);
    const send = (
      name: string,
      query: Record<string, string>,
      body: Uint8Array = Buffer.alloc(0),
    ) => gateway.send(name, { bucket: BUCKET, key: KEY, query, body });
    const settle: typeof send = (...args) => cluster.clock.settle(send(...args));
    return { send, settle };
  }
}

function uploadStory(name: string, roles: (upload: Upload) => Pick<Story, 'act' | 'rival'>): Story {
  // A story runs many times. Each run needs a new upload.
  let upload = new Upload(bodyOf(SMALL_BYTES, 3));
  const roleOf =
    (role: 'act' | 'rival'): Act =>
    (cluster, actor) =>
      roles(upload)[role]?.(cluster, actor) ?? Promise.resolve();
  const story = {
    name,
    prepare: (cluster: CrashCluster) => {
      upload = new Upload(bodyOf(SMALL_BYTES, 3));
      return upload.begin(cluster);
    },
    act: roleOf('act'),
    tidy: ((cluster, actor) => upload.abort(cluster, actor)) satisfies Act,
  };
  return roles(upload).rival === undefined ? story : { ...story, rival: roleOf('rival') };
}

/** Compacts mostly dead segments on every machine that is up. */
const compact: Act = async (cluster) => {
  for (const machine of cluster.machines) {
    await machine.store?.maintain().catch((error: unknown) => {
      if (machine.store !== null) throw error;
    });
  }
};

/** Prepares sealed segments in which most bytes are dead. */
async function deadSegments(cluster: CrashCluster): Promise<void> {
  await perform(cluster, bystander);
  for (const [at, key] of ['one', 'two', 'three'].entries()) {
    await perform(cluster, put(key, bodyOf(STREAMED_BYTES, 10 + at)));
  }
  for (const key of ['one', 'two']) await perform(cluster, remove(key));
  cluster.clock.leap(GRACE_MS);
  await perform(cluster, garbage);
}

const lifecycle = task(async (context) => {
  for (const turn of new LifecyclePasses(context.metrics).due(context))
    await turn.run(context.signal);
});

/** Prepares an object for which a lifecycle step is due. GLACIER_IR has groups of its own. */
function dueFor(step: LifecycleStep): Story['prepare'] {
  return async (cluster) => {
    const { metadata } = cluster;
    await metadata.root('SetStorageClass', {
      storageClass: 'GLACIER_IR',
      placement: { profile: { k: 2, m: 1 } },
    });
    await cluster.plan();
    await perform(cluster, sequence(bystander, put(KEY, bodyOf(SMALL_BYTES, 1))));
    const filter = { prefix: KEY, largerThan: REPLICA_BYTES };
    const rule = { id: 'rule', isEnabled: true, filter, current: [step], noncurrent: [] };
    const { name, bucketId } = (await metadata.view.bucket(BUCKET))!;
    const document = JSON.stringify({ rules: [rule] });
    await metadata.root('SetBucketConfiguration', {
      name,
      bucketId,
      configuration: 'lifecycle',
      document,
    });
    if (step.storageClass === undefined) cluster.known.begin(KEY, null);
  };
}

const dueTransition = dueFor({ dateMs: 0, storageClass: 'GLACIER_IR' });
const dueExpiry = dueFor({ dateMs: 0 });

/** A node dies during a streamed PUT, which cuts its shards and moves to another group. */
const putWithMove: Act = (cluster, actor) => {
  cluster.machine('c0').disk.inject({ atOperation: 1, kind: 'crash' });
  return put(KEY, bodyOf(OWN_SEGMENT_BYTES, 1))(cluster, actor);
};

/** Stories with one process. */
export const STORIES: readonly Story[] = [
  { name: 'put-inline', prepare: nothing, act: put(KEY, bodyOf(INLINE_BYTES, 1)) },
  { name: 'put-replicated', prepare: nothing, act: put(KEY, bodyOf(REPLICA_BYTES, 1)) },
  { name: 'put-buffered', prepare: nothing, act: put(KEY, bodyOf(BUFFERED_BYTES, 1)) },
  { name: 'put-streamed', prepare: nothing, act: put(KEY, bodyOf(STREAMED_BYTES, 1)) },
  { name: 'overwrite', prepare: shortObject, act: put(KEY, bodyOf(SMALL_BYTES, 2)) },
  { name: 'delete', prepare: shortObject, act: remove(KEY) },
  uploadStory('complete', ({ complete }) => ({ act: complete })),
  uploadStory('replace-part', ({ replacePart }) => ({ act: replacePart })),
  { name: 'repair', prepare: shortObject, act: sequence(missingShards, repair) },
  { name: 'restripe', prepare: reducedObject, act: restripe },
  { name: 'transition', prepare: dueTransition, act: lifecycle },
  { name: 'expiry', prepare: dueExpiry, act: lifecycle },
  { name: 'garbage', prepare: overwritten, act: garbage },
  { name: 'orphans', prepare: orphaned, act: orphans },
  { name: 'compaction', prepare: deadSegments, act: compact },
];

/** Stories that take minutes each, so only `npm run suite explore` runs them. */
export const LONG_STORIES: readonly Story[] = [
  { name: 'put-moved', prepare: nothing, act: putWithMove },
];

/** Stories with two processes. The rival runs between any two calls of the other process. */
export const RIVALRIES: readonly Story[] = [
  {
    name: 'put-and-collectors',
    prepare: overwritten,
    act: put(KEY, bodyOf(SMALL_BYTES, 4)),
    rival: sequence(garbage, orphans),
  },
  {
    name: 'slow-put-and-collectors',
    prepare: nothing,
    act: put(KEY, bodyOf(SMALL_BYTES, 4)),
    rival: sequence(garbage, orphans),
    leapMs: DAY_MS,
  },
  {
    name: 'restripe-and-delete',
    prepare: reducedObject,
    act: restripe,
    rival: remove(KEY),
  },
  {
    name: 'restripe-and-overwrite',
    prepare: reducedObject,
    act: restripe,
    rival: put(KEY, bodyOf(REPLICA_BYTES, 5)),
  },
  {
    name: 'restripe-and-restripe',
    prepare: reducedObject,
    act: restripe,
    rival: restripe,
  },
  {
    name: 'slow-restripe-and-collectors',
    prepare: reducedObject,
    act: restripe,
    rival: sequence(garbage, orphans),
    leapMs: DAY_MS,
  },
  {
    name: 'repair-and-delete',
    prepare: shortObject,
    act: sequence(missingShards, repair),
    rival: sequence(remove(KEY), leapAndCollect()),
  },
  {
    name: 'repair-and-repair',
    prepare: shortObject,
    act: sequence(missingShards, repair),
    rival: sequence(missingShards, repair),
  },
  {
    name: 'garbage-and-overwrite',
    prepare: overwritten,
    act: garbage,
    rival: put(KEY, bodyOf(SMALL_BYTES, 6)),
  },
  { name: 'transition-and-transition', prepare: dueTransition, act: lifecycle, rival: lifecycle },
  {
    name: 'transition-and-overwrite',
    prepare: dueTransition,
    act: lifecycle,
    rival: put(KEY, bodyOf(REPLICA_BYTES, 5)),
  },
  {
    name: 'expiry-and-overwrite',
    prepare: dueExpiry,
    act: lifecycle,
    rival: put(KEY, bodyOf(REPLICA_BYTES, 5)),
  },
  uploadStory('complete-and-abort', ({ complete, abort }) => ({ act: complete, rival: abort })),
  uploadStory('complete-and-complete', ({ complete }) => ({ act: complete, rival: complete })),
  uploadStory('replace-part-and-complete', ({ replacePart, complete }) => ({
    act: replacePart,
    rival: complete,
  })),
  uploadStory('replace-part-and-abort', ({ replacePart, abort }) => ({
    act: replacePart,
    rival: abort,
  })),
];

function leapAndCollect(): Act {
  return async (cluster, actor) => {
    cluster.clock.leap(GRACE_MS);
    await garbage(cluster, actor);
  };
}
