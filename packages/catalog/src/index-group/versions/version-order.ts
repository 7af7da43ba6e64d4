import {
  isNumericVersionId,
  isVersionId,
  REPLICA_AHEAD_MS_MAX,
  SEQUENCES_PER_MS,
  SEQUENCES_PER_POSITION,
} from '@azimuth/records';
import type { ReplicaOrigin, VersionHead } from '@azimuth/records';

import type { CommandContext } from '../../command-context';
import type { StoredVersion } from '../record-codec';
import { decodeVersionId, NULL_VERSION_ID } from './version-id';
import type { VersionIdParts } from './version-id';

/**
 * The order of a key's versions, including those replicated from other regions.
 *
 * Versions sort by a number, their sequence. A version id holds a time in ms, a log index, and 8
 * bits of the bucket id, which mostly differ between regions. The time and these bits give the
 * version's position: a small range of sequences.
 *
 * O1 Every region computes the same position from an id. So a version is found by its id alone, and
 *    a late or duplicate replica still gets its own position.
 * O2 A version gets a greater time than its key's newest version, and than every version in its
 *    bucket that was deleted by id. So a region's latest write stays current, even with a slow
 *    clock, and in a region that still has the deleted versions. This minimum is per bucket, as a
 *    tenant can forge the times of replicas and must not affect other buckets.
 * O3 Two regions with equal bits can write versions at the same position. The first to arrive gets
 *    the middle sequence. Others go above it if their id is newer, else below. So all regions
 *    converge on one order. A position has enough sequences for three regions.
 * O4 Imported ids and the id `null` encode nothing, so the stored sequence gives their position.
 */

/**
 * Each version id maps to a range of sequence numbers, by which versions are sorted. This is the
 * offset of the range's middle, which leaves room on both sides for versions that tie.
 */
export const HALF_POSITION = SEQUENCES_PER_POSITION / 2;
/** The lowest valid version sequence number: it encodes September 2001. 0 means no version. */
const SEQUENCE_MIN = 1e12 * SEQUENCES_PER_MS;
const BUCKET_VALUES = SEQUENCES_PER_MS / SEQUENCES_PER_POSITION;

/** The fields that identify a version across regions. */
type VersionIdentity = Pick<ReplicaOrigin, 'versionId' | 'sequence' | 'lastModifiedMs'>;

/** Derives from a version id the number that orders a key's versions, before any tie-break. */
export function sequenceOf({ timeMs, sequence }: VersionIdParts): number {
  const first = timeMs * SEQUENCES_PER_MS;
  return first + (sequence % BUCKET_VALUES) * SEQUENCES_PER_POSITION + HALF_POSITION;
}

/** Returns the sort key that orders an object's versions alike in all regions. It can tie. */
export function positionOf({ versionId, sequence, lastModifiedMs }: VersionIdentity): number {
  const parts = decodeVersionId(versionId);
  if (parts !== null) return sequenceOf(parts);
  // `versionId` holds no timestamp. Use the version's stored sort key if valid, or else its date.
  if (sequence >= SEQUENCE_MIN) return sequence;
  return sequenceOf({ timeMs: lastModifiedMs, sequence: 0 });
}

/** Returns the time in ms by which a version is ordered. */
export function orderTimeOf(head: VersionHead): number {
  return timeOfSequence(head.isImported === true ? head.sequence : positionOf(head));
}

export function timeOfSequence(sequence: number): number {
  return Math.floor(sequence / SEQUENCES_PER_MS);
}

/** Returns a version's creation time. A replica uses its arrival, which no sender can forge. */
export function createdMsOf(
  head: Pick<VersionHead, 'replica' | 'existsSinceMs' | 'lastModifiedMs'>,
): number {
  return head.replica?.receivedMs ?? head.existsSinceMs ?? head.lastModifiedMs;
}

/** Returns a sequence number (the sort key of versions) above all those up to this time. */
export function sequenceAfter(orderTimeMs: number): number {
  return (orderTimeMs + 1) * SEQUENCES_PER_MS;
}

/** True if `versionId` sorts as older than `other` when their times tie. Newer ids are smaller. */
export function isOlderId(versionId: string, other: string): boolean {
  return versionId === NULL_VERSION_ID || (other !== NULL_VERSION_ID && versionId > other);
}

/** Returns the sort key of a replicated version; null if its id or timestamp is invalid. */
export function positionOfReplica(replica: ReplicaOrigin, nowMs: number): number | null {
  const { versionId, sequence, lastModifiedMs } = replica;
  if (isNumericVersionId(versionId) && replica.hasNumericId !== true) return null;
  if (isForeignId(versionId) && !(isVersionId(versionId) && sequence >= SEQUENCE_MIN)) return null;
  const position = positionOf(replica);
  const isAhead = lastModifiedMs > nowMs + REPLICA_AHEAD_MS_MAX;
  return isValidPosition(position, nowMs) && !isAhead ? position : null;
}

/** True if `middle`, a version's sort key before tie-breaking, encodes a plausible timestamp. */
export function isValidPosition(middle: number, nowMs: number): boolean {
  // The version may be stored up to `HALF_POSITION` below `middle`, to break a tie with another
  // region's version (O3). That number must be valid too.
  const isTimed = middle - HALF_POSITION >= SEQUENCE_MIN;
  return isTimed && middle <= (nowMs + REPLICA_AHEAD_MS_MAX) * SEQUENCES_PER_MS;
}

/** True for a version id that another object store generated. */
export function isForeignId(versionId: string): boolean {
  return versionId !== NULL_VERSION_ID && decodeVersionId(versionId) === null;
}

/**
 * Orders two versions with the same id by write time: positive if `a` is later, 0 if they are the
 * same version. Only the id `null` is ever reused, and then the last write wins.
 */
export function compareWritten(a: VersionHead, b: VersionIdentity & { etag: string }): number {
  if (a.versionId !== NULL_VERSION_ID) return 0;
  const difference = positionOf(a.replica ?? a) - positionOf(b);
  if (difference !== 0 || a.etag === b.etag) return difference;
  return a.etag > b.etag ? 1 : -1;
}

/**
 * True if the id suggests that another bucket, such as a replication source, issued it at or after
 * `sinceMs`. Only a hint: ids hold just 8 bits of the bucket id, and can be forged.
 */
export function isFromElsewhere(versionId: string, bucketId: string, sinceMs: number): boolean {
  const parts = decodeVersionId(versionId);
  if (parts === null || parts.timeMs < sinceMs) return false;
  return parts.sequence % BUCKET_VALUES !== bitsOf(bucketId);
}

/**
 * Returns a new version's `sequence`, which orders an object's versions, and the fields of its id.
 * It sorts after `newest`, and after `deletedMs`, the latest timestamp of a deleted version (O2).
 */
export function nextOrder(
  bucketId: string,
  newest: VersionHead | undefined,
  deletedMs: number,
  { index, orderMs }: Pick<CommandContext, 'index' | 'orderMs'>,
): { readonly parts: VersionIdParts; readonly sequence: number } {
  const afterMs = Math.max(newest === undefined ? 0 : orderTimeOf(newest), deletedMs);
  const timeMs = Math.max(orderMs, afterMs + 1);
  const parts = { timeMs, sequence: index * BUCKET_VALUES + bitsOf(bucketId) };
  return { parts, sequence: sequenceOf(parts) };
}

function bitsOf(bucketId: string): number {
  return Number.parseInt(bucketId.slice(0, 8), 16) % BUCKET_VALUES;
}

/**
 * Returns the sort keys under which a noncurrent version with this id may be stored: the one
 * derived from the id, and the fallbacks used if a version from another region already had that.
 */
export function possibleSequences(versionId: string, current: StoredVersion): readonly number[] {
  if (versionId === NULL_VERSION_ID)
    return current.nullSequence === 0 ? [] : [current.nullSequence];
  const parts = decodeVersionId(versionId);
  if (parts === null) return [];
  const middle = sequenceOf(parts);
  const isNewer = middle - HALF_POSITION >= current.head.sequence;
  // A client may have made up the id, so its sort key (`middle`) may be too high or too low.
  if (isNewer || middle < SEQUENCE_MIN) return [];
  return [middle, ...OTHER_SEQUENCES.map((offset) => middle + offset)];
}

/** Offsets to add to a version's sort key if a version from another region already has it. */
const OTHER_SEQUENCES = [2, -2, 1, -1, 3, -3];

/**
 * Returns an upper bound on the `sequence` (sort key) of the version with this id, so that a
 * listing can resume there even if the version was deleted. Infinity if the id cannot be decoded.
 */
export function endOfPosition(versionId: string): number {
  const parts = decodeVersionId(versionId);
  if (parts === null) return Infinity;
  const end = sequenceOf(parts) + HALF_POSITION;
  return Number.isSafeInteger(end) ? end : Infinity;
}
