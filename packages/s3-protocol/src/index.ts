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
} from './bucket-rules/access-control-list';
export type {
  AccessControlList,
  AclPermission,
  Grant,
  Grantee,
} from './bucket-rules/access-control-list';
export {
  bucketConfiguration,
  DEFAULT_CONFIGURATIONS,
  isImporting,
} from './bucket-rules/bucket-configuration';
export type {
  BucketConfigurationName,
  BucketConfigurations,
} from './bucket-rules/bucket-configuration';
export { matchCors } from './bucket-rules/cors';
export type { CorsRequest, CorsRule } from './bucket-rules/cors';
export {
  bucketKeysOf,
  encryptionOf,
  modeOfAlgorithm,
  SSE_ALGORITHMS,
} from './bucket-rules/encryption';
export type { BucketEncryption, BucketKey } from './bucket-rules/encryption';
export { DAY_MS, dayMsOf, midnightAfter } from './bucket-rules/lifecycle/days';
export {
  idleSinceMs,
  isMonitored,
  tierRulesOf,
} from './bucket-rules/lifecycle/intelligent-tiering';
export { abortDateOf, expirationOf, lifecycleOf } from './bucket-rules/lifecycle/lifecycle';
export type { LifecycleRule, LifecycleStep } from './bucket-rules/lifecycle/lifecycle';
export {
  dueAction,
  LifecyclePlanner,
  lifecycleStamp,
} from './bucket-rules/lifecycle/lifecycle-plan';
export type { LifecycleAction, PlannedVersion } from './bucket-rules/lifecycle/lifecycle-plan';
export {
  addToProgress,
  isMassExpiry,
  lifecycleLagSeconds,
  NO_PROGRESS,
} from './bucket-rules/lifecycle/lifecycle-progress';
export { needsRestore, requestedRestore, restoreSecondsOf } from './bucket-rules/lifecycle/restore';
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
} from './bucket-rules/lifecycle/storage-class';
export type { LoggingConfiguration } from './bucket-rules/logging';
export {
  EVENT_BRIDGE,
  EVENT_NAMES,
  hasEvent,
  matchesEvent,
  notificationOf,
  notificationTargetsOf,
  rulesOverlap,
  targetOfArn,
} from './bucket-rules/notification';
export type { NotificationConfiguration, NotificationRule } from './bucket-rules/notification';
export { hasSizeFilter } from './bucket-rules/object-filter';
export type { FilteredVersion } from './bucket-rules/object-filter';
export {
  activeEventHold,
  changeHold,
  changeRetention,
  coversRetention,
  DAYS_OF_UNIT,
  defaultRetentionOf,
  hasLock,
  HELD_UNTIL_MS,
  inheritsIntoMode,
  isHeld,
  isLocked,
  lockEndMs,
  lockOf,
  mayChangeRetention,
  mergeLocks,
  objectLockOf,
  periodMsOf,
  retainUntilMs,
  retentionByDefault,
} from './bucket-rules/object-lock';
export type { ObjectLockConfiguration } from './bucket-rules/object-lock';
export { ownershipOf, parseObjectOwnership } from './bucket-rules/object-ownership';
export type { ObjectOwnership } from './bucket-rules/object-ownership';
export { outagePolicyOf } from './bucket-rules/outage-policy';
export {
  accountAccessBlockOf,
  bucketAccessBlockOf,
  EVERYTHING_BLOCKED,
  publicAccessBlockOf,
} from './bucket-rules/public-access-block';
export type { PublicAccessBlock } from './bucket-rules/public-access-block';
export {
  ACCOUNT_QUOTAS,
  exceedsQuota,
  metadataLimitOf,
  metadataLoadOf,
} from './bucket-rules/quota';
export type { Quota } from './bucket-rules/quota';
export { ACCOUNT_RATE_LIMITS } from './bucket-rules/rate-limit';
export type { RateLimit } from './bucket-rules/rate-limit';
export {
  refusalOfTime,
  trackingOf,
  windowDaysOf,
  windowMsOf,
} from './bucket-rules/recovery-window';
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
} from './bucket-rules/replication';
export type {
  ReplicationConfiguration,
  ReplicationDestination,
  ReplicationRule,
  ReplicationTarget,
  Replicator,
  RequestedCopies,
} from './bucket-rules/replication';
export { paysForRequests } from './bucket-rules/request-payment';
export { storedConfiguration } from './bucket-rules/stored-configuration';
export { configuredRedirect, redirectOfObject, redirectToFolder } from './bucket-rules/website';
export type {
  Redirect,
  RoutingRule,
  WebsiteConfiguration,
  WebsiteLocation,
} from './bucket-rules/website';
export {
  listBucket,
  listQuery,
  PAGE_ENTRIES_MAX,
  paginate,
  parseBucketNames,
  parseListPage,
} from './client/bucket-listing';
export type { ListCursor, ListedVersion, ListPage, ListRequest } from './client/bucket-listing';
export { elementsOf, textOf, unquoted } from './client/element-text';
export { Provisioner } from './client/provisioning';
export { S3RequestSigner } from './client/s3-request-signer';
export type { S3Credentials } from './client/s3-request-signer';
export { S3Session } from './client/s3-session';
export type { CredentialProvider, S3ClientResponse, S3Call, S3Endpoint } from './client/s3-session';
export { parseTaggingResponse } from './client/tag-set';
export { withTrailingChecksum } from './client/trailing-checksum';
export { encodeKey, encodeQuery, encodeValue } from './client/url-encoding';
export type { QueryParameters } from './client/url-encoding';
export { isBucketName } from './messages/bucket-name';
export {
  checkFormSize,
  FORM_BYTES_MAX,
  parseBoundary,
  PostFormReader,
} from './messages/form/post-form';
export { PulledSource } from './messages/form/pulled-source';
export {
  COPY_SIZE_BYTES_MAX,
  COPY_SOURCE_HEADER,
  copySourceNames,
  copySourceTooLarge,
  parseCopySource,
  parseCopySourceRange,
} from './messages/headers/copy-source';
export type { CopySource } from './messages/headers/copy-source';
export {
  EMPTY_CHECKSUMS,
  headerText,
  isHeader,
  withHeaderParameters,
} from './messages/headers/header-parameters';
export { checkHeaderSection, listItems, parseHeaders } from './messages/headers/headers';
export type { Headers } from './messages/headers/headers';
export { isEmptyHeader, changesEffect, checkHeaders } from './messages/headers/known-headers';
export {
  requestsBucketLock,
  requestsBypass,
  BYPASS,
  EVENT_HOLD,
  EVENT_HOLD_PERIOD,
  eventHoldHeaders,
  eventHoldIn,
  LEGAL_HOLD,
  LOCK_MODE,
  LOCK_UNTIL,
  periodsIn,
  RETENTION_HEADERS,
} from './messages/headers/lock-headers';
export { contentRange, decideRange } from './messages/headers/range';
export type { ByteRange } from './messages/headers/range';
export { AT_HEADER, COPY_SOURCE_AT_HEADER, parseTimeHeader } from './messages/headers/time-headers';
export type { TimeHeader } from './messages/headers/time-headers';
export {
  exactDate,
  httpDate,
  isoDate,
  isoSeconds,
  parseHttpDate,
  parseIsoDate,
  wholeSeconds,
} from './messages/http-date';
export { checkKeyLength, KEY_BYTES_MAX } from './messages/object-key';
export { canonicalPercent, decodePercent } from './messages/percent-encoding';
export type { Query, RawParameter } from './messages/query';
export { bucketOfHost, bucketUrlOf, isOwnRequest, parseRequestHead } from './messages/request-head';
export type { RequestHead } from './messages/request-head';
export type { RequestNotes, TouchedObject } from './messages/request-notes';
export { resolveTarget } from './messages/request-target';
export { xmlResponse } from './messages/response';
export type { ResponseBody, S3Response } from './messages/response';
export {
  invalidArgument,
  invalidRequest,
  preconditionFailed,
  S3_ERRORS,
  S3Error,
  toS3Error,
} from './messages/s3-error';
export type { S3ErrorCode } from './messages/s3-error';
export { parseStrictJson } from './messages/strict-json';
export {
  BUCKET_TAG_LIMIT,
  checkedTags,
  checkTagCount,
  NO_TAGS,
  OBJECT_TAG_LIMIT,
  parseTaggingDocument,
  parseTaggingHeader,
  parseTagSet,
  tagElements,
  TAGGING_HEADER,
  taggingDocument,
} from './messages/tags';
export type { ObjectTags } from './messages/tags';
export { parseVersionId, refuseVersionId, versionIdOf } from './messages/version-id';
export { errorDocument } from './messages/xml/error-document';
export {
  childrenNamed,
  childrenOf,
  childText,
  elementsAt,
  malformedXml,
  onlyChild,
  parseXml,
  requireRoot,
  requireSetting,
  textAt,
  unimplementedElement,
} from './messages/xml/xml-element';
export type { XmlElement } from './messages/xml/xml-element';
export {
  controlDocument,
  element,
  elementOfType,
  escapeXml,
  optionalElement,
  plainDocument,
  quotingElement,
  textDocument,
  textElement,
  XML_DECLARATION,
  xmlDocument,
} from './messages/xml/xml-writer';
export type { XmlFragment } from './messages/xml/xml-writer';
