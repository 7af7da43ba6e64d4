export { AdminApi } from './api/admin-api';
export type { AdminCaller } from './api/admin-caller';
export { AdminClient } from './api/admin-client';
export { PrivilegedSession } from './api/privileged-session';
export { verifyTrailCopy } from './audit/verify-trail-copy';
export type { BackupStatus } from './backups/backup-operations';
export type { PreviewLine } from './buckets/lifecycle-preview';
export type { LifecycleStatus } from './buckets/lifecycle-status';
export { requireRootKey, VIEW_POLL_MS } from './cluster-access';
export type { ClusterAccess } from './cluster-access';
export type { BucketExplanation } from './explain/bucket-explanation';
export type { BlobExplanation, Explanation } from './explain/object-explanation';
export type { TraceStep } from './gateways/gateway-operations';
export { listGatewayJob } from './gateways/gateway-peers';
export { ADMISSION_LIMITS, RequestLog } from './gateways/request-log';
export type { HaltedGroup } from './metadata-status';
export { callOperation, OPERATIONS } from './operations';
export type { InputOf, OperationName, ResultOf, StepOf } from './operations';
export type { Verdict } from './regions/compare-versions';
export { connectRegions } from './regions/connect-regions';
export { describeRegions, failOver, switchOver } from './regions/region-switch';
export type {
  Backlog,
  FormerRegion,
  RecoveryPoint,
  RegionAccess,
  RegionStatus,
  SwitchReport,
} from './regions/region-switch';
export type { ReplicationReport } from './regions/replication-status';
export { downtimeNotice } from './status/clock-status';
export { servesAllData } from './status/cluster-status';
export type { ClusterStatus, SlotWork } from './status/cluster-status';
export { collectStatus } from './status/collect-status';
export type {
  BlobAtRisk,
  DurabilityStatement,
  GroupAtRisk,
  LossStatement,
  MetadataDurability,
  ProfileDurability,
} from './status/durability-statement';
export type { OutageStatus } from './status/outages';
export type { ScrubDiskStatus, ScrubZoneStatus } from './status/scrub-status';
export { UNKNOWN_OUTLOOK } from './status/status-operations';
export type { RepairOutlook } from './status/status-operations';
export { StorageInspector } from './storage-inspector';
export { DEFAULT_CONDITIONS, planLayouts } from './topology/layout-plan';
export type { LayoutPlan, OneZoneForecast } from './topology/layout-plan';
export { planRequest } from './topology/plan-operations';
export type { PlanInput } from './topology/plan-operations';
export { DEFAULT_POOL } from './topology/storage-class-operations';
export type { TopologyProgress } from './topology/topology-change';
export type { TopologyStep } from './topology/topology-operations';
export type { LeaderMove } from './topology/zone-leaders';
