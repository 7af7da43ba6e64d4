/** Compares a key's versions in the store being imported with those in this cluster. Pure. */
import { isVersionId, SEQUENCES_PER_MS, SEQUENCES_PER_POSITION } from '@azimuth/records';
import type { ImportedOrigin, VersionHead } from '@azimuth/records';
import { wholeSeconds } from '@azimuth/s3-protocol';

import { VERSIONS_PER_KEY_MAX } from '../source/source-listing';
import type { SourceEntry } from '../source/source-listing';

/** Earliest time (2004) used to order imported versions. Sort keys before 2001 are invalid. */
const POSITION_MS_MIN = 1.1e12;
const LATE = 'the source got it after a client had changed the key here';
const POSITIONS_PER_MS = SEQUENCES_PER_MS / SEQUENCES_PER_POSITION;

export interface KeySides {
  /** The key's versions at the source, newest first. */
  readonly there: readonly SourceEntry[];
  readonly here: readonly VersionHead[];
  readonly sealedMs?: number | undefined;
  readonly nowMs: number;
  /** True to replace our `null` version even if the import source now has an older one. */
  readonly mayGoBack?: boolean;
}

export interface Addition {
  readonly entry: SourceEntry;
  readonly origin: ImportedOrigin;
}

/** A version of the source, and our copy of it. */
export interface Pair {
  readonly entry: SourceEntry;
  readonly head: VersionHead;
}

export interface KeyPlan {
  /** Versions to copy. Newest first, so that readers never see an old one as current meanwhile. */
  readonly additions: readonly Addition[];
  readonly pairs: readonly Pair[];
  /** The ids of source versions that should be copied but cannot be. `problems` says why. */
  readonly rejectedIds: readonly string[];
  /** Imported versions to delete because the source no longer lists them, oldest first. */
  readonly removals: readonly VersionHead[];
  /** True if source deletions are not applied, because a client changed the key in this cluster. */
  readonly keepsDeleted: boolean;
  readonly problems: readonly string[];
}

type Findings = Record<'problems' | 'rejectedIds', string[]>;

/** A source version and its position in the key's version order. `head` is our copy, if any. */
interface VersionSlot {
  readonly entry: SourceEntry;
  readonly head?: VersionHead;
  readonly replaces?: number;
  position: number;
}

/**
 * Plans which versions of a key an import copies, compares and removes.
 * K1 After a client writes or deletes the key here, source deletions and later source versions are
 *    not mirrored. Each skipped version is reported as a problem.
 * K2 Imported versions keep the order of the source's listing, whatever their timestamps say.
 */
export function planKey(sides: KeySides): KeyPlan {
  const { there, here, sealedMs = Infinity } = sides;
  const own = here.filter(({ isImported }) => isImported !== true);
  const ownedMs = Math.min(sealedMs, own.at(-1)?.lastModifiedMs ?? Infinity);
  const findings: Findings = { problems: [], rejectedIds: [] };
  const { problems } = findings;
  const slots = slotsOf(sides, ownedMs, new Set(own.flatMap(echoesOf)), findings);
  if (there.length > VERSIONS_PER_KEY_MAX)
    problems.push(`it has more than ${VERSIONS_PER_KEY_MAX} versions; older ones are left out`);
  const listed = new Set(there.map(({ versionId }) => versionId));
  const gone = here.filter((head) => head.isImported === true && !listed.has(head.versionId));
  const removals = ownedMs < Infinity ? [] : gone.reverse();
  const pairs = slots.flatMap(({ entry, head }) => (head === undefined ? [] : { entry, head }));
  if (pairs.some(({ head }, at) => head.sequence >= (pairs[at - 1]?.head.sequence ?? Infinity)))
    problems.push('the source has changed the order of its versions');
  const additions = pairs.length === slots.length ? [] : assignPositions(slots, sides, findings);
  return { additions, pairs, removals, keepsDeleted: gone.length > removals.length, ...findings };
}

/**
 * Selects a key's source versions to import, omitting those newer than a client's write (K1).
 * @param ownedMs when a client first changed the key in this cluster; Infinity if never
 * @param echoes ids and ETags that identify our own versions if replicated to the source
 */
function slotsOf(
  sides: KeySides,
  ownedMs: number,
  echoes: ReadonlySet<string>,
  findings: Findings,
) {
  const byId = new Map(sides.here.map((head) => [head.versionId, head]));
  const slots: VersionSlot[] = [];
  const isSealed = sides.sealedMs !== undefined;
  let isBelowEcho = false;
  for (const entry of sides.there) {
    const head = byId.get(entry.versionId);
    const isOwn = head !== undefined && head.isImported !== true;
    if (head !== undefined && !isOwn && isSameVersion(entry, head)) {
      slots.push({ entry, head, position: positionOf(head) });
    } else if (entry.lastModifiedMs >= ownedMs) {
      const isEcho = isEchoIn(echoes, entry);
      // The source got this version after a client changed the key here. Report that conflict,
      // unless it is an echo: a version that we replicated to the source. We cannot recognize an
      // echo whose original was deleted here. So if a client may have deleted one (`isSealed`),
      // also excuse every version older than a recognized echo (`isBelowEcho`).
      if (!isEcho && !(isSealed && isBelowEcho)) findings.problems.push(about(entry, LATE));
      isBelowEcho ||= isEcho;
    } else if (!isOwn) {
      slots.push(...newSlot(entry, head, sides, findings));
    }
  }
  return slots;
}

function isEchoIn(echoes: ReadonlySet<string>, { versionId, etag }: SourceEntry): boolean {
  return echoes.has(versionId) || echoes.has(etag);
}

/**
 * Returns the import plan's item for a source version that this cluster lacks. Returns none if a
 * client has changed the key here, or if the version cannot be imported (noted in `findings`).
 */
function newSlot(
  entry: SourceEntry,
  head: VersionHead | undefined,
  sides: KeySides,
  findings: Findings,
) {
  const isSealed = sides.sealedMs !== undefined;
  const reason = isSealed && entry.versionId === 'null' ? null : whyNotAdded(entry, head, sides);
  const slot: VersionSlot = { entry, position: 0, ...(head && { replaces: head.sequence }) };
  if (reason !== null) reject(entry, reason, findings);
  return reason === null && !isSealed ? [slot] : [];
}

function reject(entry: SourceEntry, reason: string, { problems, rejectedIds }: Findings): void {
  problems.push(about(entry, reason));
  rejectedIds.push(entry.versionId);
}

/** Compares id, ETag and size. Overwrites reuse the id `null`, so for it Last-Modified too. */
export function isSameVersion(entry: SourceEntry, head: VersionHead): boolean {
  const hasSameTime = wholeSeconds(entry.lastModifiedMs) === wholeSeconds(head.lastModifiedMs);
  return (
    hasSameContent(entry, head) &&
    (entry.versionId !== 'null' || entry.isDeleteMarker || hasSameTime)
  );
}

/** Compares id, ETag and size, but not the time: in rclone, HEAD and the listing disagree on it. */
export function hasSameContent(entry: SourceEntry, head: VersionHead): boolean {
  const fields = ['versionId', 'isDeleteMarker', 'etag', 'sizeBytes'] as const;
  return fields.every((field) => entry[field] === head[field]);
}

export function isOlderVersion(entry: SourceEntry, head: VersionHead): boolean {
  return entry.lastModifiedMs < wholeSeconds(head.lastModifiedMs);
}

export function about({ versionId }: { readonly versionId: string }, problem: string): string {
  return `version ${versionId}: ${problem}`;
}

/**
 * We may have replicated a version to the store that we import from. Returns the version ids and
 * ETag by which to recognize that copy.
 */
function echoesOf({ versionId, etag, replication = {} }: VersionHead): string[] {
  const copyIds = Object.values(replication).flatMap(({ copyIds = [] }) => copyIds);
  return [...(versionId === 'null' ? [] : [versionId]), etag, ...copyIds];
}

function whyNotAdded(entry: SourceEntry, head: VersionHead | undefined, sides: KeySides) {
  if (!isVersionId(entry.versionId)) return 'its id is too short, too long, or has odd characters';
  if (!entry.isDeleteMarker && !/^[\w-]{1,128}$/.test(entry.etag)) return 'its ETag is malformed';
  if (entry.marks?.hasCustomerKey === true) return 'only its owner has the key (SSE-C)';
  if (head === undefined) return null;
  if (entry.versionId !== 'null') return 'the source now shows another size or ETag for it';
  const isStepBack = isOlderVersion(entry, head) && sides.mayGoBack !== true;
  return isStepBack ? 'the source has gone back to an older object; we keep the newer one' : null;
}

/** Gives each version to import a sort key: its timestamp, adjusted to keep the original order. */
function assignPositions(
  slots: readonly VersionSlot[],
  { here, nowMs }: KeySides,
  findings: Findings,
) {
  const taken = new Set(here.map(positionOf));
  const top = here.find(({ isImported }) => isImported === true);
  const bottom = here.findLast(({ isImported }) => isImported !== true);
  const floors = new Map<VersionSlot, number>();
  let [below, floor] = [0, 0];
  for (const slot of slots.toReversed()) {
    if (slot.head === undefined) {
      // The source's current version must sort above all imported ones, even those deleted there.
      if (slot === slots[0] && top !== undefined) below = Math.max(below, positionOf(top));
      const timeMs = Math.max(POSITION_MS_MIN, Math.min(slot.entry.lastModifiedMs, nowMs));
      slot.position = Math.max(Math.floor(timeMs) * POSITIONS_PER_MS, below + 1);
      while (taken.has(slot.position)) slot.position += 1;
      floors.set(slot, floor);
    } else floor = slot.position;
    below = slot.position;
  }
  const additions: Addition[] = [];
  let above = bottom === undefined ? Infinity : positionOf(bottom);
  for (const slot of slots) {
    const { entry, head, replaces } = slot;
    let position = head === undefined ? Math.min(slot.position, above - 1) : slot.position;
    while (head === undefined && taken.has(position)) position -= 1;
    above = position;
    if (head !== undefined) continue;
    const { versionId, lastModifiedMs } = entry;
    const sequence = (position + 1 / 2) * SEQUENCES_PER_POSITION;
    const origin = { versionId, lastModifiedMs, sequence, ...(replaces && { replaces }) };
    if (position > (floors.get(slot) ?? 0)) additions.push({ entry, origin });
    else reject(entry, 'no position is left between its neighbours', findings);
  }
  return additions;
}

function positionOf({ sequence }: VersionHead): number {
  return Math.floor(sequence / SEQUENCES_PER_POSITION);
}
