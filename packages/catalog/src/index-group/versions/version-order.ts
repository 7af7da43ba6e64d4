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

/** Offset of the middle of the range of sort numbers (`sequence`) reserved for one version id. */
export const HALF_POSITION = SEQUENCES_PER_POSITION / 2;
/** The lowest valid version sequence number. These encode a time: here, September 2001. */
const SEQUENCE_MIN = 1e12 * SEQUENCES_PER_MS;
const BUCKET_VALUES = SEQUENCES_PER_MS / SEQUENCES_PER_POSITION;

/** The fields that identify a version across regions. */
type VersionIdentity = Pick<ReplicaOrigin, 'versionId' | 'sequence' | 'lastModifiedMs'>;

/** Maps a version id to its default `sequence`, the number that orders a key's versions. */
export function sequenceOf({ timeMs, sequence }: VersionIdParts): number {
  const first = timeMs * SEQUENCES_PER_MS;
  return first + (sequence % BUCKET_VALUES) * SEQUENCES_PER_POSITION + HALF_POSITION;
}

/** Returns the number by which all regions sort a version among its key's, before breaking ties. */
export function positionOf({ versionId, sequence, lastModifiedMs }: VersionIdentity): number {
  const parts = decodeVersionId(versionId);
  if (parts !== null) return sequenceOf(parts);
  // The id encodes no time. Use the given `sequence` if valid, or else the modification time.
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

/** Returns when a version arrived in this bucket, ignoring times that its sender could forge. */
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

/** Returns the sort position of a version from another region; null for an invalid id or time. */
export function positionOfReplica(replica: ReplicaOrigin, nowMs: number): number | null {
  const { versionId, sequence, lastModifiedMs } = replica;
  if (isNumericVersionId(versionId) && replica.hasNumericId !== true) return null;
  if (isForeignId(versionId) && !(isVersionId(versionId) && sequence >= SEQUENCE_MIN)) return null;
  const position = positionOf(replica);
  const isAhead = lastModifiedMs > nowMs + REPLICA_AHEAD_MS_MAX;
  return isValidPosition(position, nowMs) && !isAhead ? position : null;
}

/** True if the time encoded in sequence number `middle` is neither too old nor too far ahead. */
export function isValidPosition(middle: number, nowMs: number): boolean {
  // A tie between regions can shift a sequence by `HALF_POSITION` (O3), so check the lowest.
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

/** True if the id encodes a time from `sinceMs` on and another bucket, as a replica's id does. */
export function isFromElsewhere(versionId: string, bucketId: string, sinceMs: number): boolean {
  const parts = decodeVersionId(versionId);
  if (parts === null || parts.timeMs < sinceMs) return false;
  return parts.sequence % BUCKET_VALUES !== bitsOf(bucketId);
}

/** Returns a new version's sort key among its key's versions, and the fields of its id (O2). */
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
 * Returns the sort keys that a noncurrent version with this id may have. There are several, because
 * a version takes a neighboring one if it collides with a version from another region.
 */
export function possibleSequences(versionId: string, current: StoredVersion): readonly number[] {
  if (versionId === NULL_VERSION_ID)
    return current.nullSequence === 0 ? [] : [current.nullSequence];
  const parts = decodeVersionId(versionId);
  if (parts === null) return [];
  const middle = sequenceOf(parts);
  const isNewer = middle - HALF_POSITION >= current.head.sequence;
  // A client can send a made-up version id, so its encoded time may be out of range.
  if (isNewer || middle < SEQUENCE_MIN) return [];
  return [middle, ...OTHER_SEQUENCES.map((offset) => middle + offset)];
}

/** Offsets to try, in order, if a version's sequence number collides with another region's. */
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
