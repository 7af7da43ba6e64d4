import { isDeepStrictEqual } from 'node:util';

import { lookUp, required } from '@azimuth/common';
import {
  BUCKET_OWNER,
  compareKeys,
  decodeReplicaHeader,
  encodeReplicaHeader,
  TIERING_ATTRIBUTES,
} from '@azimuth/records';
import type {
  ReplicaAttributes,
  ReplicaOrigin,
  ReplicationState,
  VersionHead,
} from '@azimuth/records';
import { coversRetention } from '@azimuth/s3-protocol';
import type { ListedVersion, ReplicationRule } from '@azimuth/s3-protocol';

import type { PlainStore, RemoteVersion } from './remote-versions';

type Status = ReplicationState['status'] | undefined;

/**
 * The result of comparing a version between this region and its replication destination:
 *
 * - `equal`: both have it, with the same bytes, attributes and place in the version order.
 * - `pending` or `failed`: its replication has that status.
 * - `missing` or `different`: it should have an equal copy, but the copy is absent or differs.
 * - `unverified`: a third-party destination has too many versions of the key to find the copy.
 * - `not-requested`: no replication rule applied to it, for example because it predates the rules.
 * - `outdated`: like `not-requested`, but it is current here and the destination serves another.
 * - `hidden-here`: like `outdated`, for a delete marker.
 * - `not-kept`: an unversioned third-party destination has overwritten it with a newer copy.
 * - `tags-unknown`: a third-party destination denies the request for the copy's tags.
 * - `deleted-here` or `deleted-there`: it was deleted by version id on that side only, because such
 *   deletions are not replicated.
 * - `written-there`: it was written in the other region, and is not here.
 */
export type Verdict =
  | 'equal'
  | 'pending'
  | 'failed'
  | 'missing'
  | 'different'
  | 'unverified'
  | 'not-requested'
  | 'outdated'
  | 'hidden-here'
  | 'not-kept'
  | 'tags-unknown'
  | 'deleted-here'
  | 'deleted-there'
  | 'written-there';

export interface VersionVerdict {
  readonly verdict: Verdict;
  readonly key: string;
  readonly versionId: string;
  /** What differs: `size`, `etag`, `order`, `lock`, `origin`, or attribute names. */
  readonly differences: readonly string[];
}

/** The local region and the destination bucket whose versions are compared. */
export interface ComparedSides {
  readonly region: string;
  /** Name of the destination bucket, by which replication states are keyed. */
  readonly destination: string;
  readonly rules: readonly ReplicationRule[];
}

/**
 * Most versions of one key buffered while they await their match in the other region's listing.
 * Both listings have the same order, so a version that waits longer is taken to have no match.
 */
const UNPAIRED_MAX = 10_000;
/** Most version ids per key held in memory when comparing with a third-party S3 store. */
const COPY_IDS_MAX = 200_000;

/**
 * Compares a bucket's versions with those in another region, in bounded memory. Both lists must
 * ascend by key, with the newest version of a key first.
 */
export async function* compareVersions(
  here: AsyncIterable<VersionHead>,
  there: AsyncIterable<RemoteVersion>,
  sides: ComparedSides,
): AsyncGenerator<VersionVerdict> {
  const ours = new Lookahead(here);
  const theirs = new Lookahead(there);
  for (;;) {
    const our = await ours.peek();
    const their = await theirs.peek();
    const first = our === null || (their !== null && compareKeys(their.key, our.key) < 0);
    const key = (first ? their : our)?.key;
    if (key === undefined) return;
    yield* compareKey(key, ours, theirs, sides);
  }
}

/**
 * Compares a bucket's versions with their replicas in a third-party S3 store, which assigns its own
 * version ids. A version counts as copied if the store lists an id that it returned when the
 * version was replicated. A key's newest version must also be current there.
 */
export async function* compareContents(
  here: AsyncIterable<VersionHead>,
  there: AsyncIterable<ListedVersion>,
  sides: ComparedSides,
  store: PlainStore,
): AsyncGenerator<VersionVerdict> {
  const theirs = new Lookahead(there);
  const ours = new Lookahead(here);
  const statusHere = (head: VersionHead): Status =>
    head.replica === undefined ? statusOf(head, sides) : undefined;
  const idsOf = ({ replication }: VersionHead): readonly string[] =>
    lookUp(replication, sides.destination)?.copyIds ?? [];
  const isCopied = (head: VersionHead): boolean =>
    !head.isDeleteMarker && statusHere(head) !== undefined && !isUnversioned(idsOf(head));
  let contents: KeyContents | null = null;
  for (let our = await ours.peek(); our !== null; our = await ours.peek()) {
    const { key, versionId } = our;
    await ours.takeOf(key);
    const below = await ours.peek();
    const isOverCopy = below?.key === key && isCopied(below);
    const isNewest = contents?.key !== key;
    if (contents?.key !== key) contents = await contentsOf(key, theirs);
    const status = statusHere(our);
    let verdict: Verdict = 'not-requested';
    if (status !== undefined) {
      const judge = (listed: KeyContents): Verdict =>
        openVerdict(status) ?? verdictIn(listed, our, idsOf(our), isOverCopy);
      // Confirm by listing this key alone, as the remote bucket listing may be unordered or
      // incomplete. A version wrongly reported missing would be resent, and so duplicated.
      if (status === 'COMPLETED' && (contents.top === null || judge(contents) !== 'equal'))
        contents = await relisted(contents, store);
      verdict = judge(contents);
      contents.isTopChecked = true;
    } else if (isNewest && servesOther(contents.top, our)) {
      verdict = uncopiedVerdict(our);
    }
    const found = {
      verdict,
      key,
      versionId,
      differences: verdict === 'different' ? ['order'] : [],
    };
    yield await withAttributes(found, our, presentCopy(contents, idsOf(our)), store);
  }
}

function presentCopy({ sizes }: KeyContents, copyIds: readonly string[]): string | undefined {
  return copyIds.findLast((id) => sizes.has(id));
}

/** Rechecks a copy that looks `equal` for its Object Lock and tags, which no listing shows. */
async function withAttributes(
  found: VersionVerdict,
  head: VersionHead,
  copyId: string | undefined,
  store: PlainStore,
): Promise<VersionVerdict> {
  if (found.verdict !== 'equal' || copyId === undefined) return found;
  const [hasLock, hasTags] = await Promise.all([
    store.hasLockOf(head, copyId),
    store.hasTagsOf(head, copyId),
  ]);
  const differences = [...(hasLock ? [] : ['lock']), ...(hasTags === false ? ['tags'] : [])];
  if (differences.length > 0) return { ...found, verdict: 'different', differences };
  return hasTags === null ? { ...found, verdict: 'tags-unknown' } : found;
}

async function relisted(contents: KeyContents, store: PlainStore): Promise<KeyContents> {
  const { key, isTopChecked, isRelisted } = contents;
  if (isRelisted) return contents;
  const listed = await contentsOf(key, new Lookahead(store.versionsOf(key)));
  return { ...listed, isTopChecked, isRelisted: true };
}

/** The versions of one key in a third-party S3 store. */
interface KeyContents {
  readonly key: string;
  readonly top: ListedVersion | null;
  /** The sizes of the versions by their ids. */
  readonly sizes: ReadonlyMap<string, number>;
  readonly hasMarker: boolean;
  readonly isRelisted: boolean;
  isTopChecked: boolean;
}

async function contentsOf(key: string, theirs: Lookahead<ListedVersion>): Promise<KeyContents> {
  const sizes = new Map<string, number>();
  let top: ListedVersion | null = null;
  let hasMarker = false;
  let their = await theirs.peek();
  for (; their !== null && compareKeys(their.key, key) <= 0; their = await theirs.peek()) {
    await theirs.takeOf(their.key);
    if (their.key !== key) continue;
    // Keep the first: SeaweedFS 4.18 also flags an old null version, listed last, as the latest.
    if (their.isLatest) top ??= their;
    if (their.isDeleteMarker) hasMarker = true;
    // Copy `versionId` via a Buffer: as a V8 substring, it would pin the whole listing response.
    else if (sizes.size < COPY_IDS_MAX)
      sizes.set(Buffer.from(their.versionId).toString(), their.sizeBytes);
  }
  return { key, top, sizes, hasMarker, isRelisted: false, isTopChecked: false };
}

function verdictIn(
  { top, sizes, hasMarker, isTopChecked }: KeyContents,
  our: VersionHead,
  copyIds: readonly string[],
  isOverCopy: boolean,
): Verdict {
  if (our.isDeleteMarker) {
    // MinIO stores no delete marker that would hide nothing, so do not require one. That applies if
    // the next older version was not replicated (`!isOverCopy`), and the destination's current
    // version (`top`) is absent or was already compared with a newer version of ours.
    if (!isOverCopy && (isTopChecked || top === null)) return 'equal';
    if (!hasMarker) return 'missing';
    return isTopChecked || top?.isDeleteMarker === true ? 'equal' : 'different';
  }
  if (isTopChecked && isUnversioned(copyIds)) return 'not-kept';
  const present = copyIds.filter((id) => sizes.get(id) === our.sizeBytes);
  if (present.length === 0) return sizes.size < COPY_IDS_MAX ? 'missing' : 'unverified';
  return isTopChecked || present.some((id) => id === top?.versionId) ? 'equal' : 'different';
}

/** True if a version's last copy got the version id `null`, as in MinIO for keys ending in `/`. */
function isUnversioned(copyIds: readonly string[]): boolean {
  return copyIds.at(-1) === 'null';
}

/** True if the remote's latest version is an object, and ours is deleted or has another ETag. */
function servesOther(top: ListedVersion | null, our: VersionHead): boolean {
  return top !== null && !top.isDeleteMarker && (our.isDeleteMarker || top.etag !== our.etag);
}

function uncopiedVerdict({ isDeleteMarker }: VersionHead): Verdict {
  return isDeleteMarker ? 'hidden-here' : 'outdated';
}

async function* compareKey(
  key: string,
  ours: Lookahead<VersionHead>,
  theirs: Lookahead<RemoteVersion>,
  sides: ComparedSides,
): AsyncGenerator<VersionVerdict> {
  const pairs = new Pairing();
  const [newest, top] = [await ours.peek(), await theirs.peek()];
  const servesOurs =
    top?.key === key && !top.isDeleteMarker && top.attributes.replica.region === sides.region;
  const judge = (pair: Pair): VersionVerdict => {
    const found = verdictOf(pair, sides);
    if (!servesOurs || found.verdict !== 'not-requested' || pair.our !== newest) return found;
    return { ...found, verdict: uncopiedVerdict(required(newest, 'version')) };
  };
  for (;;) {
    const our = await ours.takeOf(key);
    const their = await theirs.takeOf(key);
    if (our === null && their === null) break;
    for (const pair of pairs.add(our, their)) yield judge(pair);
  }
  for (const pair of pairs.rest()) yield judge(pair);
}

interface Pair {
  readonly our: VersionHead | null;
  readonly their: RemoteVersion | null;
  readonly isInOrder: boolean;
}

interface Indexed<Version> {
  readonly version: Version;
  readonly index: number;
}

/** Matches a key's local versions with their copies in another region, by version id. */
class Pairing {
  readonly #ours = new Map<string, Indexed<VersionHead>>();
  readonly #theirs = new Map<string, Indexed<RemoteVersion>>();
  #index = 0;
  #last = { our: -1, their: -1 };

  /** Adds one version from each side. Returns those now matched by id, or given up as unmatched. */
  add(our: VersionHead | null, their: RemoteVersion | null): readonly Pair[] {
    const index = this.#index;
    this.#index += 1;
    if (our !== null) this.#ours.set(our.versionId, { version: our, index });
    if (their !== null) this.#theirs.set(their.versionId, { version: their, index });
    const found = new Set([our?.versionId, their?.versionId]);
    const pairs = [...found].flatMap((id) => (id === undefined ? [] : this.#pairOf(id)));
    return [...pairs, ...this.#takeRest(UNPAIRED_MAX)];
  }

  rest(): readonly Pair[] {
    return this.#takeRest(0);
  }

  #pairOf(id: string): readonly Pair[] {
    const our = this.#ours.get(id);
    const their = this.#theirs.get(id);
    if (our === undefined || their === undefined) return [];
    this.#ours.delete(id);
    this.#theirs.delete(id);
    const isInOrder = our.index > this.#last.our && their.index > this.#last.their;
    if (isInOrder) this.#last = { our: our.index, their: their.index };
    return [{ our: our.version, their: their.version, isInOrder }];
  }

  /** Evicts and returns unmatched versions, FIFO, until at most `limit` per region are buffered. */
  #takeRest(limit: number): readonly Pair[] {
    const ours = takeFirst(this.#ours, this.#ours.size - limit);
    const theirs = takeFirst(this.#theirs, this.#theirs.size - limit);
    return [
      ...ours.map((our) => ({ our, their: null, isInOrder: true })),
      ...theirs.map((their) => ({ our: null, their, isInOrder: true })),
    ];
  }
}

function takeFirst<Version>(from: Map<string, Indexed<Version>>, count: number): Version[] {
  const taken: Version[] = [];
  for (const [id, { version }] of from) {
    if (taken.length >= count) break;
    taken.push(version);
    from.delete(id);
  }
  return taken;
}

function verdictOf(pair: Pair, sides: ComparedSides): VersionVerdict {
  const { our, their, isInOrder } = pair;
  const { key = '', versionId = '' } = our ?? their ?? {};
  if (our === null || their === null) {
    return { verdict: verdictOfSingle(pair, sides), key, versionId, differences: [] };
  }
  const differences = [...differencesOf(our, their, sides), ...(isInOrder ? [] : ['order'])];
  const unequal = openVerdict(statusOf(our, sides)) ?? 'different';
  return { verdict: differences.length === 0 ? 'equal' : unequal, key, versionId, differences };
}

function verdictOfSingle({ our, their }: Pair, sides: ComparedSides): Verdict {
  if (our === null) {
    const isCopy = their?.attributes.replica.region === sides.region;
    return isCopy ? 'deleted-here' : 'written-there';
  }
  const status = statusOf(our, sides);
  if (status !== undefined) return openVerdict(status) ?? 'missing';
  return our.replica === undefined ? 'not-requested' : 'deleted-there';
}

function statusOf({ replication }: VersionHead, { destination }: ComparedSides): Status {
  return lookUp(replication, destination)?.status;
}

function openVerdict(status: Status): Verdict | null {
  if (status === 'PENDING') return 'pending';
  return status === 'FAILED' ? 'failed' : null;
}

/** Attributes that may differ between regions, plus `replica`, which `isSameOrigin` compares. */
const NOT_COMPARED: ReadonlySet<string> = new Set([
  'changed',
  'encryption',
  'replication',
  'replica',
  ...TIERING_ATTRIBUTES,
]);

function differencesOf(
  our: VersionHead,
  their: RemoteVersion,
  sides: ComparedSides,
): readonly string[] {
  const { attributes } = their;
  const expected = expectedCopy(our, sides);
  const isOwnedByBucket = [attributes.owner, expected.owner].includes(BUCKET_OWNER);
  const names = new Set([...Object.keys(expected), ...Object.keys(attributes)]);
  const others = [...names].filter((name) => {
    if (NOT_COMPARED.has(name) || (isOwnedByBucket && ['owner', 'acl'].includes(name)))
      return false;
    // A lifecycle transition may make the classes differ: each region has its own rules (L-20).
    if (name === 'storageClass' && (our.transitionedMs ?? attributes.transitionedMs) !== undefined)
      return false;
    // O-25: a replica may have a longer retention than its source.
    if (name === 'retention') {
      const [source, copy] = our.replica === undefined ? [our, attributes] : [attributes, our];
      return !coversRetention(copy.retention, source.retention);
    }
    const field = name as keyof ReplicaAttributes;
    return !isDeepStrictEqual(expected[field], attributes[field]);
  });
  return [
    ...(our.isDeleteMarker === their.isDeleteMarker ? [] : ['delete marker']),
    ...(our.sizeBytes === their.sizeBytes ? [] : ['size']),
    ...(our.etag === their.etag ? [] : ['etag']),
    ...(isSameOrigin(expected.replica, attributes.replica) ? [] : ['origin']),
    ...others,
  ];
}

/** True if two replicas were copied from the same source version. */
function isSameOrigin(a: ReplicaOrigin, b: ReplicaOrigin): boolean {
  const compared = ['region', 'versionId', 'sequence', 'lastModifiedMs'] as const;
  return compared.every((name) => a[name] === b[name]);
}

/** The attributes that the copy of a version should have. */
function expectedCopy(
  head: VersionHead,
  { region, destination, rules }: ComparedSides,
): ReplicaAttributes {
  const id = lookUp(head.replication, destination)?.rule;
  const { storageClass = head.storageClass, overridesOwner = false } =
    rules.find((rule) => rule.id === id)?.destination ?? {};
  const owner = overridesOwner ? BUCKET_OWNER : head.owner;
  const header = encodeReplicaHeader({ ...head, storageClass, owner }, region);
  return decodeReplicaHeader(header) as ReplicaAttributes;
}

class Lookahead<Version extends { readonly key: string }> {
  readonly #versions: AsyncIterator<Version>;
  /** The peeked version. Null at the end of the list; undefined if not read yet. */
  #next: Version | null | undefined;

  constructor(versions: AsyncIterable<Version>) {
    this.#versions = versions[Symbol.asyncIterator]();
  }

  async peek(): Promise<Version | null> {
    if (this.#next === undefined) {
      const read = await this.#versions.next();
      this.#next = read.done === true ? null : read.value;
    }
    return this.#next;
  }

  async takeOf(key: string): Promise<Version | null> {
    const next = await this.peek();
    if (next?.key !== key) return null;
    this.#next = undefined;
    return next;
  }
}
