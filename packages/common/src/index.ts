export { findFreePorts } from './adapters/free-ports';
export { gunzip, gzip, openGzipWriter } from './adapters/gzip';
export type { GzipWriter } from './adapters/gzip';
export { secureBytes } from './adapters/secure-bytes';
export { systemClock } from './adapters/system-clock';
export { systemFiles } from './adapters/system-files';
export { listenOn, portOf, systemNetwork } from './adapters/system-network';
export { systemProcess } from './adapters/system-process';
export { systemRandom } from './adapters/system-random';
export { trustedAuthorities } from './adapters/trusted-authorities';
export { clientNetworkOf, formatAddress, normalizedIp, parseAddress } from './address';
export type { HostPort } from './address';
export { assert, AssertionError, isBug, required } from './assert';
export { backoffMs, retryOverloaded } from './backoff';
export { firstBytes } from './byte-source';
export type { ByteSink, ByteSource } from './byte-source';
export { BEAT_MS, scheduleTimeout, sleepOn, untilBeatMs } from './clock';
export type { Clock } from './clock';
export { addTo, countEach, getOrAdd, groupBy, inBatches, lowerBound, sumOf } from './collections';
export {
  environmentName,
  findSetting,
  loadSources,
  parseConfig,
  parseJson,
  parseSetting,
  readSecret,
  secretSchema,
} from './config';
export type { ConfigSources, GivenSetting, LoadedSources } from './config';
export { counted } from './counted';
export { dictionaryOf, isDictionary, lookUp } from './dictionary';
export type { Dictionary } from './dictionary';
export {
  decryptBytes,
  decryptText,
  encryptBytes,
  encryptText,
  formatRootKey,
  ROOT_KEY_BYTES,
  splitRootKey,
  tryDecryptText,
} from './encrypted-text';
export { writeDurably } from './files/durable-file';
export { existing } from './files/existing';
export { fileStamp } from './files/file-stamp';
export { DIRECT_ALIGNMENT_BYTES, isSystemError, nullIfMissing } from './files/file-system';
export type {
  FileStats,
  FileSystem,
  FreeSpace,
  MkdirOptions,
  OpenFile,
  OpenMode,
  RmOptions,
  WriteOptions,
} from './files/file-system';
export { isOutOfSpace } from './files/out-of-space';
export { makeQuarantineFolder, QUARANTINE_FOLDER } from './files/quarantine';
export { newerRelease, requireFormat } from './files/require-format';
export { ReserveFile } from './files/reserve-file';
export { decodeStateRecord, encodeStateRecord, readStateRecord } from './files/state-record';
export { dropHttpConnection } from './http/drop-http-connection';
export type { HttpResponse, StreamedBody } from './http/exchange';
export { sendHttp } from './http/send-http';
export { Demand } from './limits/demand';
export { ADMISSION_TIMEOUT_MS, admissionTimeout, FairSemaphore } from './limits/fair-semaphore';
export type { FairSemaphoreOptions, QueueTimeout } from './limits/fair-semaphore';
export { FairShareQuota } from './limits/fair-share-quota';
export type { Claim } from './limits/fair-share-quota';
export { mapLimited, tryAll } from './limits/map-limited';
export { PreAuthConnections, preAuthLimit } from './limits/pre-auth-connections';
export { PreAuthQueue } from './limits/pre-auth-queue';
export { accountOf, memberOf } from './limits/share-tree';
export { ThreadLoad } from './limits/thread-load';
export { schedulerOf } from './limits/thread-scheduler';
export type { BackgroundTask, ThreadScheduler } from './limits/thread-scheduler';
export { Throttle } from './limits/throttle';
export { RateLimiter, TokenBucket } from './limits/token-bucket';
export { LinkedList } from './linked-list';
export { silentLogger } from './logger';
export type { LogFields, Logger, LogLevel } from './logger';
export { ALL_ADDRESSES, isPortFree } from './network';
export type { InPlaceReader, Listen, Network, NetworkContext } from './network';
export {
  hostSchema,
  jsonOf,
  listenHostOf,
  listOf,
  NODE_CONFIG_SHAPE,
  portSchema,
} from './node-config';
export type { BulkMode, MetadataPeer, NodeConfig, Service } from './node-config';
export {
  GuardedAbortController,
  offAbort,
  onAbort,
  unlessAborted,
  withAnySignal,
} from './on-abort';
export { startAdminServer } from './process/admin-server';
export type { AdminEndpoints } from './process/admin-server';
export { CRASHES_MAX, CrashLoopDetector } from './process/crash-loop-detector';
export { descriptorBudget } from './process/descriptor-budget';
export { injectDiskFault, NO_FAULTS, openFaults, steppedClock } from './process/faults';
export type { DiskAccess, DiskFaultOptions, Faults, FaultSource } from './process/faults';
export { metricsIn } from './process/metrics';
export type { Machine, Process } from './process/process';
export { isResourceExhaustion, waitForDescriptors } from './process/resource-exhaustion';
export { throwDeferred, throwUncaught } from './process/rethrow';
export { NO_SIBLINGS } from './process/siblings';
export type { Siblings, Topic } from './process/siblings';
export { startService } from './process/start-service';
export type { OnClose } from './process/start-service';
export { seededRandom } from './random';
export type { Random } from './random';
export { bootstrapOnly, redacted, traitsOf, unsafe } from './setting-traits';
export {
  hasCode,
  invalidArgument,
  isLimitExceeded,
  isNoQuorum,
  isStoreErrorCode,
  limitReached,
  noQuorum,
  refusalError,
  STORE_ERROR_CODES,
  StoreError,
} from './store-error';
export type { ErrorDetail, StoreErrorCode } from './store-error';
export {
  ACCESS_KEY_LENGTH_MIN,
  requireStrongCredentials,
  SECRET_KEY_LENGTH_MIN,
} from './strong-credentials';
export { Tally } from './tally';
export { formatUuid } from './uuid';
export { WatchLog } from './watch-log';
export { withPauseAwareTimeout, withTimeout } from './with-timeout';
export { childrenNamed, elementsAt, readXml, textAt } from './xml-reader';
export type { XmlElement } from './xml-reader';
