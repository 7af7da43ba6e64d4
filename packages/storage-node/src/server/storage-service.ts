import type { SeenHistory, ShardListEntry } from '@azimuth/cluster-client';
import { invalidArgument, mapLimited, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { BLOB_TIME_END_MS, isBlobId } from '@azimuth/records';
import { storageService, unaryHandler } from '@azimuth/rpc';
import type { Registration, Role } from '@azimuth/rpc';

import type { BackupDisk } from '../backups/backup-disk';
import { BACKUP_CALLERS, backupCalls } from '../backups/backup-service';
import type { RepairService } from '../repair/repair-service';
import { FINDINGS_MAX } from '../scrubber/findings';
import type { ScrubProgress } from '../scrubber/scrubber';
import type { SegmentStore } from '../store/segment-store';
import type { ShardVerdict } from '../store/shard-store';
import type { BulkSessions } from './bulk-sessions';
import { handlersOf } from './disk-calls';
import type { DiskCalls } from './disk-calls';
import { parseRebuildRequest } from './rebuild-message';
import { BULK_ROLES, requireRecoveryEpoch, SESSION_ROLES } from './shard-server';

export interface ServedDisk {
  readonly store: SegmentStore;
  readonly backups: BackupDisk;
  readonly scrubber: { readonly progress: ScrubProgress };
}

export interface StorageServiceOptions {
  readonly calls: DiskCalls;
  readonly sessions: BulkSessions;
  readonly incarnation: () => string;
  readonly seen: Pick<SeenHistory, 'recoveryEpoch'>;
}

export interface DiskCallsOptions {
  readonly disks: ReadonlyMap<string, ServedDisk>;
  readonly repair: Pick<RepairService, 'rebuild'>;
  readonly nodeId: string;
  readonly clock: Clock;
  readonly uploads: { readonly count: number };
  readonly seen: Pick<SeenHistory, 'recoveryEpoch'>;
}

const VERDICTS = {
  intact: 'INTACT',
  absent: 'ABSENT',
  corrupt: 'CORRUPT',
} as const satisfies Record<ShardVerdict, string>;

/** Concurrent shard verifications per call. More would only add seeks on a hard disk. */
const VERIFICATIONS_AT_A_TIME = 4;
const VERIFY_SHARDS_MAX = 1000;
const DIGEST_SHARDS_MAX = 65_536;
const OBSERVERS: readonly Role[] = [...BULK_ROLES, 'metadata'];
const MAINTENANCE_ROLES: readonly Role[] = ['curator', 'admin'];

/** The gRPC service of proto/azimuth/storage/v1, with the allowed roles for each method. */
export function storageRegistration(options: StorageServiceOptions): Registration {
  const { calls, sessions, incarnation, seen } = options;
  return {
    service: storageService,
    implementation: {
      ...handlersOf(calls),
      IssueSession: unaryHandler((_request, peer) => Promise.resolve(sessions.issue(peer))),
      GetHealth: unaryHandler(() =>
        Promise.resolve({
          isServing: true,
          incarnation: incarnation(),
          recoveryEpoch: seen.recoveryEpoch,
        }),
      ),
    },
    allow: {
      IssueSession: SESSION_ROLES,
      GetHealth: OBSERVERS,
      GetStatistics: OBSERVERS,
      ListGroups: MAINTENANCE_ROLES,
      ListShards: BULK_ROLES,
      DigestShards: MAINTENANCE_ROLES,
      VerifyShards: MAINTENANCE_ROLES,
      RebuildShard: MAINTENANCE_ROLES,
      ListFindings: MAINTENANCE_ROLES,
      ...BACKUP_CALLERS,
    },
  };
}

/** Builds the storage node's RPC handlers for the disks that are open in this process. */
export function diskCalls(options: DiskCallsOptions): DiskCalls {
  const { disks, seen } = options;
  const diskOf = (diskId: string): ServedDisk => {
    const disk = disks.get(diskId);
    if (disk === undefined) throw new StoreError('DISK_UNKNOWN', { diskId });
    return disk;
  };
  return {
    ...backupCalls(disks, options.clock),
    GetStatistics: () =>
      Promise.resolve({
        disks: [...disks.values()].map(diskStatistics),
        openUploads: options.uploads.count,
      }),
    async ListGroups({ diskId }) {
      const { store } = diskOf(diskId);
      const pgIds = await store.groups();
      const totals = store.groupTotals();
      // Each group in `pgIds` has a shard on this disk, even if a crash left its counter too low.
      const shardCounts = pgIds.map((pgId) => Math.max(1, totals.shardCounts.get(pgId) ?? 0));
      const groupBytes = pgIds.map((pgId) => Math.max(0, totals.groupBytes.get(pgId) ?? 0));
      return { pgIds, shardCounts, groupBytes, usedBytes: store.statistics().usedBytes };
    },
    async ListShards({ diskId, pgId, afterBlobId, limit }) {
      if (afterBlobId !== '' && !isBlobId(afterBlobId)) throw invalidArgument('afterBlobId');
      const after = afterBlobId === '' ? null : afterBlobId;
      const page = await diskOf(diskId).store.list(pgId, after, limit);
      return { shards: page.shards.map(describeShard), isTruncated: page.isTruncated };
    },
    async DigestShards(query) {
      if (query.limit < 1 || query.limit > DIGEST_SHARDS_MAX) throw invalidArgument('limit');
      if (Math.max(query.fromMs, query.untilMs) > BLOB_TIME_END_MS) throw invalidArgument('time');
      return diskOf(query.diskId).store.digest(query);
    },
    async VerifyShards({ diskId, shards }) {
      const { store } = diskOf(diskId);
      if (shards.length > VERIFY_SHARDS_MAX) throw invalidArgument('too many shards');
      if (!shards.every(({ blobId }) => isBlobId(blobId))) throw invalidArgument('blobId');
      const verdicts = await mapLimited(shards, VERIFICATIONS_AT_A_TIME, (id) => store.verify(id));
      return { verdicts: verdicts.map((verdict) => VERDICTS[verdict]) };
    },
    async RebuildShard(message, signal) {
      requireRecoveryEpoch(message.recoveryEpoch, seen);
      const { store } = diskOf(message.diskId);
      const request = parseRebuildRequest(message, options.nodeId);
      const failedSources = await options.repair.rebuild(store, request, signal);
      return { isWritten: failedSources.length === 0, failedSources: [...failedSources] };
    },
    ListFindings(request) {
      const limit = Math.min(request.limit === 0 ? FINDINGS_MAX : request.limit, FINDINGS_MAX);
      const findings = diskOf(request.diskId).store.findings(limit);
      return Promise.resolve({
        findings: findings.map(({ id, pgId, problem }) => ({ pgId, shard: id, problem })),
      });
    },
  };
}

function diskStatistics({ store, scrubber }: ServedDisk): object {
  const progress = scrubber.progress;
  return {
    diskId: store.diskId,
    ...store.statistics(),
    scrubbedBytes: progress.scrubbedBytes,
    scrubStartedMs: Math.floor(progress.startedMs),
    scrubTotalBytes: progress.totalBytes,
    scrubShare: progress.share,
    scrubExpectedEndMs: Math.floor(progress.expectedEndMs),
    scrubLastCompleteMs: Math.floor(progress.lastCompleteMs ?? 0),
    isScrubLate: progress.isLate,
  };
}

function describeShard({ profile, shardSizeBytes, ...rest }: ShardListEntry): object {
  return { ...rest, ...profile, sizeBytes: shardSizeBytes };
}
