/**
 * An import pass: one scan that syncs a bucket from its source. See docs/decisions/0041-import.md.
 *
 * P1 A pass checkpoints the key up to which it is done, so any gateway can resume it.
 * P2 A pass deletes versions only at its end, and not if the source has shrunk drastically: a
 *    source that has lost a mount looks like one whose clients have deleted everything.
 * P3 The scan uses the source's ListObjectVersions, which may wrongly omit keys. To catch those, an
 *    operator-requested pass first copies each key that ListObjectsV2 returns. The scan then
 *    notices an omitted key, because we have it but the version listing does not.
 */
import { indexGroupsOf, PageCursor, scanVersions } from '@azimuth/cluster-client';
import type { CallOptions } from '@azimuth/cluster-client';
import { groupBy, required, sumOf } from '@azimuth/common';
import { locateObject } from '@azimuth/objects';
import { compareKeys } from '@azimuth/records';
import type { BucketRecord, ImportedKey, VersionHead } from '@azimuth/records';

import type { BucketWork, ImportContext } from '../import-context';
import { addCounts, boundedLines, NO_COUNTS, SOURCE } from '../import-documents';
import type {
  BucketImport,
  Disagreements,
  ImportDocuments,
  Pass,
  PassCounts,
} from '../import-documents';
import { planKey } from '../keys/plan-key';
import { isRetryDue, needsWork, recordOf, stampOf, syncKey, versionsHere } from '../keys/sync-key';
import type { KeyView } from '../keys/sync-key';
import { listCurrentObjects, listKeys } from '../source/source-listing';
import type { SourceEntry, SourceKey } from '../source/source-listing';
import { isBelowMinioObject } from '../source/source-version';
import { ListingAudit } from './listing-audit';

/** How long the import works on one bucket before it yields to other buckets. */
const TIME_SLICE_MS = 5 * 60_000;
export const CHECKPOINT_MS = 5_000;
const KEYS_IN_FLIGHT_MAX = 128;
/** How many keys a bucket's import may advance beyond its oldest unfinished key. */
const KEYS_AHEAD_MAX = 20_000;
const PAGE_RECORDS = 100;
/** Page sizes for scans by folder. They vary, as some stores omit keys at page boundaries. */
const FOLDER_PAGE_SIZES = [997, 953, 907, 859, 811];
const UNTRACKED =
  'too many keys are listed out of order to tell whether the listing of all versions omits one';
const SHRINK_VERSIONS_MAX = 100;
const SHRINK_SHARE_MAX = 0.1;

type Position = Partial<Pick<Pass, 'afterKey' | 'crossCheck'>>;

/** The work to import one object key. `run` is absent if the key is already in sync. */
interface KeyTask {
  /** Where the bucket's import can resume once this task and all earlier ones are done. */
  readonly position: Position;
  readonly counts?: Partial<PassCounts>;
  readonly run?: () => Promise<{ readonly counts: Partial<PassCounts> }>;
}

/** True while a scan of the import source that an operator requested is still unfinished. */
export function isRequested({ request, last }: BucketImport): boolean {
  return request.id > (last?.id ?? 0);
}

/**
 * True if the import source lists far fewer versions than at its peak. It may have lost a mount, so
 * the missing versions must not be deleted here (P2).
 */
export function hasShrunk(peakVersions: number, { counts, acceptsDeletions }: Pass): boolean {
  const lost = acceptsDeletions ? 0 : peakVersions - counts.versions;
  const isEmptied = counts.versions === 0 && lost > SHRINK_VERSIONS_MAX * SHRINK_SHARE_MAX;
  return isEmptied || lost > Math.max(SHRINK_VERSIONS_MAX, SHRINK_SHARE_MAX * peakVersions);
}

/** Continues the import's scan of a bucket for `TIME_SLICE_MS`. Returns null if unfinished. */
export async function runTimeSlice(
  work: BucketWork,
  documents: ImportDocuments,
  record: BucketImport,
): Promise<Pass | null> {
  const { bucket, context, remarks } = work;
  const { clock } = context;
  const untilMs = clock.monotonicMs() + TIME_SLICE_MS;
  let pass = passOf(record, clock.wallMs());
  const atStart = pass;
  const audit = new ListingAudit(pass);
  // Clear the recorded `failure` only once the import has advanced or finished its scan, because an
  // error such as a full disk can take a while to recur.
  const save = (change: Partial<BucketImport>) =>
    documents.change(bucket, (now) => ({
      ...change,
      failure: isSamePosition(pass, atStart) && change.last === undefined ? now.failure : null,
      remarks: boundedLines([...now.remarks, ...remarks]),
    }));
  const isOver = (): boolean => {
    const { request = record.request, isClosing } = documents.buckets.all().get(bucket.name) ?? {};
    const source = documents.sources.all().get(SOURCE);
    const isOtherLink = source?.sealedSecretKey !== work.link.record.sealedSecretKey;
    return (
      isOtherLink ||
      (clock.monotonicMs() > untilMs && audit.isResumable) ||
      request.id > record.request.id ||
      isClosing === true
    );
  };
  const walk = (tasks: AsyncIterable<KeyTask>): Promise<boolean> =>
    runTasks(tasks, clock, {
      isOver,
      onDone: (position, counts) =>
        (pass = { ...pass, ...position, counts: addCounts(pass.counts, counts) }),
      save: () => save({ running: { ...pass, ...audit.disagreements() } }),
    });
  if (pass.crossCheck != null && !(await walk(crossCheckTasks(work, pass, audit)))) return null;
  if (pass.phase === 'keys') {
    if (!(await walk(keyTasks(work, pass, audit, record.last === null)))) return null;
    pass = { ...pass, phase: 'reports', afterKey: null };
  }
  const mayRemove = !hasShrunk(record.peakVersions, pass);
  if (!(await walk(reportTasks(work, pass, { mayRemove, isEager: isRequested(record) }))))
    return null;
  const peakVersions = mayRemove ? pass.counts.versions : record.peakVersions;
  const last = { ...pass, endedMs: clock.wallMs() };
  await save({ running: null, last, peakVersions, ...verdictOf(bucket, record, pass, audit) });
  return pass;
}

function isSamePosition(a: Pass, b: Pass): boolean {
  return a.phase === b.phase && a.afterKey === b.afterKey && a.crossCheck === b.crossCheck;
}

/**
 * Returns the keys that the import source listed wrongly during the scan `pass`. Only a scan folder
 * by folder replaces the earlier `record.omittedKeys`, as a flat listing detects fewer omissions.
 */
function verdictOf(
  bucket: BucketRecord,
  record: BucketImport,
  pass: Pass,
  audit: ListingAudit,
): Disagreements {
  if (pass.crossCheck === undefined) return {};
  const found = audit.disagreements();
  const { omittedKeys = found.omittedKeys } = walksByFolder(bucket, pass) ? found : record;
  return { ...found, omittedKeys };
}

/** True if this import scan lists the source folder by folder, instead of in one flat listing. */
function walksByFolder({ versioning }: BucketRecord, { depth, crossCheck }: Pass): boolean {
  // `crossCheck` uses ListObjectsV2 to find what the source's flat version listing omits. That
  // cannot find noncurrent versions, so a versioned bucket is listed folder by folder.
  return depth !== 'listing' || (crossCheck !== undefined && versioning !== 'unversioned');
}

/** Picks the import's next scan. One that an operator requests preempts all but the first scan. */
function passOf(record: BucketImport, startedMs: number): Pass {
  const { running, request, last } = record;
  if (running !== null && (last === null || running.id === request.id)) return running;
  const ordinary = { id: last?.id ?? 0, depth: 'listing', acceptsDeletions: false } as const;
  const start = { startedMs, phase: 'keys', afterKey: null, counts: NO_COUNTS } as const;
  return {
    ...(last !== null && isRequested(record) ? { ...request, crossCheck: {} } : ordinary),
    ...start,
  };
}

/**
 * Runs the tasks concurrently, but calls `onDone` in task order, so that a checkpoint never skips
 * an unfinished key (P1). Returns true if all are done.
 */
async function runTasks(
  tasks: AsyncIterable<KeyTask>,
  clock: ImportContext['clock'],
  progress: {
    isOver(): boolean;
    onDone(position: Position, counts: Partial<PassCounts>): unknown;
    save(): Promise<void>;
  },
): Promise<boolean> {
  const queue = new Set<{ readonly position: Position; counts: PassCounts | null }>();
  const failures: unknown[] = [];
  let [inFlight, savedMs, isAtEnd] = [0, clock.monotonicMs(), false];
  let wake = (): void => undefined;
  const waitUntil = async (isReady: () => boolean): Promise<void> => {
    for (;;) {
      for (const item of queue) {
        if (item.counts === null) break;
        queue.delete(item);
        progress.onDone(item.position, item.counts);
      }
      if (clock.monotonicMs() - savedMs > CHECKPOINT_MS) {
        await progress.save().catch((error: unknown) => failures.push(error));
        savedMs = clock.monotonicMs();
      } else if (isReady()) return;
      else await new Promise<void>((resolve) => (wake = resolve));
    }
  };
  const begin = async ({ position, counts = {}, run }: KeyTask): Promise<void> => {
    const item = { position, counts: null as PassCounts | null };
    queue.add(item);
    inFlight += 1;
    try {
      item.counts = addCounts(addCounts(NO_COUNTS, counts), (run && (await run()))?.counts ?? {});
    } catch (error) {
      failures.push(error);
    }
    inFlight -= 1;
    wake();
  };
  const hasCapacity = (): boolean => inFlight < KEYS_IN_FLIGHT_MAX && queue.size < KEYS_AHEAD_MAX;
  const feed = async (): Promise<void> => {
    for await (const task of tasks) {
      void begin(task);
      await waitUntil(() => hasCapacity() || failures.length > 0);
      if (failures.length > 0 || progress.isOver()) return;
    }
    isAtEnd = true;
  };
  await feed().catch((error: unknown) => failures.push(error));
  await waitUntil(() => inFlight === 0);
  if (failures.length > 0) throw failures[0];
  if (!isAtEnd) await progress.save();
  return isAtEnd;
}

/** Lists the source with ListObjectsV2, and yields a task per key to check our copy (P3). */
async function* crossCheckTasks(
  work: BucketWork,
  pass: Pass,
  audit: ListingAudit,
): AsyncGenerator<KeyTask> {
  const { bucket, context, caller, there } = work;
  const check = async ({ key, etag, sizeBytes }: SourceEntry) => {
    const location = locateObject(bucket, key, context);
    const query = { ...location.address, versionId: null, withBody: false };
    const found = await context.metadata.queryIndex(location.group, 'GetVersion', query, caller);
    const head = found?.head.isDeleteMarker === false ? found.head : null;
    if (head?.etag === etag && head.sizeBytes === sizeBytes) return { counts: {} };
    // Skip a key whose import failed before. Such keys are retried at the end of the scan.
    if ((await recordOf(work, location))?.report !== undefined) return { counts: {} };
    const outcome = await syncKey(work, key, {
      depth: 'listing',
      mayGoBack: pass.acceptsDeletions,
    });
    audit.resolveListed(key, outcome.view);
    return outcome;
  };
  const listing = { bucket: there.name, start: pass.crossCheck ?? null };
  for await (const { entries, next } of listCurrentObjects(there.source, listing, there.signal)) {
    for (const entry of entries) yield { position: {}, run: () => check(entry) };
    yield { position: { crossCheck: next } };
  }
}

async function* keyTasks(
  work: BucketWork,
  pass: Pass,
  audit: ListingAudit,
  isFirst: boolean,
): AsyncGenerator<KeyTask> {
  const { bucket, context } = work;
  const options = { depth: pass.depth, mayGoBack: pass.acceptsDeletions };
  const syncSkipped = async (key: string) => {
    if (!audit.skipped(key) && pass.crossCheck !== undefined) work.remarks.add(UNTRACKED);
    const outcome = await syncKey(work, key, options);
    // The import source's listing skipped this key. If the key exists there, record the listing as
    // faulty, except for known quirks: for example, MinIO hides `a/b` if `a` is an object.
    const isListable = outcome.view.there.length > 0 && outcome.view.isHidden !== true;
    audit.resolveSkipped(key, isListable && !(await isBelowMinioObject(work.there, key)));
    return outcome;
  };
  const sync = async (key: string, view?: KeyView) => {
    const outcome = await syncKey(work, key, options, view);
    audit.resolveListed(key, outcome.view);
    return outcome;
  };
  const syncListed = async (key: string, view: KeyView) => {
    // On the first pass, skip reading a new key's import state. A rejected write retries with it.
    if (isFirst && view.here.length === 0) return sync(key, view);
    const record = await recordOf(work, locateObject(bucket, key, context));
    // Skip a key whose import failed before, if the digest (`stamp`) of its source versions is
    // unchanged. Failed keys are retried separately.
    if (record?.report?.stamp === stampOf(view.there)) return { counts: {} };
    // A `report` means that the key failed to import before. Then pass no listed versions, which
    // may be incomplete, so that `sync` queries the source itself.
    return sync(key, record?.report === undefined ? { ...view, record } : undefined);
  };
  const syncLate = async (key: string, there: KeyView['there']) => {
    // An unordered listing may split up a key's versions, so read a versioned key again in full.
    if (bucket.versioning !== 'unversioned') return sync(key);
    const here = await versionsHere(work, locateObject(bucket, key, context));
    return syncListed(key, { there, here });
  };
  let afterKey = pass.afterKey ?? '';
  for await (const { key, ...view } of bothSides(work, pass)) {
    const { there } = view;
    const counts = { versions: there.length, bytes: sumOf(there.map((each) => each.sizeBytes)) };
    if (compareKeys(key, afterKey) <= 0) {
      audit.listedLate(key);
      yield { position: {}, counts, run: () => syncLate(key, there) };
      continue;
    }
    afterKey = key;
    const isPlain = there.length === 0 || pass.depth === 'listing';
    const isDone = isPlain && !needsWork(planKey({ ...view, nowMs: context.clock.wallMs() }));
    const run = () => (there.length === 0 ? syncSkipped(key) : syncListed(key, view));
    yield { position: { afterKey }, counts, ...(!isDone && { run }) };
  }
}

async function* reportTasks(
  work: BucketWork,
  { afterKey, depth, acceptsDeletions }: Pass,
  { mayRemove, isEager }: { readonly mayRemove: boolean; readonly isEager: boolean },
): AsyncGenerator<KeyTask> {
  const { bucket, context, caller } = work;
  const options = { depth, mayRemove, mayGoBack: acceptsDeletions };
  for await (const { key, report } of importedKeys(context, bucket, afterKey, caller.signal)) {
    const isDue = report !== undefined && (isEager || isRetryDue(report, context.clock.wallMs()));
    yield { position: { afterKey: key }, ...(isDue && { run: () => syncKey(work, key, options) }) };
  }
}

/**
 * Merge-joins the import source's keys with ours. A key that the source lists out of order may be
 * yielded twice: once as only ours, and once as only theirs.
 */
async function* bothSides(
  work: BucketWork,
  pass: Pass,
): AsyncGenerator<KeyView & { readonly key: string }> {
  const { source, name, signal } = work.there;
  const { id, afterKey } = pass;
  const byFolder = walksByFolder(work.bucket, pass);
  const limit = required(FOLDER_PAGE_SIZES[id % FOLDER_PAGE_SIZES.length], 'page size');
  const listing = { bucket: name, afterKey, ...(byFolder && { byFolder, limit }) };
  const ours = keysHere(work.context, work.bucket.bucketId, afterKey, work.caller);
  let next = await ours.next();
  const upTo = async function* (theirs: SourceKey | null) {
    for (; next.done !== true; next = await ours.next()) {
      const [key, here] = next.value;
      if (theirs !== null && compareKeys(key, theirs.key) >= 0) return;
      yield { key, here, there: [] };
    }
  };
  for await (const theirs of listKeys(source, listing, signal)) {
    if (next.done !== true && next.value[0] !== theirs.key) yield* upTo(theirs);
    const here = next.done !== true && next.value[0] === theirs.key ? next.value[1] : [];
    if (here.length > 0) next = await ours.next();
    yield { key: theirs.key, here, there: theirs.versions };
  }
  yield* upTo(null);
}

/** Yields this cluster's keys after `afterKey`, each with its versions, newest first. */
export async function* keysHere(
  { metadata, view }: Pick<ImportContext, 'metadata' | 'view'>,
  bucketId: string,
  afterKey: string | null,
  options: CallOptions,
): AsyncGenerator<readonly [string, VersionHead[]], void> {
  const pages = scanVersions(
    { indexGroups: indexGroupsOf(view.map()), bucketId, afterKey },
    (group, query) => metadata.queryIndex(group, 'ListVersions', query, options),
  );
  let heads: VersionHead[] = [];
  for await (const { versions, isKeyComplete } of pages) {
    const all = [...heads, ...versions.map(({ head }) => required(head, 'head'))];
    const keys = [...groupBy(all, ({ key }) => key)];
    heads = (isKeyComplete ? undefined : keys.pop()?.[1]) ?? [];
    yield* keys;
  }
}

/** Yields keys after `afterKey` that failed to import, or are skipped as a client changed them. */
export async function* importedKeys(
  { metadata, view }: Pick<ImportContext, 'metadata' | 'view'>,
  { bucketId }: Pick<BucketRecord, 'bucketId'>,
  afterKey: string | null,
  signal: AbortSignal,
): AsyncGenerator<ImportedKey> {
  const cursors = indexGroupsOf(view.map()).map(
    (group) =>
      new PageCursor(async (after: string | null) => {
        const query = { bucketId, fromKey: after ?? '', limit: PAGE_RECORDS };
        const page = await metadata.queryIndex(group, 'ListImportedKeys', query, { signal });
        const items = page.filter(({ key }) => key !== after);
        return { items, next: items.at(-1)?.key ?? null };
      }, afterKey),
  );
  for (;;) {
    await Promise.all(cursors.filter((each) => each.needsPage).map((each) => each.fill()));
    const [first] = cursors.flatMap(({ head }) => head?.key ?? []).sort(compareKeys);
    if (first === undefined) return;
    for (const cursor of cursors) yield* cursor.take(({ key }) => key === first);
  }
}
