import { isDictionary } from '@azimuth/common';

import {
  hasOnly,
  isCount,
  isName,
  isStoredAcl,
  isStringRecord,
  isTagRecord,
  isText,
} from '../field-checks';
import { ENCRYPTION_MODES } from './encryption-records';
import type { VersionEncryption } from './encryption-records';
import { isVersionId } from './import-records';
import type { ImportedOrigin } from './import-records';
import type { VersionTiering } from './lifecycle-records';
import { HOLD_REGIONS_MAX, PERIOD_DAYS_MAX, PERIOD_UNITS, RETENTION_MODES } from './lock-records';
import type { VersionLock } from './lock-records';

/**
 * The attributes of an object version that come from its write request, rather than from its bytes.
 *
 * Other types embed this one, so declare and validate a new attribute only in this file. It must be
 * optional, because older versions lack it. A Raft leader refuses attributes unknown to it.
 */
export interface VersionAttributes extends VersionLock, VersionTiering {
  readonly storageClass: string;
  readonly owner: string;
  /** Stored system headers by lower-case name: content-type, cache-control, … */
  readonly headers: Readonly<Record<string, string>>;
  /** User metadata by lower-case name, without the `x-amz-meta-` prefix. */
  readonly userMetadata: Readonly<Record<string, string>>;
  /** Object tags, in the order in which the client sent them. */
  readonly tags: Readonly<Record<string, string>>;
  /** The ACL as JSON. Null means that only the owner has a grant: full control. */
  readonly acl: string | null;
  /** How the body is encrypted; absent when it is stored in plaintext. */
  readonly encryption?: VersionEncryption;
  /** Set when the version is a copy of a version in another region. */
  readonly replica?: ReplicaOrigin;
  /** The replication state by destination bucket name. Absent when no rule matched the version. */
  readonly replication?: Readonly<Record<string, ReplicationState>>;
  /** When and where the tags, ACL or lock last changed (V-23). The latest tags or ACL win. */
  readonly changed?: AttributeChange;
  /** True for a delete marker that lifecycle made. No other region gets it. */
  readonly isByLifecycle?: true;
  /** The version's id and times in the store it is imported from. Only set before the commit. */
  readonly imported?: ImportedOrigin;
  /** The ETag that another store gave to the bytes. The version shows it instead of ours. */
  readonly foreignEtag?: string;
}

/**
 * How far in the future a replica's timestamp may be. It is limited because a future-dated replica
 * stays the current version, hiding newer writes, until that time.
 */
export const REPLICA_AHEAD_MS_MAX = 24 * 3_600_000;

/** Identifies a replica's source version, and carries the source's replication progress. */
export interface ReplicaOrigin {
  /** Name of the region where the version was written. */
  readonly region: string;
  readonly versionId: string;
  /** Orders the version within its key. Version ids other than `null` also encode this. */
  readonly sequence: number;
  readonly lastModifiedMs: number;
  /** When this region stored the replica. Set by the metadata state machine, not the sender. */
  readonly receivedMs?: number;
  /** All changes that the source acknowledged before this time have arrived. Stored per bucket. */
  readonly completeMs?: number;
  /**
   * When the source region last found replicas missing here. This voids every `completeMs` (the
   * time up to which all is replicated) that it sent before. Stored per bucket, not per version.
   */
  readonly revokedMs?: number;
  /**
   * An operator's override: accept a replicated version dated in the future, up to this time. Only
   * the receiving gateway sets it. It is not stored with the version.
   */
  readonly horizonMs?: number;
  /**
   * Allows a numeric version id. It is a flag so that Raft entries from release 1.0, which rejected
   * such ids, replay with the same result. Set by the destination region's gateway, and not stored.
   */
  readonly hasNumericId?: true;
  /** True when replication restores a version that the destination had deleted. Not stored. */
  readonly isRepair?: true;
}

/** The state of the copy of a version in one destination bucket. */
export interface ReplicationState {
  /** Id of the replication rule that applied when the version was written. */
  readonly rule: string;
  readonly status: 'PENDING' | 'COMPLETED' | 'FAILED';
  /** The `failureReason` of S3's replication events, such as `DstBucketNotFound`. */
  readonly reason?: string;
  /** True for a PENDING copy that has missed the threshold of Replication Time Control. */
  readonly isOverdue?: true;
  /** True while the version is being replicated again for `verify --repair`. */
  readonly isRepair?: true;
  /**
   * The version ids that a third-party destination assigned each time this version was sent: the
   * last {@link COPY_IDS_MAX}, oldest first. Updates append. Absent for delete markers.
   */
  readonly copyIds?: readonly string[];
}

export const COPY_IDS_MAX = 8;

export interface AttributeChange {
  readonly timeMs: number;
  /** The region that made the change. Breaks ties between changes with the same time. */
  readonly region: string;
}

/** A validator for each attribute. They run before a command enters the Raft log. */
export const ATTRIBUTE_CHECKS: {
  readonly [Name in keyof VersionAttributes]-?: (value: unknown) => boolean;
} = {
  storageClass: isName,
  owner: isText,
  headers: isStringRecord,
  userMetadata: isStringRecord,
  tags: isTagRecord,
  acl: isStoredAcl,
  encryption: (value) => value === undefined || isEncryption(value),
  replica: (value) => value === undefined || isReplicaOrigin(value),
  replication: (value) => value === undefined || isReplication(value),
  changed: (value) => value === undefined || isAttributeChange(value),
  retention: (value) => value === undefined || isRetention(value),
  legalHold: (value) => value === undefined || isLegalHold(value),
  imported: (value) => value === undefined || isImportedOrigin(value),
  foreignEtag: (value) => value === undefined || (isText(value) && /^[\w-]{1,128}$/.test(value)),
  // Only the state machine sets the following attributes.
  transitionedMs: (value) => value === undefined || isTime(value),
  accessTier: (value) => value === undefined || isName(value),
  accessedMs: (value) => value === undefined || isTime(value),
  restore: (value) => value === undefined,
  isByLifecycle: (value) => value === undefined,
};

/** The latest accepted time: the end of the year 9999, plus a day for time zone offsets. */
export const TIME_MS_MAX = Date.UTC(10_000, 0, 2);

function isTime(value: unknown): boolean {
  return isCount(value) && value <= TIME_MS_MAX;
}

function isReplicaOrigin(value: unknown): boolean {
  const times = ['lastModifiedMs', 'receivedMs', 'completeMs', 'revokedMs', 'horizonMs'];
  const flags = ['isRepair', 'hasNumericId'];
  if (!hasOnly(value, ['region', 'versionId', 'sequence', ...flags, ...times])) return false;
  const { region, versionId, sequence, lastModifiedMs, hasNumericId = true } = value;
  const { receivedMs = 0, completeMs = 0, revokedMs = 0, horizonMs = 0, isRepair = true } = value;
  return (
    isName(region) &&
    isName(versionId) &&
    isCount(sequence) &&
    [isRepair, hasNumericId].every((flag) => flag === true) &&
    [lastModifiedMs, receivedMs, completeMs, revokedMs, horizonMs].every(isTime)
  );
}

function isImportedOrigin(value: unknown): boolean {
  if (!hasOnly(value, ['versionId', 'lastModifiedMs', 'sequence', 'replaces', 'existsSinceMs']))
    return false;
  const { versionId, lastModifiedMs, sequence, replaces = 0, existsSinceMs = 0 } = value;
  return (
    isVersionId(versionId) &&
    [lastModifiedMs, existsSinceMs].every(isTime) &&
    [sequence, replaces].every(isCount)
  );
}

/** Most replication destinations of a version: the limit on replication rules. */
const DESTINATIONS_MAX = 1_000;

function isReplication(value: unknown): boolean {
  if (!isDictionary(value)) return false;
  const states = Object.entries(value);
  return (
    states.length <= DESTINATIONS_MAX &&
    states.every(([destination, state]) => isName(destination) && isReplicationState(state))
  );
}

function isReplicationState(value: unknown): boolean {
  if (!hasOnly(value, ['rule', 'status', 'reason', 'isOverdue', 'isRepair', 'copyIds']))
    return false;
  const { rule, status, reason, isOverdue = true, isRepair = true, copyIds = [] } = value;
  return (
    isText(rule) &&
    ['PENDING', 'COMPLETED', 'FAILED'].includes(status as string) &&
    (reason === undefined || isName(reason)) &&
    isOverdue === true &&
    isRepair === true &&
    Array.isArray(copyIds) &&
    copyIds.length <= COPY_IDS_MAX &&
    copyIds.every(isName)
  );
}

function isEncryption(value: unknown): boolean {
  if (hasOnly(value, ['mode', 'wrappedKey', 'sourceBucketId']) && value['mode'] === 'SSE-C') {
    return isText(value['wrappedKey']) && isText(value['sourceBucketId'] ?? '');
  }
  if (!hasOnly(value, ['mode', 'wrappedKey', 'bucketKey', 'keyArn', 'context'])) return false;
  const { mode, wrappedKey, bucketKey = 0, keyArn = '', context = {} } = value;
  return (
    ENCRYPTION_MODES.some((each) => each === mode) &&
    isText(wrappedKey) &&
    Number.isSafeInteger(bucketKey) &&
    isText(keyArn) &&
    isStringRecord(context)
  );
}

function isRetention(value: unknown): boolean {
  return (
    hasOnly(value, ['mode', 'untilMs', 'eventHold']) &&
    (!('eventHold' in value) || isEventHold(value['eventHold'])) &&
    RETENTION_MODES.some((mode) => mode === value['mode']) &&
    isTime(value['untilMs'])
  );
}

function isEventHold(value: unknown): boolean {
  if (!hasOnly(value, ['isOn', 'unit', 'count', 'changedMs'])) return false;
  const { isOn, unit, count, changedMs } = value;
  const countMax = unit === 'Years' ? PERIOD_DAYS_MAX / 365 : PERIOD_DAYS_MAX;
  const isPeriod =
    PERIOD_UNITS.some((each) => each === unit) && isCount(count) && count > 0 && count <= countMax;
  return typeof isOn === 'boolean' && isPeriod && isTime(changedMs);
}

function isLegalHold(value: unknown): boolean {
  if (!isDictionary(value)) return false;
  const counters = Object.entries(value);
  return (
    counters.length <= HOLD_REGIONS_MAX &&
    counters.every(([region, count]) => isName(region) && isTime(count))
  );
}

/** True for the record of a change of tags or ACL. */
export function isAttributeChange(value: unknown): value is AttributeChange {
  return hasOnly(value, ['timeMs', 'region']) && isTime(value['timeMs']) && isName(value['region']);
}

/** The attributes of a version for which nobody chose any, such as a delete marker. */
export function plainAttributes(owner: string): VersionAttributes {
  return { storageClass: 'STANDARD', owner, headers: {}, userMetadata: {}, tags: {}, acl: null };
}
