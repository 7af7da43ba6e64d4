import { isDictionary, StoreError } from '@azimuth/common';
import { INDEX_GROUPS_MAX } from '@azimuth/placement';
import * as z from 'zod';

import { handshakeSchema } from './cluster/history-records';
import { METADATA_NODES_MAX, metadataAddress } from './cluster/metadata-records';
import { decodeRecord } from './codec';
import type { Command } from './commands/command';
import { isTextUpTo } from './field-checks';
import { diskState, hexId } from './field-schemas';
import type { Infer } from './field-schemas';

const TEXT_LENGTH_MAX = 256;

const count = z.number().min(0).max(Number.MAX_SAFE_INTEGER);
const text = z.string().max(TEXT_LENGTH_MAX);
const nodeIds = z.array(text).max(METADATA_NODES_MAX);
const queryArguments: z.ZodType = z.looseObject({});
/** If true, the response states the Raft log index at which the request ran. */
const wantsIndex = z.boolean().optional();

/** What an operator wants to change about the metadata nodes. */
export type MetadataIntent = Infer<typeof intent>;
const intent = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('change'),
    add: z.array(z.object(metadataAddress.shape)).max(METADATA_NODES_MAX),
    remove: nodeIds,
    /**
     * If set, the nodes in `add` vote only in the object index's Raft groups, not in the root
     * group. With `if-wanted`, they are added only if their zone needs more such nodes.
     */
    hosts: z.enum(['always', 'if-wanted']).optional(),
  }),
  // Allows or forbids Raft leadership for one node, or for all nodes of a zone.
  z.object({
    kind: z.literal('lead'),
    nodeId: text.nullable(),
    zone: text.nullable(),
    mayLead: z.boolean(),
  }),
  z.object({ kind: z.literal('split'), indexGroups: z.int().min(1).max(INDEX_GROUPS_MAX) }),
]);

const diskStatistics = z.object({
  diskId: text,
  state: diskState,
  capacityBytes: count,
  usedBytes: count,
  shardCount: count,
  /** Corrupt shards from the last scrub that are not repaired yet. */
  corruptShards: count,
});

/** A storage node's report to the root leader, sent every second. A 3 s gap marks it `down`. */
export type NodeHeartbeat = Infer<typeof heartbeat>;
const heartbeat = z.object({
  nodeId: text,
  incarnation: text,
  disks: z.array(diskStatistics).max(1_000),
  /** The directories of the disks that are down. Some have not opened, and so have no id. */
  downPaths: z.array(z.string().max(4_096)).max(1_000).optional(),
  /** True if the node is shutting down. The response waits for gateways to stop using it. */
  isStopping: z.boolean().optional(),
});

/** A backup's request to pin, read, renew or release a node's snapshots. `loanId` is the pin id. */
export type SnapshotRequest = Infer<typeof snapshotRequest>;
const snapshotRequest = z.object({
  kind: z.literal('snapshot'),
  loanId: hexId,
  step: z.discriminatedUnion('action', [
    // Pins a snapshot that includes the log entry `indexMin`, and returns a `PinnedSnapshot`.
    z.object({ action: z.literal('lend'), group: text, indexMin: count }),
    z.object({ action: z.literal('read'), group: text, fileId: text, offsetBytes: count.int() }),
    z.object({ action: z.enum(['release', 'renew']) }),
  ]),
});

/**
 * A request in a frame of `azimuth.metadata.v1.Metadata/Session`, encoded by `codec.ts`. A client
 * may send it to any metadata node. A node that does not lead the Raft group returns NOT_LEADER
 * with `detail.leader` (a node id, when known).
 */
export type SessionRequest = Infer<typeof requestSchema>;
const requestSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('propose'),
    group: text,
    command: z.looseObject({ name: text }) as unknown as z.ZodType<Command>,
    wantsIndex,
  }),
  // A read, made linearizable through Raft's ReadIndex.
  z.object({
    kind: z.literal('query'),
    group: text,
    name: text,
    args: queryArguments,
    /** The requesting account, so that listings are queued fairly. Absent for internal work. */
    sender: z.string().optional(),
    /** The last split of this index group that the client knows of, to detect stale routing. */
    split: count.optional(),
    wantsIndex,
  }),
  // Long poll on the root leader: returns once the cluster map is newer than version `since`, or
  // after `waitMs`. Only some node roles may set `withIdentities`, as IAM records contain secrets.
  z.object({
    kind: z.literal('watch'),
    since: count,
    waitMs: count,
    withIdentities: z.boolean(),
    /** True if the client accepts settings in incremental map updates. Release 1.0.0 does not. */
    takesSettings: z.boolean().optional(),
  }),
  z.object({ kind: z.literal('heartbeat'), heartbeat }),
  // Asks which of these blobs the node's own replica references. The read needs no quorum.
  z.object({ kind: z.literal('witness'), group: text, blobIds: z.array(hexId).max(1_000) }),
  z.object({ kind: z.literal('status') }),
  // Returns each Raft group's leader, as the node sees it. A gateway with S3 traffic sets `isBusy`,
  // which keeps the node from putting Raft into idle mode.
  z.object({ kind: z.literal('leaders'), isBusy: z.boolean().optional() }),
  // Exchanges handshakes with any node. `clusterId` is the cluster that the caller expects.
  z.object({ kind: z.literal('greet'), clusterId: text, greeting: handshakeSchema.nullable() }),
  // Asks the leader of Raft group `group` to transfer its leadership to node `target`.
  z.object({ kind: z.literal('lead'), group: text, target: text }),
  z.object({
    kind: z.literal('members'),
    group: text,
    expectedIndex: count,
    voters: nodeIds,
    learners: nodeIds,
  }),
  // An operator's request to skip the log entry at which the leader of `group` has halted.
  z.object({ kind: z.literal('skip'), group: text, index: count, term: count }),
  // An operator's request to the root leader to change the metadata nodes.
  z.object({ kind: z.literal('intent'), intent, isDryRun: z.boolean() }),
  snapshotRequest,
]);

/**
 * Decodes the request in a frame. Command and query arguments are checked where they are used.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export function decodeRequest(body: Buffer): SessionRequest {
  let request: unknown;
  try {
    request = decodeRecord(body);
  } catch {
    throw new StoreError('INVALID_ARGUMENT', { reason: 'the request is not a record' });
  }
  if (!isCommonRequest(request) && !requestSchema.safeParse(request).success) {
    throw new StoreError('INVALID_ARGUMENT', { reason: 'the request is malformed' });
  }
  return request as SessionRequest;
}

/** A fast check for a well-formed command or query. If false, the slower zod schema decides. */
function isCommonRequest(request: unknown): boolean {
  if (!isDictionary(request) || !isTextUpTo(request['group'], TEXT_LENGTH_MAX)) return false;
  const { kind, name, command, args } = request;
  if (kind === 'query') return isTextUpTo(name, TEXT_LENGTH_MAX) && isDictionary(args);
  return (
    kind === 'propose' && isDictionary(command) && isTextUpTo(command['name'], TEXT_LENGTH_MAX)
  );
}
