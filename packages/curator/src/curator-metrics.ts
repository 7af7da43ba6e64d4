import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';

export type CuratorMetrics = ReturnType<typeof createCuratorMetrics>;

export function createCuratorMetrics(registry: Registry) {
  const registers = [registry];
  const counter = <Label extends string = never>(
    name: string,
    help: string,
    labelNames: readonly Label[] = [],
  ): Counter<Label> =>
    new Counter({ name: `azimuth_curator_${name}`, help, labelNames, registers });
  const gauge = <Label extends string>(
    name: string,
    help: string,
    labelNames: readonly Label[] = [],
  ) => new Gauge({ name: `azimuth_${name}`, help, labelNames, registers });
  return {
    lifecycle: createLifecycleMetrics(registry),
    replication: createReplicationGauges(registry),
    isLeader: gauge('curator_is_leader', '1 while this curator holds the lease.'),
    shardsRebuilt: counter('shards_rebuilt_total', 'Shards rebuilt and verified.'),
    bytesRebuilt: counter('bytes_rebuilt_total', 'Bytes of rebuilt shards.'),
    rebuilds: counter('rebuilds_total', 'Shards rebuilt, by who computed them.', ['by']),
    zoneBytes: new Counter({
      name: 'azimuth_repair_zone_bytes_total',
      help: 'Bytes of shards that passed through this curator, by the zones they went between.',
      labelNames: ['from_zone', 'to_zone', 'purpose'],
      registers,
    }),
    blobsRestriped: counter('blobs_restriped_total', 'Blobs moved to a normal group.'),
    blobsDeleted: counter('blobs_deleted_total', 'Unreferenced blobs deleted.', ['reason']),
    missingReported: counter('missing_shards_reported_total', 'Shards found missing or corrupt.', [
      'source',
    ]),
    shardsCopied: counter('shards_copied_total', 'Shards copied from a disk that they leave.'),
    bytesCopied: counter('bytes_copied_total', 'Bytes of copied shards.'),
    straysDeleted: counter('strays_deleted_total', 'Shards deleted where their slot has left.'),
    backfillsFinished: counter('backfills_finished_total', 'Slots moved to another disk.'),
    outboxEntries: gauge('outbox_entries', 'Blobs in the backlog, by kind of work.', ['kind']),
    repairShardsToDo: gauge('repair_shards_to_do', 'Shards that wait for repair.'),
    repairBytesToDo: gauge('repair_bytes_to_do', 'Bytes of the shards that wait for repair.'),
    groupsUnverified: gauge(
      'repair_groups_unverified',
      'Placement groups not read back since something of them was missing.',
    ),
    blobsAtRisk: gauge(
      'blobs_at_risk',
      'Blobs that lack shards, by the node losses that they still survive.',
      ['losses_left'],
    ),
    missingShards: gauge('missing_shards', 'Shards known to be missing.'),
  };
}

function createReplicationGauges(registry: Registry) {
  const labelNames = ['bucket', 'destination', 'rule'] as const;
  const gauge = (name: string, help: string) =>
    new Gauge({ name: `azimuth_replication_${name}`, help, labelNames, registers: [registry] });
  return {
    pendingOperations: gauge('pending_operations', 'Versions whose copy is PENDING.'),
    pendingBytes: gauge('pending_bytes', 'Size of the versions whose copy is PENDING.'),
    failedOperations: gauge('failed_operations', 'Versions whose copy is FAILED.'),
    secondsBehind: gauge('seconds_behind', 'Age of the oldest change that has not arrived.'),
  };
}

function createLifecycleMetrics(registry: Registry) {
  const of = <Label extends string>(name: string, help: string, ...labelNames: Label[]) => ({
    name: `azimuth_lifecycle_${name}`,
    help,
    labelNames,
    registers: [registry],
  });
  return {
    versions: new Counter(of('versions_total', 'Versions that lifecycle passes have evaluated.')),
    actions: new Counter(of('actions_total', 'Lifecycle actions, by outcome.', 'outcome')),
    lagSeconds: new Gauge(of('lag_seconds', 'How long the latest pass has been due.', 'bucket')),
  };
}
