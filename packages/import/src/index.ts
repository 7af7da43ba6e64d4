export { hasShrunk, importedKeys } from './buckets/bucket-pass';
export type { Configure } from './buckets/follow-settings';
export {
  bucketNote,
  closeBucket,
  inspectBucket,
  openBucket,
  openNewBuckets,
} from './buckets/open-buckets';
export { isSameSource } from './buckets/same-source';
export { openSource } from './import-context';
export { ImportDocuments, SOURCE, sourceSecretPurpose } from './import-documents';
export type { BucketImport, PassRequest, SourceRecord } from './import-documents';
export { Importer } from './importer';
export { planKey } from './keys/plan-key';
export { UNSEEN } from './keys/sync-key';
export { ReadThrough } from './read-through';
export { listBuckets, listKeys } from './source/source-listing';
export { headerOf, importUserAgent, SourceError, SourceStore } from './source/source-store';
