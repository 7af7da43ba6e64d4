export { startAdminServer } from './admin-server';
export type { AdminEndpoints } from './admin-server';
export { assert, AssertionError, isBug, required, unreachable } from './assert';
export { backoffMs } from './backoff';
export type { BackoffOptions } from './backoff';
export type { ByteSink, ByteSource } from './byte-source';
export { systemClock } from './clock';
export type { Clock } from './clock';
export { environmentName, parseConfig, readSettings } from './config';
export type { ConfigSources } from './config';
export { counted } from './counted';
export { dictionaryOf, isDictionary, lookUp } from './dictionary';
export type { Dictionary } from './dictionary';
export { FairJobs } from './fair-jobs';
export { FairSemaphore } from './fair-semaphore';
export { NO_FAULTS, openFaults, steppedClock } from './faults';
export type { Faults, FaultSource } from './faults';
export { createLogger, silentLogger } from './logger';
export type { LogFields, Logger, LogLevel } from './logger';
export { mapLimited } from './map-limited';
export { offAbort, onAbort } from './on-abort';
export { Pace, PaceCore } from './pace';
export type { PaceCost, PaceLimits } from './pace';
export { isOutOfSpace } from './out-of-space';
export { collectProcessMetrics } from './process-metrics';
export { seededRandom, systemRandom } from './random';
export type { Random } from './random';
export { requireFormat } from './require-format';
export { ReserveFile } from './reserve-file';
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
export { Semaphore } from './semaphore';
export { SharedPlaces } from './shared-places';
export { SharedRoom } from './shared-room';
export type { Claim } from './shared-room';
export {
  hasCode,
  isLimitExceeded,
  isStoreErrorCode,
  limitReached,
  STORE_ERROR_CODES,
  StoreError,
} from './store-error';
export type { ErrorDetail, StoreErrorCode } from './store-error';
export {
  listenHostOf,
  jsonOf,
  listOf,
  secretSchema,
  NODE_CONFIG_SHAPE,
  portSchema,
} from './node-config';
export type { BulkMode, MetadataPeer, Service } from './node-config';
export {
  ACCESS_KEY_LENGTH_MIN,
  requireStrongCredentials,
  SECRET_KEY_LENGTH_MIN,
} from './strong-credentials';
export { syncLevel } from './sync-level';
export { Tally } from './tally';
export { claimUncaught, containUncaught, throwUncaught } from './uncaught';
export { UnsettledStarts } from './unsettled-starts';
export { findFreePorts, isPortFree } from './free-ports';
export { syncDirectory, writeDurably } from './durable-file';
export { withTimeout } from './with-timeout';
export { formatUuid } from './uuid';
export { makeSetAside, SET_ASIDE } from './set-aside';
