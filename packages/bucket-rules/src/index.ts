export {
  ACL_PERMISSIONS,
  aclOf,
  ALL_USERS_URI,
  AUTHENTICATED_USERS_URI,
  effectiveAcl,
  isOwnerOnly,
  isPublicAcl,
  LOG_DELIVERY_URI,
  privateAcl,
  storedAcl,
} from './access-control-list';
export type { AccessControlList, AclPermission, Grant, Grantee } from './access-control-list';
export { bucketConfiguration, DEFAULT_CONFIGURATIONS, isImporting } from './bucket-configuration';
export type { BucketConfigurationName, BucketConfigurations } from './bucket-configuration';
export { matchCors } from './cors';
export type { CorsQuestion, CorsRule } from './cors';
export { ownershipOf, parseObjectOwnership } from './object-ownership';
export type { ObjectOwnership } from './object-ownership';
export { outagePolicyOf } from './outage-policy';
export {
  accountAccessBlockOf,
  bucketAccessBlockOf,
  EVERYTHING_BLOCKED,
  publicAccessBlockOf,
} from './public-access-block';
export type { PublicAccessBlock } from './public-access-block';
export {
  abandonedCopies,
  awaitsCopy,
  matchingRules,
  replicationOf,
  replicationStatus,
  replicationTargetsOf,
  requestedChangeCopies,
  requestedCopies,
  targetSecretPurpose,
} from './replication';
export type {
  ReplicationConfiguration,
  ReplicationDestination,
  ReplicationRule,
  ReplicationTarget,
  Replicator,
  RequestedCopies,
} from './replication';
export { refusalOfTime, trackingOf, windowDaysOf, windowMsOf } from './recovery-window';
export { paysForRequests } from './request-payment';
export {
  DEFAULT_STORAGE_CLASS,
  INTELLIGENT_TIERING,
  isArchived,
  isEarlyDelete,
  isTiered,
  mayTransition,
  spreadOf,
  STORAGE_CLASSES,
  storageClassOf,
  TRANSITION_CLASSES,
} from './lifecycle/storage-class';
export { configuredRedirect, redirectOfObject, redirectToFolder } from './website';
export type { Redirect, RoutingRule, WebsiteConfiguration, WebsiteLocation } from './website';
export { DAY_MS, dayMsOf, midnightAfter } from './lifecycle/days';
export {
  changeHold,
  activeEventHold,
  changeRetention,
  coversRetention,
  inheritsIntoMode,
  periodMsOf,
  retainUntilMs,
  retentionByDefault,
  DAYS_OF_UNIT,
  defaultRetentionOf,
  hasLock,
  isHeld,
  isLocked,
  HELD_UNTIL_MS,
  lockEndMs,
  lockOf,
  mayChangeRetention,
  mergeLocks,
  objectLockOf,
} from './object-lock';
export type { ObjectLockConfiguration } from './object-lock';
export { idleSinceMs, isMonitored, tierRulesOf } from './lifecycle/intelligent-tiering';
export { abortDateOf, expirationOf, lifecycleOf } from './lifecycle/lifecycle';
export type { LifecycleConfiguration, LifecycleRule, LifecycleStep } from './lifecycle/lifecycle';
export { dueAction, LifecyclePlanner, lifecycleStamp } from './lifecycle/lifecycle-plan';
export type { LifecycleAction, PlannedVersion } from './lifecycle/lifecycle-plan';
export {
  addToProgress,
  isMassExpiry,
  lifecycleLagSeconds,
  NO_PROGRESS,
} from './lifecycle/lifecycle-progress';
export { hasSizeFilter } from './object-filter';
export type { FilteredVersion } from './object-filter';
export { needsRestore, requestedRestore, restoreSecondsOf } from './lifecycle/restore';
export { bucketKeysOf, encryptionOf, modeOfAlgorithm, SSE_ALGORITHMS } from './encryption';
export type { BucketEncryption, BucketKey } from './encryption';
export type { LoggingConfiguration } from './logging';
export {
  EVENT_BRIDGE,
  EVENT_NAMES,
  hasEvent,
  matchesEvent,
  notificationOf,
  notificationTargetsOf,
  rulesOverlap,
  targetOfArn,
} from './notification';
export type { NotificationConfiguration, NotificationRule } from './notification';
export { ACCOUNT_QUOTAS, exceedsQuota, metadataLimitOf, metadataLoadOf } from './quota';
export { ACCOUNT_RATE_LIMITS } from './rate-limit';
export type { RateLimit } from './rate-limit';
export type { Quota } from './quota';
export { storedConfiguration } from './stored-configuration';
