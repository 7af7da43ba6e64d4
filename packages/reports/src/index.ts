export {
  AUDIT_SCHEDULE_NAME,
  auditBuckets,
  auditSchedules,
  readAccounts,
} from './audit/bucket-audit';
export type { AuditedBucket } from './audit/bucket-audit';
export { baselineSchema, SEVERITIES } from './audit/bucket-findings';
export type { Baseline } from './audit/bucket-findings';
export { logDelivery, requireMayDeliver } from './delivery';
export type { DeliveryContext } from './delivery';
export { inventoriesOf, parseInventory } from './inventory/inventory';
export { OPTIONAL_FIELDS } from './inventory/inventory-columns';
export { InventorySchedule, lastRunOf, requestInventory } from './inventory/inventory-schedule';
export { writeInventory } from './inventory/write-inventory';
export type { WrittenInventory } from './inventory/write-inventory';
export { entryOfRequest } from './logs/access-log-line';
export { AccessLogs } from './logs/access-logs';
export type { ReportContext } from './report-context';
export { Reports } from './reports';
export type { ServedRequest } from './served-request';
export { AuditTrail, TRAIL_NAME, trailDocuments } from './trail/audit-trail';
export type { TrailSettings } from './trail/audit-trail';
export { findStops, verifyTrail } from './trail/trail-chain';
export type { ChainAnchor } from './trail/trail-chain';
export type { PrivilegedCall } from './trail/trail-event';
