import { metricsIn } from '@azimuth/common';
import type { Registry } from 'prom-client';

export type CuratorMetrics = ReturnType<typeof createCuratorMetrics>;

export function createCuratorMetrics(registry: Registry) {
  const { counter } = metricsIn(registry, 'azimuth_curator_');
  const { gauge } = metricsIn(registry, 'azimuth_');
  return {
    lifecycle: createLifecycleMetrics(registry),
    backup: createBackupGauges(registry),
    replication: createReplicationGauges(registry),
    isLeader: gauge('curator_is_leader', '1 while this curator holds the lease.'),
    shardsRebuilt: counter('shards_rebuilt_total', 'Shards rebuilt and verified.'),
    bytesRebuilt: counter('bytes_rebuilt_total', 'Bytes of rebuilt shards.'),
    rebuilds: counter('rebuilds_total', 'Shards rebuilt, by who computed them.', 'by'),
    zoneBytes: metricsIn(registry, 'azimuth_repair_').counter(
      'zone_bytes_total',
      'Bytes of shards that passed through this curator, by the zones they went between.',
      'from_zone',
      'to_zone',
      'purpose',
    ),
    blobsRestriped: counter('blobs_restriped_total', 'Blobs moved to a normal group.'),
    bodiesMoved: counter('bodies_moved_total', 'Inline bodies moved to the storage disks.'),
    blobsDeleted: counter('blobs_deleted_total', 'Unreferenced blobs deleted.', 'reason'),
    missingReported: counter(
      'missing_shards_reported_total',
      'Shards found missing or corrupt.',
      'source',
    ),
    shardsCopied: counter('shards_copied_total', 'Shards copied from a disk that they leave.'),
    bytesCopied: counter('bytes_copied_total', 'Bytes of copied shards.'),
    straysDeleted: counter('strays_deleted_total', 'Shards deleted where their slot has left.'),
    backfillsFinished: counter('backfills_finished_total', 'Slots moved to another disk.'),
    outboxEntries: gauge('outbox_entries', 'Blobs in the backlog, by kind of work.', 'kind'),
    repairShardsToDo: gauge('repair_shards_to_do', 'Shards that wait for repair.'),
    repairBytesToDo: gauge('repair_bytes_to_do', 'Bytes of the shards that wait for repair.'),
    groupsUnverified: gauge(
      'repair_groups_unverified',
      'Placement groups that wait for repair, or for their checks after an outage.',
    ),
    blobsAtRisk: gauge(
      'blobs_at_risk',
      'Blobs that lack shards, by the node losses that they still survive.',
      'losses_left',
    ),
    missingShards: gauge('missing_shards', 'Shards known to be missing.'),
  };
}

function createBackupGauges(registry: Registry) {
  const { gauge } = metricsIn(registry, 'azimuth_backup_');
  const gauges = {
    ageSeconds: gauge('age_seconds', 'Age of the last verified backup on the storage disks.'),
    intervalSeconds: gauge('interval_seconds', 'Time between two backups; 0 without a schedule.'),
    zonesWithoutCopy: gauge('zones_without_copy', 'Zones that lack a copy of the newest backup.'),
    keepsShards: gauge('keeps_shards', '0 when the newest backup has released its deleted shards.'),
    keptBytes: gauge('kept_bytes', 'Size of the deleted shards that are kept for backups.'),
    keptBytesMax: gauge('kept_bytes_max', 'Limit for the deleted shards kept for backups.'),
    pendingWindows: gauge('pending_windows', 'Recovery windows that are about to be shortened.'),
    deletionHeld: gauge('deletion_held', '1 from a restore or a recovery until it is finished.'),
  };
  // Export no value until this curator leads, because an age of 0 would mean a fresh backup.
  for (const each of Object.values(gauges)) each.remove();
  return gauges;
}

function createReplicationGauges(registry: Registry) {
  const gauge = (name: string, help: string) =>
    metricsIn(registry, 'azimuth_replication_').gauge(name, help, 'bucket', 'destination', 'rule');
  return {
    pendingOperations: gauge('pending_operations', 'Versions whose copy is PENDING.'),
    pendingBytes: gauge('pending_bytes', 'Size of the versions whose copy is PENDING.'),
    failedOperations: gauge('failed_operations', 'Versions whose copy is FAILED.'),
    secondsBehind: gauge('seconds_behind', 'Age of the oldest change that has not arrived.'),
  };
}

function createLifecycleMetrics(registry: Registry) {
  const { counter, gauge } = metricsIn(registry, 'azimuth_lifecycle_');
  return {
    versions: counter('versions_total', 'Versions that lifecycle passes have evaluated.'),
    actions: counter('actions_total', 'Lifecycle actions, by outcome.', 'outcome'),
    lagSeconds: gauge('lag_seconds', 'How long the latest pass has been due.', 'bucket'),
  };
}
