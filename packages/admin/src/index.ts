export { followBucket } from './buckets/follow-bucket';
export { previewLifecycle } from './buckets/lifecycle-preview';
export type { PreviewLine } from './buckets/lifecycle-preview';
export { collectLifecycle } from './buckets/lifecycle-status';
export type { LifecycleStatus } from './buckets/lifecycle-status';
export { readLockTrail, verifyLockTrail } from './buckets/lock-audit';
export type { TrailAnchor } from './buckets/lock-audit';
export { walkBucket } from './buckets/walk-bucket';
export { requireMap, requireRootKey, VIEW_POLL_MS } from './cluster-access';
export type { ClusterAccess } from './cluster-access';
export { evenlySpaced, explainBucket, summarizeBucket } from './explain/bucket-explanation';
export type { BucketSample } from './explain/bucket-explanation';
export type {
  BlobExplanation,
  BucketExplanation,
  Explanation,
  VersionsExplanation,
} from './explain/explanation';
export { explain, explainVersions } from './explain/object-explanation';
export { changeIdentities } from './keys/change-identities';
export { keyImpact } from './keys/key-impact';
export type { KeyImpact } from './keys/key-impact';
export { backUpKeyring, restoreKeyring } from './keys/keyring-backup';
export { resealSecrets } from './keys/reseal-secrets';
export { rootKeyFaults } from './keys/root-key-faults';
export { askMetadataNodes, groupsLedBy, haltedGroups, rootLeaderOf } from './metadata-answers';
export type { HaltedGroup, KnownMetadataNode } from './metadata-answers';
export type { Verdict } from './regions/compare-versions';
export { failOver, switchOver } from './regions/region-switch';
export type {
  Backlog,
  FormerRegion,
  RecoveryPoint,
  RegionAccess,
  SwitchReport,
} from './regions/region-switch';
export { CopyRepair } from './regions/repair-copies';
export { replicationReports } from './regions/replication-status';
export type { ReplicationReport } from './regions/replication-status';
export { listTargets, removeTarget, setTarget } from './regions/replication-targets';
export { destinationsOf, verifyCopies } from './regions/verify-copies';
export {
  servesAllData,
  slotWorkOf,
  summarizeCluster,
  unreadableSlots,
} from './status/cluster-status';
export type { ClusterAnswers, ClusterStatus, DiskStatus, SlotWork } from './status/cluster-status';
export { countCorruptShards } from './status/corrupt-shards';
export { durabilityStatement } from './status/durability-statement';
export type {
  BlobAtRisk,
  DurabilityAnswers,
  DurabilityStatement,
  GroupAtRisk,
  LossStatement,
  MetadataDurability,
  ProfileDurability,
  RepairAnswers,
} from './status/durability-statement';
export { outagesOf, waitingShare } from './status/outages';
export type { OutageStatus } from './status/outages';
export { protectionGap } from './status/protection-gap';
export { collectRepairs } from './status/repair-answers';
export { summarizeScrub } from './status/scrub-status';
export type { ScrubAnswer, ScrubDiskStatus, ScrubZoneStatus } from './status/scrub-status';
export { createStorageInspector } from './storage-inspector';
export {
  DEFAULT_CONDITIONS,
  DEFAULT_HARDWARE,
  hardwareOf,
  parseProfile,
  planLayouts,
  withSettings,
} from './topology/layout-plan';
export type { LayoutPlan, OneZoneForecast, PlanRequest } from './topology/layout-plan';
export { fetchMetrics, measureRepairSpeed } from './topology/repair-speed';
export {
  commitChange,
  disksOfScope,
  followChange,
  forecastChange,
  progressOf,
  resolveName,
} from './topology/topology-change';
export type { TopologyProgress } from './topology/topology-change';
export { setZoneMayLead, waitForLeadersToLeave } from './topology/zone-leaders';
export { bucketNamed } from './buckets/bucket-records';
export { callOperation, OPERATIONS } from './operations';
export type { InputOf, OperationName, ResultOf, StepOf } from './operations';
