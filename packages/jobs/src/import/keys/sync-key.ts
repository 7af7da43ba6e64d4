/** Synchronizes one key from the source, and reports the differences that remain. */
import { createHash, hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';

import { listingGroupOf, overIndexGroups } from '@azimuth/cluster-client';
import { hasCode } from '@azimuth/common';
import type { ByteSource } from '@azimuth/common';
import { actorOf, locateObject, openContent, trackingFor } from '@azimuth/objects';
import type { ObjectLocation } from '@azimuth/objects';
import {
  decodeVersionRows,
  hasApplyVersion,
  isFutureDated,
  PROBLEMS_PER_KEY_MAX,
} from '@azimuth/records';
import type {
  ImportedKey,
  KeyReport,
  ListVersionsResult,
  VersionHead,
  VersionPosition,
} from '@azimuth/records';
import { coversRetention, isHeld, lockOf, S3Error } from '@azimuth/s3-protocol';

import type { BucketWork } from '../import-context';
import { boundedLines, NO_COUNTS } from '../import-documents';
import type { Depth, PassCounts } from '../import-documents';
import { listPages } from '../source/source-listing';
import type { SourceEntry } from '../source/source-listing';
import { SourceError } from '../source/source-store';
import {
  attributesIn,
  hasOtherMarks,
  headVersion,
  lookAtKey,
  readVersion,
  withServedEtag,
} from '../source/source-version';
import type { SourceAttributes } from '../source/source-version';
import { copyVersion } from './copy-version';
import { about, hasSameContent, planKey } from './plan-key';
import type { Addition, KeyPlan, Pair } from './plan-key';

const RETRY_MS_MIN = 10_000;
const RETRY_MS_MAX = 24 * 3_600_000;
const EXISTS_SINCE_APPLY_VERSION = 28;
const PAGE_VERSIONS = 100;
/**
 * The import source may lock a version after we copied it. So a sync on behalf of a client request
 * rereads the Object Lock of this many of the key's newest versions.
 */
const LOCK_CHECKS_MAX = 20;
const KEPT =
  'a key that a client has changed here keeps the versions that the source deletes later';
const BEHIND = 'it has other tags or a stronger lock at the source, but a client has the key here';
const GONE = 'the source has deleted it, and it is still here';

/** A blank sync report. Storing it makes the import visit a key that the source never lists. */
export const UNSEEN: KeyReport = { problems: [], stamp: '', attempts: 0, retryMs: 0 };

/** A key's versions at the import source (`there`) and in this cluster (`here`). */
export interface KeyView {
  readonly there: readonly SourceEntry[];
  readonly here: readonly VersionHead[];
  readonly record?: ImportedKey | undefined;
  readonly isHidden?: boolean | undefined;
}

export interface SyncOptions {
  readonly depth: Depth;
  /** True to delete an imported version once two syncs have found it missing at the source. */
  readonly mayRemove?: boolean;
  readonly mayGoBack?: boolean;
  /** True if a client caused the sync. Problems are then not stored, as it can name any key. */
  readonly isForClient?: boolean;
}

export interface KeyOutcome extends Pick<KeyPlan, 'rejectedIds'> {
  readonly counts: PassCounts;
  /** True when a source version that should be imported could not be copied. */
  readonly isIncomplete: boolean;
  /** The key's versions at the source and in this cluster, as of the last attempt. */
  readonly view: KeyView;
}

/**
 * Synchronizes one key from the import source. `view` has its versions on both sides, if already
 * read. After a failure, it rereads both sides and retries once, as the key may have changed.
 *
 * @throws SourceError when the source is down; the errors of this cluster
 */
export async function syncKey(
  work: BucketWork,
  key: string,
  options: SyncOptions,
  view?: KeyView,
): Promise<KeyOutcome> {
  const location = locateObject(work.bucket, key, work.context);
  const counts = { ...NO_COUNTS };
  let attempt = new Attempt(work, location, options, counts);
  await attempt.run(view);
  // If the source store is down, throw instead of blaming this key. Otherwise retry once.
  if (attempt.hasFailed) {
    await requireSource(work);
    attempt = new Attempt(work, location, options, counts);
    await attempt.run(undefined, { isRetry: true });
  }
  if (attempt.hasFailed) await requireSource(work);
  if (options.isForClient !== true) await attempt.report();
  const { isIncomplete, rejectedIds } = attempt;
  return { counts, isIncomplete, rejectedIds, view: attempt.view };
}

/** True if the key has a problem to report, or its versions differ from the import source's. */
export function needsWork({
  additions,
  removals,
  keepsDeleted,
  problems,
  pairs,
}: KeyPlan): boolean {
  if (keepsDeleted || additions.length + removals.length + problems.length > 0) return true;
  return pairs.some(({ entry, head }) => hasOtherMarks(entry, head));
}

/** A digest of a key's source versions, followed by a digest of their tags and locks. */
export function stampOf(there: readonly SourceEntry[]): string {
  return stampOfVersions(there) + shortDigest(there.map(({ marks }) => marks));
}

function stampOfVersions(there: readonly SourceEntry[]): string {
  return shortDigest(there.map(({ versionId, etag }) => [versionId, etag]));
}

function shortDigest(value: unknown): string {
  return hash('sha256', JSON.stringify(value), 'base64url').slice(0, 8);
}

export async function recordOf(
  { context: { metadata, view }, caller }: BucketWork,
  { address, key }: ObjectLocation,
): Promise<ImportedKey | undefined> {
  const query = { bucketId: address.bucketId, fromKey: key, limit: 1 };
  const [next] = await overIndexGroups(view, () =>
    metadata.queryIndex(listingGroupOf(address, view.map()), 'ListImportedKeys', query, caller),
  );
  return next?.key === key ? next : undefined;
}

class Attempt {
  hasFailed = false;
  isIncomplete = false;
  rejectedIds: readonly string[] = [];
  view: KeyView = { there: [], here: [] };
  readonly #work: BucketWork;
  readonly #location: ObjectLocation;
  readonly #options: SyncOptions;
  readonly #counts: PassCounts;
  readonly #problems: string[] = [];

  constructor(
    work: BucketWork,
    location: ObjectLocation,
    options: SyncOptions,
    counts: PassCounts,
  ) {
    this.#work = work;
    this.#location = location;
    this.#options = options;
    this.#counts = counts;
  }

  async run(given?: KeyView, { isRetry = false } = {}): Promise<void> {
    const view = (this.view = given ?? (await this.#look()));
    if (this.hasFailed) return;
    const { sealedMs, report } = view.record ?? {};
    const nowMs = this.#work.context.clock.wallMs();
    const there = await this.#confirmEtags(isRetry);
    const plan = planKey({ ...view, there, ...this.#options, sealedMs, nowMs });
    this.#note(plan, view);
    this.rejectedIds = plan.rejectedIds;
    for (const addition of plan.additions) await this.#add(this.#dated(addition));
    for (const [at, pair] of plan.pairs.entries())
      await this.#step(pair.head, () => this.#compare(pair, this.#depthOf(pair, at)));
    const isSeenTwice = report?.stamp.startsWith(stampOfVersions(view.there)) === true;
    const mayRemove = this.#options.mayRemove === true && isSeenTwice;
    for (const head of plan.removals) await this.#step(head, () => this.#remove(head, mayRemove));
  }

  async report(): Promise<void> {
    const { context, caller } = this.#work;
    const { group, address } = this.#location;
    const before = this.view.record?.report;
    const problems = boundedLines(this.#problems, PROBLEMS_PER_KEY_MAX);
    if (problems.length === 0 && before === undefined) return;
    const isWaiting = this.#problems.every((problem) => problem.endsWith(GONE));
    const attempts = isWaiting ? 0 : (before?.attempts ?? 0) + 1;
    const waitMs = isWaiting ? 0 : Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 4 ** (attempts - 1));
    const retryMs = isWaiting ? 0 : Math.ceil(context.clock.wallMs() + waitMs);
    const stamp = stampOf(this.view.there);
    const report = problems.length === 0 ? null : { problems, stamp, attempts, retryMs };
    if (isDeepStrictEqual(report, before)) return;
    await context.metadata.index(group, 'ReportImportedKey', { ...address, report }, caller);
  }

  async #look(): Promise<KeyView> {
    const work = this.#work;
    // Read the local versions before the import source's. In the other order, a version created and
    // imported between the two reads would look deleted at the source.
    const [here, record] = await Promise.all([
      versionsHere(work, this.#location),
      recordOf(work, this.#location),
    ]);
    try {
      const { versions, isHidden } = await lookAtKey(work.there, this.#location.key);
      const there = isHidden === true ? withKnownTime(versions, here) : versions;
      return { there, here, record, isHidden };
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#problems.push(error.message);
      this.hasFailed = this.isIncomplete = true;
      return { there: [], here, record };
    }
  }

  /** Returns the source's versions, using HEAD to confirm listed ETags that may be wrong. */
  async #confirmEtags(isRetry: boolean): Promise<SourceEntry[]> {
    const ours = new Map(this.view.here.map(({ versionId, etag }) => [versionId, etag]));
    const confirmed = [];
    for (const entry of this.view.there) {
      const etag = ours.get(entry.versionId);
      const isSuspect = etag === undefined ? isRetry || entry.etag === '' : etag !== entry.etag;
      const needsHead = isSuspect && !entry.isDeleteMarker;
      confirmed.push(needsHead ? await withServedEtag(this.#work.there, entry) : entry);
    }
    return confirmed;
  }

  /** Runs `step`. On an error that concerns only this version, records it and returns false. */
  async #step(version: { versionId: string }, step: () => Promise<void>): Promise<boolean> {
    try {
      await step();
      return true;
    } catch (error) {
      this.#problems.push(about(version, problemOf(error)));
      this.hasFailed = true;
      return false;
    }
  }

  #note({ problems, keepsDeleted }: KeyPlan, { isHidden = false }: KeyView): void {
    this.#problems.push(...problems);
    if (isHidden && this.#work.bucket.versioning !== 'unversioned')
      this.#problems.push(
        'the source does not list its current version, so older versions may be missing',
      );
    if (keepsDeleted) this.#work.remarks.add(KEPT);
  }

  /**
   * If a key's oldest imported version has a Last-Modified in the future, marks it as existing
   * since the bucket's creation. Otherwise a point-in-time restore would delete it as too new.
   */
  #dated({ entry, origin }: Addition): Addition {
    const { bucket, context } = this.#work;
    const { here, there } = this.view;
    const isFirst =
      entry.versionId === there.at(-1)?.versionId && !here.some((head) => head.isImported === true);
    const isUndated =
      isFirst &&
      entry.lastModifiedMs > context.clock.wallMs() &&
      hasApplyVersion(context.view.map().settings, EXISTS_SINCE_APPLY_VERSION);
    return { entry, origin: isUndated ? { ...origin, existsSinceMs: bucket.createdMs } : origin };
  }

  async #add(addition: Addition): Promise<void> {
    const { entry } = addition;
    if (await this.#step(entry, () => copyVersion(this.#work, this.#location, addition))) {
      this.#counts.copiedVersions += 1;
      this.#counts.copiedBytes += entry.sizeBytes;
    } else this.isIncomplete = true;
  }

  #depthOf({ entry }: Pair, newerCount: number): Depth {
    // An earlier import of this key reported a problem, so recheck it fully, byte for byte.
    if ((this.view.record?.report?.attempts ?? 0) > 0) return 'bytes';
    const { depth, isForClient = false } = this.#options;
    // The source may have locked the version after we copied it. If its listing does not show locks
    // (`marks`), a sync that serves a client request checks them with a HEAD.
    const mayBeLocked = this.#work.there.hasObjectLock && entry.marks === undefined;
    return isForClient && mayBeLocked && newerCount < LOCK_CHECKS_MAX ? 'headers' : depth;
  }

  async #compare({ entry, head }: Pair, depth: Depth): Promise<void> {
    const { there } = this.#work;
    if (entry.isDeleteMarker || (depth === 'listing' && !hasOtherMarks(entry, head))) return;
    // HEAD the latest version without its id, to also verify that the source serves it as current.
    const found = await headVersion(there, entry.key, entry.isLatest ? null : entry.versionId);
    if (found === null || !hasSameContent(found.entry, head))
      throw new SourceError('the source lists it, but its HEAD shows another version, or none');
    const asksForTags = !there.source.isMinio;
    const wanted = await attributesIn(there, found, { asksForTags, here: head });
    if (this.view.record?.sealedMs !== undefined) {
      if (isBehind(head, wanted)) this.#problems.push(about(head, BEHIND));
    } else if (!hasAttributes(head, wanted)) await this.#follow(head, wanted);
    if (depth === 'bytes') await compareBytes(this.#work, this.#location, { entry, head });
  }

  async #remove(head: VersionHead, mayRemove: boolean): Promise<void> {
    const { there, bucket } = this.#work;
    const versionId = bucket.versioning === 'unversioned' ? null : head.versionId;
    // Confirm with a HEAD, because a listing may omit versions that exist.
    if ((await headVersion(there, head.key, versionId)) !== null) return;
    if (mayRemove) await this.#follow(head, null);
    else this.#problems.push(about(head, GONE));
  }

  async #follow({ versionId, sequence }: VersionHead, attributes: SourceAttributes | null) {
    const { context, bucket, caller } = this.#work;
    const { group, address } = this.#location;
    const args = {
      ...{ ...address, versionId, sequence, attributes },
      ...actorOf(bucket, caller.principal, context, true),
      ...trackingFor(bucket, caller.principal, context),
    };
    await context.metadata.index(group, 'FollowSource', args, caller);
    this.#counts.changedVersions += 1;
  }
}

/** Gives the source's newest version the timestamp of its imported copy in `here`, if any. */
function withKnownTime([served, ...older]: KeyView['there'], here: KeyView['here']): SourceEntry[] {
  if (served === undefined) return [];
  const copy = here.find((head) => head.isImported === true && hasSameContent(served, head));
  return [{ ...served, lastModifiedMs: (copy ?? served).lastModifiedMs }, ...older];
}

/** Turns an error into the reason why one version was not imported. Rethrows broader failures. */
function problemOf(error: unknown): string {
  if (error instanceof SourceError) return error.message;
  if (hasCode(error, 'OBJECT_LOCKED')) return 'its lock here forbids what the source has done';
  if (
    hasCode(error, 'PRECONDITION_FAILED', 'INVALID_ARGUMENT', 'UPLOAD_NOT_FOUND', 'PART_NOT_FOUND')
  )
    return `it was refused here: ${error.message}`;
  if (error instanceof S3Error && error.code === 'NoSuchUpload') return 'its upload was aborted';
  throw error;
}

/**
 * True if an imported version's attributes lag those at the source store. If a client has changed
 * our copy's attributes, only a stronger Object Lock at the source counts.
 */
function isBehind(head: VersionHead, wanted: SourceAttributes): boolean {
  if (head.changed === undefined) return !hasAttributes(head, wanted);
  return (isHeld(wanted) && !isHeld(head)) || !coversRetention(head.retention, wanted.retention);
}

function hasAttributes(head: VersionHead, wanted: SourceAttributes): boolean {
  const comparable = (of: SourceAttributes) => [
    ...[of.headers, of.userMetadata, of.tags].map((each) => new Map(Object.entries(each))),
    JSON.stringify(lockOf(of)),
  ];
  return isDeepStrictEqual(comparable(head), comparable(wanted));
}

async function compareBytes(work: BucketWork, location: ObjectLocation, { entry, head }: Pair) {
  const { there, link, caller, context } = work;
  const query = { ...location.address, versionId: head.versionId, withBody: true };
  await link.transfer(there, entry.sizeBytes, async () => {
    const theirs = await readVersion(there, entry, null, (body) =>
      digestOf(link.rateLimited(body, caller.signal)),
    );
    const found = await context.metadata.queryIndex(location.group, 'GetVersion', query, caller);
    if (found?.head.sequence !== head.sequence) return;
    const read = await openContent(location, found, null, caller, context);
    const ours = await digestOf({
      readInto: (sink) => read({ from: 0, to: head.sizeBytes }, sink),
    });
    if (ours !== theirs) throw new SourceError('the source now sends other bytes than we have');
  });
}

async function digestOf(bytes: ByteSource): Promise<string> {
  const digest = createHash('sha256');
  await bytes.readInto((chunk) => void digest.update(chunk));
  return digest.digest('hex');
}

async function requireSource({ there: { source, name, signal } }: BucketWork): Promise<void> {
  await listPages(
    source,
    { bucket: name, operation: 'ListObjectVersions', limit: 1 },
    signal,
  ).next();
}

/** Returns a key's versions in this cluster (the import's destination), newest first. */
export function versionsHere(
  { context: { metadata, view }, caller }: BucketWork,
  { address, key }: ObjectLocation,
): Promise<VersionHead[]> {
  const query = { bucketId: address.bucketId, prefix: key, delimiter: '', limit: PAGE_VERSIONS };
  return overIndexGroups(view, async () => {
    const heads: VersionHead[] = [];
    for (let after: VersionPosition | null = null; ;) {
      const args = { ...query, after, withHeads: true, withRows: true };
      const group = listingGroupOf(address, view.map());
      const page: ListVersionsResult = await metadata.queryIndex(
        group,
        'ListVersions',
        args,
        caller,
      );
      const entries = page.rows === undefined ? page.entries : decodeVersionRows(page.rows);
      heads.push(...entries.flatMap(({ head }) => (head?.key === key ? head : [])));
      if (!page.isTruncated || page.next?.key !== key) return heads;
      after = page.next;
    }
  });
}

/** True if a failed key's retry is due, or so far off that a wrong clock must have set it. */
export function isRetryDue({ retryMs }: KeyReport, nowMs: number): boolean {
  return retryMs <= nowMs || isFutureDated(retryMs, nowMs + RETRY_MS_MAX);
}
