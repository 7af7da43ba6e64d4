export {
  changeConfiguration,
  changeDocument,
  changeVersioning,
  updateConfiguration,
} from './bucket-change';
export { deleteVersion } from './delete-version';
export type { DeleteConditions } from './delete-version';
export {
  decisionOn,
  findVersion,
  requireReading,
  requireVersion,
  writeDecided,
} from './find-version';
export type { FoundVersion } from './find-version';
export { sourceOf } from './import-source';
export type { ImportSource, SourceVersion } from './import-source';
export {
  budgetOf,
  deletableKeys,
  refuseChangeOverQuota,
  refuseMarkersOverQuota,
  refuseOverQuota,
  withinQuota,
} from './limits/quota';
export type { DeletableKeys } from './limits/quota';
export { actorOf, trackingFor } from './lock-actor';
export { objectContextOf } from './object-context';
export type { Caller, ObjectContext } from './object-context';
export {
  bucketTarget,
  isOwnedBy,
  isVersioned,
  locateObject,
  newObjectTarget,
  objectTarget,
} from './object-location';
export type { ObjectLocation } from './object-location';
export { noteRead, notRestored, openContent } from './read-content';
export { requireFreshView, requireWrites } from './require-writes';
export { updateReplica, updateVersion } from './update-version';
export type { VersionChange } from './update-version';
export { openDataKey, openVersionKey, requireKmsUse } from './version-key';
export type { WantedEncryption } from './version-key';
export { commitVersion, refuseEarlyAt } from './write/commit-version';
export type { VersionCommit } from './write/commit-version';
export { contentOf } from './write/store-content';
export type { ContentSource } from './write/store-content';
export { DEFAULT_CONTENT_TYPE, prepareVersion, storeVersion } from './write/store-version';
export type { NewVersion, VersionIntent, StoredVersion } from './write/store-version';
export { abortUpload, isCiphertext, noSuchUpload, storePart } from './write/upload-parts';
export type { PartIntent, StoredPart } from './write/upload-parts';
export {
  missingChecksum,
  multipartChecksum,
  multipartEtag,
  PART_SIZE_BYTES_MIN,
} from './write/completion-checksum';
export type { CompletedPart } from './write/completion-checksum';
