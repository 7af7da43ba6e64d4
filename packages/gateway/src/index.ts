export { replicationKeyGuard } from './auth/replication-access';
export { gatewayConfigSchema } from './gateway-config';
export type { GatewayConfig } from './gateway-config';
export type { GatewayService } from './gateway-service';
export { defaultKeyPolicy } from './kms/policy-actions';
export { runGateway } from './main';
export { OPERATIONS, isRefused } from './s3/operations';
export type { RefusedOperation } from './s3/operations';
export { TRAIL_NAME, trailDocuments } from './reports/audit-trail';
export type { TrailSettings } from './reports/audit-trail';
export {
  AUDIT_SCHEDULE_NAME,
  auditBuckets,
  auditSchedules,
  readAccounts,
} from './reports/bucket-audit';
export type { AuditedBucket } from './reports/bucket-audit';
export { baselineSchema, SEVERITIES } from './reports/bucket-findings';
export type { Baseline } from './reports/bucket-findings';
export { lastRunOf, requestInventory } from './reports/inventory-schedule';
export type { ChainAnchor } from './reports/trail-chain';
export { findStops, verifyTrail } from './reports/trail-chain';
export { inventoriesOf } from './s3/configuration/inventory';
