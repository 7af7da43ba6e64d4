export { clientNetworkOf, formatAddress, normalizedIp, parseAddress } from './address';
export { startAdminServer } from './process/admin-server';
export type { AdminEndpoints } from './process/admin-server';
export { assert, AssertionError, isBug, required, unreachable } from './assert';
export { backoffMs } from './backoff';
export type { BackoffOptions } from './backoff';
export type { ByteSink, ByteSource } from './byte-source';
export { gunzip, gzip, openGzipWriter } from './adapters/gzip';
export type { GzipWriter } from './adapters/gzip';
export { secureBytes } from './adapters/secure-bytes';
export { systemClock } from './adapters/system-clock';
export { systemProcess } from './adapters/system-process';
export { systemRandom } from './adapters/system-random';
export { BEAT_MS, scheduleTimeout, sleepOn, untilBeatMs } from './clock';
export type { Clock } from './clock';
export {
  environmentName,
  findSetting,
  parseConfig,
  parseSetting,
  readSecret,
  readSettings,
  secretSchema,
} from './config';
export type { ConfigSources, GivenSetting, LoadedSources } from './config';
export { bootstrapOnly, redacted, traitsOf, unsafe } from './setting-traits';
export { counted } from './counted';
export { dictionaryOf, isDictionary, lookUp } from './dictionary';
export type { Dictionary } from './dictionary';
export type { HttpAnswer, StreamedBody } from './http/exchange';
export { sendHttp } from './http/send-http';
export { ADMISSION_TIMEOUT_MS, admissionTimeout, FairSemaphore } from './limits/fair-semaphore';
export type { FairSemaphoreOptions, QueueTimeout } from './limits/fair-semaphore';
export { injectDiskFault, NO_FAULTS, openFaults, steppedClock } from './process/faults';
export type { DiskAccess, DiskFaultOptions, Faults, FaultSource } from './process/faults';
export { silentLogger } from './logger';
export type { LogFields, Logger, LogLevel } from './logger';
export { mapLimited, tryAll } from './limits/map-limited';
export {
  GuardedAbortController,
  offAbort,
  onAbort,
  unlessAborted,
  withAnySignal,
} from './on-abort';
export { RateLimiter, TokenBucket } from './limits/token-bucket';
export { isResourceExhaustion, waitForDescriptors } from './process/resource-exhaustion';
export { existing } from './files/existing';
export { isOutOfSpace } from './files/out-of-space';
export { metricsIn } from './process/metrics';
export { seededRandom } from './random';
export type { Random } from './random';
export { newerRelease, requireFormat } from './files/require-format';
export { ReserveFile } from './files/reserve-file';
export {
  formatRootKey,
  openSealedBytes,
  openSealedText,
  ROOT_KEY_BYTES,
  sealBytes,
  sealText,
  splitRootKey,
  tryOpenText,
} from './sealed-text';
export { LinkedList } from './linked-list';
export { accountOf, memberOf } from './limits/share-tree';
export { FairShareQuota } from './limits/fair-share-quota';
export type { Claim } from './limits/fair-share-quota';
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
  hostSchema,
  listenHostOf,
  jsonOf,
  listOf,
  NODE_CONFIG_SHAPE,
  portSchema,
} from './node-config';
export type { BulkMode, MetadataPeer, NodeConfig, Service } from './node-config';
export {
  ACCESS_KEY_LENGTH_MIN,
  requireStrongCredentials,
  SECRET_KEY_LENGTH_MIN,
} from './strong-credentials';
export { Tally } from './tally';
export { throwDeferred, throwUncaught } from './process/rethrow';
export { descriptorBudget } from './process/descriptor-budget';
export type { Machine, Process } from './process/process';
export { CRASHES_MAX, CrashLoopDetector } from './process/crash-loop-detector';
export { findFreePorts } from './adapters/free-ports';
export { systemFiles } from './adapters/system-files';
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
export { fileStamp } from './files/file-stamp';
export { decodeStateRecord, encodeStateRecord, readStateRecord } from './files/state-record';
export { writeDurably } from './files/durable-file';
export { WatchLog } from './watch-log';
export { withPatience, withTimeout } from './with-timeout';
export { formatUuid } from './uuid';
export { makeSetAside, SET_ASIDE } from './files/set-aside';
export { startService } from './process/start-service';
export type { OnClose } from './process/start-service';
export { dropHttpConnection } from './http/drop-http-connection';
export { trustedAuthorities } from './adapters/trusted-authorities';
export { listenOn, portOf, systemNetwork } from './adapters/system-network';
export { ALL_ADDRESSES, isPortFree } from './network';
export type { InPlaceReader, Listen, Network, NetworkContext } from './network';
export type { HostPort } from './address';
export { NO_SIBLINGS } from './process/siblings';
export type { Siblings, Topic } from './process/siblings';
export { Demand } from './limits/demand';
export { PreAuthConnections, preAuthLimit } from './limits/pre-auth-connections';
export { PreAuthQueue } from './limits/pre-auth-queue';
export { schedulerOf } from './limits/thread-scheduler';
export type { BackgroundTask, ThreadScheduler } from './limits/thread-scheduler';
export { ThreadLoad } from './limits/thread-load';
export { Throttle } from './limits/throttle';
export { addTo, countEach, getOrAdd, groupBy, inBatches, lowerBound, sumOf } from './collections';
export { firstBytes } from './byte-source';
export { childrenNamed, elementsAt, readXml, textAt } from './xml-reader';
export type { XmlElement } from './xml-reader';
