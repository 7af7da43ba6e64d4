export { hasShrunk, importedKeys } from './import/buckets/bucket-pass';
export type { Configure } from './import/buckets/follow-settings';
export {
  bucketNote,
  closeBucket,
  inspectBucket,
  openBucket,
  openNewBuckets,
} from './import/buckets/open-buckets';
export { isSameSource } from './import/buckets/same-source';
export { openSource } from './import/import-context';
export { ImportDocuments, SOURCE, sourceSecretPurpose } from './import/import-documents';
export type { BucketImport, PassRequest, SourceRecord } from './import/import-documents';
export { Importer } from './import/importer';
export { planKey } from './import/keys/plan-key';
export { UNSEEN } from './import/keys/sync-key';
export { ReadThrough } from './import/read-through';
export { listBuckets, listKeys } from './import/source/source-listing';
export { headerOf, importUserAgent, SourceError, SourceStore } from './import/source/source-store';
export { describeFailure } from './notifications/brokers/broker';
export { PROTOCOLS } from './notifications/brokers/connect';
export { Dispatcher } from './notifications/dispatcher';
export { listenerLine, namesItsEvents, testMessage } from './notifications/messages';
export { notificationConsumer, Notifier } from './notifications/notifier';
export { targetPurpose, Targets } from './notifications/targets';
export type { TargetRecord } from './notifications/targets';
export {
  AUDIT_SCHEDULE_NAME,
  auditBuckets,
  auditSchedules,
  readAccounts,
} from './reports/audit/bucket-audit';
export type { AuditedBucket } from './reports/audit/bucket-audit';
export { baselineSchema, SEVERITIES } from './reports/audit/bucket-findings';
export type { Baseline } from './reports/audit/bucket-findings';
export { logDelivery, requireMayDeliver } from './reports/delivery';
export type { DeliveryContext } from './reports/delivery';
export { inventoriesOf, parseInventory } from './reports/inventory/inventory';
export { OPTIONAL_FIELDS } from './reports/inventory/inventory-columns';
export {
  InventorySchedule,
  lastRunOf,
  requestInventory,
} from './reports/inventory/inventory-schedule';
export { writeInventory } from './reports/inventory/write-inventory';
export type { WrittenInventory } from './reports/inventory/write-inventory';
export { entryOfRequest } from './reports/logs/access-log-line';
export { AccessLogs } from './reports/logs/access-logs';
export type { ReportContext } from './reports/report-context';
export { Reports } from './reports/reports';
export type { ServedRequest } from './reports/served-request';
export { AuditTrail, TRAIL_NAME, trailDocuments } from './reports/trail/audit-trail';
export type { TrailSettings } from './reports/trail/audit-trail';
export { findStops, verifyTrail } from './reports/trail/trail-chain';
export type { ChainAnchor } from './reports/trail/trail-chain';
export type { PrivilegedCall } from './reports/trail/trail-event';
