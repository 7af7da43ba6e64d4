import {
  isNumericVersionId,
  isVersionId,
  REPLICA_AHEAD_MS_MAX,
  SEQUENCES_PER_MS,
  SEQUENCES_PER_PLACE,
} from '@azimuth/records';
import type { ReplicaOrigin, VersionHead } from '@azimuth/records';

import type { CommandContext } from '../../command-context';
import type { StoredVersion } from '../record-codec';
import { decodeVersionId, NULL_VERSION_ID } from './version-id';
import type { VersionIdParts } from './version-id';

/**
 * The order of the versions of a key, when some of them come from another region.
 *
 * The id of a version has a time in ms, its log index, and 8 bits of the bucket's id, which mostly
 * differ between regions. Time and bits are the place of the version. It has a few sequences.
 *
 * O1 Every region computes the same place from an id. So a version is found by its id alone, and a
 *    replica that arrives late or twice still gets its own place.
 * O2 A version gets a greater time than the newest version of its key, and than every version of
 *    its bucket that was deleted by its id. So the newest version that one region wrote stays the
 *    current one, also with a slow clock, and in a region that still has the deleted versions. A
 *    tenant chooses the times of replicas, so no time passes from one bucket to another.
 * O3 Two regions whose bits are equal can write versions with the same place. The first version
 *    that arrives gets the sequence in the middle. The others go above it when their id is newer,
 *    else below it. So all regions end with the same order. Three regions always have enough
 *    sequences.
 * O4 The id of an imported version tells nothing. Its place is that of its sequence, as for `null`.
 */

/** From the middle of a place to its ends, which no version has. */
export const HALF_PLACE = SEQUENCES_PER_PLACE / 2;
/** September 2001. No replica is older, and no place comes near 0, which means no version. */
const SEQUENCE_MIN = 1e12 * SEQUENCES_PER_MS;
const BUCKET_VALUES = SEQUENCES_PER_MS / SEQUENCES_PER_PLACE;

/** What all regions know of a version. */
type VersionIdentity = Pick<ReplicaOrigin, 'versionId' | 'sequence' | 'lastModifiedMs'>;

/** Returns the sequence in the middle of the place of a version whose id has these parts. */
export function sequenceOf({ timeMs, sequence }: VersionIdParts): number {
  const first = timeMs * SEQUENCES_PER_MS;
  return first + (sequence % BUCKET_VALUES) * SEQUENCES_PER_PLACE + HALF_PLACE;
}

/** Returns the sequence of a version in every region, unless another version has it there. */
export function placeOf({ versionId, sequence, lastModifiedMs }: VersionIdentity): number {
  const parts = decodeVersionId(versionId);
  if (parts !== null) return sequenceOf(parts);
  // The id `null` has no time. The version of a sender without sequences goes by its own.
  if (sequence >= SEQUENCE_MIN) return sequence;
  return sequenceOf({ timeMs: lastModifiedMs, sequence: 0 });
}

/** Returns the time in ms by which a version is ordered. */
export function orderTimeOf(head: VersionHead): number {
  return timeOfSequence(head.isImported === true ? head.sequence : placeOf(head));
}

export function timeOfSequence(sequence: number): number {
  return Math.floor(sequence / SEQUENCES_PER_MS);
}

/** Returns when a version came into its bucket. A tenant chooses the other times of a replica. */
export function createdMsOf(
  head: Pick<VersionHead, 'replica' | 'existsSinceMs' | 'lastModifiedMs'>,
): number {
  return head.replica?.receivedMs ?? head.existsSinceMs ?? head.lastModifiedMs;
}

/** Returns a sequence above that of every version whose order has this time or an earlier one. */
export function sequenceAfter(orderTimeMs: number): number {
  return (orderTimeMs + 1) * SEQUENCES_PER_MS;
}

/** Compares two versions with the same place. The ids of newer versions are smaller. */
export function isOlderId(versionId: string, other: string): boolean {
  return versionId === NULL_VERSION_ID || (other !== NULL_VERSION_ID && versionId > other);
}

/** Returns the place of a replica; null when it would need an impossible time. */
export function placeOfReplica(replica: ReplicaOrigin, nowMs: number): number | null {
  const { versionId, sequence, lastModifiedMs } = replica;
  if (isNumericVersionId(versionId) && replica.hasNumericId !== true) return null;
  if (isForeignId(versionId) && !(isVersionId(versionId) && sequence >= SEQUENCE_MIN)) return null;
  const place = placeOf(replica);
  const isAhead = lastModifiedMs > nowMs + REPLICA_AHEAD_MS_MAX;
  return isPossiblePlace(place, nowMs) && !isAhead ? place : null;
}

/** True when a version may have the place around this sequence. */
export function isPossiblePlace(middle: number, nowMs: number): boolean {
  // The whole place must be timed, because a replica may get any sequence in it (O3).
  const isTimed = middle - HALF_PLACE >= SEQUENCE_MIN;
  return isTimed && middle <= (nowMs + REPLICA_AHEAD_MS_MAX) * SEQUENCES_PER_MS;
}

/** True for an id that another kind of store has made. */
export function isForeignId(versionId: string): boolean {
  return versionId !== NULL_VERSION_ID && decodeVersionId(versionId) === null;
}

/**
 * Compares two versions with the same id. Only the id `null` can pass to another version, and of
 * two such versions only the one that was written last stays. Returns a positive number when
 * `a` was written last, and 0 for the same version.
 */
export function compareWritten(a: VersionHead, b: VersionIdentity & { etag: string }): number {
  if (a.versionId !== NULL_VERSION_ID) return 0;
  const difference = placeOf(a.replica ?? a) - placeOf(b);
  if (difference !== 0 || a.etag === b.etag) return difference;
  return a.etag > b.etag ? 1 : -1;
}

/** True for the id of a version that another region wrote after `sinceMs`, as far as the id tells. */
export function isFromElsewhere(versionId: string, bucketId: string, sinceMs: number): boolean {
  const parts = decodeVersionId(versionId);
  if (parts === null || parts.timeMs < sinceMs) return false;
  return parts.sequence % BUCKET_VALUES !== bitsOf(bucketId);
}

/** Returns the sequence of a version that is written now, and the parts of its id (O2). */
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

/** Returns the sequences that a version with this id can have, if it is not the current one. */
export function possibleSequences(versionId: string, current: StoredVersion): readonly number[] {
  if (versionId === NULL_VERSION_ID)
    return current.nullSequence === 0 ? [] : [current.nullSequence];
  const parts = decodeVersionId(versionId);
  if (parts === null) return [];
  const middle = sequenceOf(parts);
  const isNewer = middle - HALF_PLACE >= current.head.sequence;
  // Anybody can make up an id, with any time.
  if (isNewer || middle < SEQUENCE_MIN) return [];
  return [middle, ...OTHER_SEQUENCES.map((offset) => middle + offset)];
}

/** In the order in which a place is filled. */
const OTHER_SEQUENCES = [2, -2, 1, -1, 3, -3];

/**
 * Returns a sequence above the place of a version that is gone, so that a list can go on after it.
 * Infinity when the id does not tell the place.
 */
export function endOfPlace(versionId: string): number {
  const parts = decodeVersionId(versionId);
  if (parts === null) return Infinity;
  const end = sequenceOf(parts) + HALF_PLACE;
  return Number.isSafeInteger(end) ? end : Infinity;
}
