/** Verification and completion of an import. */
import { hasCode, mapLimited, StoreError, sumOf } from '@azimuth/common';
import type { ImportNote } from '@azimuth/iam';
import {
  bucketNote,
  closeBucket,
  ImportDocuments,
  openNewBuckets,
  openSource,
  SOURCE,
  UNSEEN,
} from '@azimuth/jobs';
import type { BucketImport, PassRequest, SourceRecord } from '@azimuth/jobs';
import { indexGroupOfKey } from '@azimuth/records';
import { isPaused } from '@azimuth/runtime';
import { isImporting, KEY_BYTES_MAX } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { listBuckets } from '../buckets/bucket-records';
import { PARALLEL_MAX, requireRootKey, VIEW_POLL_MS } from '../cluster-access';
import { flag, text } from '../operation';
import type { Call, Fields } from '../operation';
import { followIdentities } from './follow-identities';
import { disagreementsOf, notesOf, problemsOf } from './import-status';
import { blindSpotsOf, bucketNames, refusal, using } from './stated-source';

const FAILURES_MAX = 3;
const LAST_PASSES_MAX = 3;
const KEYS_IN_PARALLEL = 64;

export const VERIFY = { buckets: bucketNames, bytes: flag, acceptDeletions: flag };
export const FINISH = { buckets: bucketNames, skipVerify: flag, force: flag };
export const KEY_LIST = {
  bucket: text,
  keys: z
    .array(
      z
        .string()
        .min(1)
        .refine((key) => Buffer.byteLength(key) <= KEY_BYTES_MAX),
    )
    .max(1_000),
};

/** An admin call that streams to its client each difference found against the import source. */
type Reporting = Call<ImportNote>;
type Named = readonly [name: string, record: BucketImport];

/** Messages for the operator about the whole import. `differences` prevent it from finishing. */
interface Findings {
  readonly notes: ImportNote[];
  readonly differences: ImportNote[];
}

/** Runs a pass that compares each version with the source, and fixes what it can. */
export async function verifyImport(call: Reporting, input: Fields<typeof VERIFY>) {
  const source = await requireSource(call);
  const found: Findings = { notes: [], differences: [] };
  await followSource(call, source, found);
  const names = await chosenBuckets(call, input.buckets);
  const depth = input.bytes ? 'bytes' : 'headers';
  await runPass(call, names, { depth, acceptsDeletions: input.acceptDeletions }, found);
  return reportOf(call, await recordsOf(call, names), found, input.buckets.length === 0);
}

/**
 * Verifies the import, copies the last changes, and permanently detaches the source.
 *
 * @throws StoreError PRECONDITION_FAILED, unless `force`, when the source fails or still changes
 */
export async function finishImport(call: Reporting, input: Fields<typeof FINISH>) {
  const documents = new ImportDocuments(call);
  const source = await requireSource(call);
  const found: Findings = { notes: [], differences: [] };
  try {
    await followSource(call, source, found);
    await settle(call, await chosenBuckets(call, input.buckets), input.skipVerify, found);
  } catch (error) {
    if (!input.force || !hasCode(error, 'PRECONDITION_FAILED', 'INVALID_ARGUMENT')) throw error;
    found.notes.push({
      subject: 'the import',
      problem: `it ends unchecked: ${error.reason}`,
    });
  }
  const isAll = input.buckets.length === 0;
  const buckets = await recordsOf(call, await chosenBuckets(call, input.buckets));
  const report = await reportOf(call, buckets, found, isAll);
  if (report.differences > 0 && !input.force)
    return { ...report, isFinished: false, otherBuckets: 0 };
  if (isAll)
    await documents.sources.update(SOURCE, (now) => now && { ...now, takesAllBuckets: false });
  for (const [name, record] of buckets) await closeBucket({ ...call, documents }, name, record);
  const others = [...documents.buckets.all().keys()].filter(
    (name) => !buckets.some(([each]) => each === name),
  );
  if (others.length === 0) await documents.sources.update(SOURCE, () => null);
  return { ...report, isFinished: true, otherBuckets: others.length };
}

/** Queues each of `keys` for import unless it is imported already. Returns the number queued. */
export async function addKeys(call: Call, { bucket, keys }: Fields<typeof KEY_LIST>) {
  const { metadata, view } = call;
  const documents = new ImportDocuments(call);
  const { bucketId } = (await documents.buckets.read(bucket)) ?? {};
  // Not an error: the operator's key list may include buckets that are not being imported.
  if (bucketId === undefined) return { missing: 0, isImported: false };
  const missing = await mapLimited(keys, KEYS_IN_PARALLEL, async (key) => {
    const address = { bucketId, key };
    const group = indexGroupOfKey(address, view.map().settings.indexGroups);
    const query = { ...address, versionId: null, withBody: false };
    if ((await metadata.queryIndex(group, 'GetVersion', query))?.head.isImported === true) return 0;
    await metadata.index(group, 'ReportImportedKey', { ...address, report: UNSEEN });
    return 1;
  });
  await documents.sources.update(SOURCE, (now) => now && { ...now, hasKeyList: true });
  return { missing: sumOf(missing), isImported: true };
}

async function settle(
  call: Reporting,
  names: readonly string[],
  skipsVerify: boolean,
  found: Findings,
) {
  const pass = (some: readonly string[], depth: PassRequest['depth']) =>
    runPass(call, some, { depth, acceptsDeletions: false }, found);
  const verified = skipsVerify ? names : await pass(names, 'headers');
  for (let [busy, passes] = [verified, 0]; busy.length > 0; passes += 1) {
    if (passes === LAST_PASSES_MAX)
      throw refusal(`the source is still written to: ${busy.join(', ')}`, 'stop its clients first');
    const buckets = await recordsOf(call, await pass(busy, 'listing'));
    busy = buckets
      .filter(
        ([, { last }]) =>
          last !== null && last.counts.copiedVersions + last.counts.changedVersions > 0,
      )
      .map(([name]) => name);
  }
}

/**
 * Has the importer scan each bucket once more, and waits. Returns the buckets whose scan completed,
 * and reports those that keep failing in `found`.
 */
async function runPass(
  call: Reporting,
  names: readonly string[],
  wanted: Omit<PassRequest, 'id'>,
  found: Findings,
): Promise<string[]> {
  const { buckets } = new ImportDocuments(call);
  const asked = await mapLimited(names, PARALLEL_MAX, async (name) => {
    const record = await buckets.update(name, (before) => {
      if (before === null || before.isClosing) return before;
      // Reuse a running bucket scan with the same options: restarting it could lose days of work.
      const { request, running } = before;
      const isSame =
        request.depth === wanted.depth && request.acceptsDeletions === wanted.acceptsDeletions;
      const isJoined =
        isSame &&
        wanted.depth !== 'listing' &&
        running?.id === request.id &&
        request.id > (before.last?.id ?? 0);
      const id = isJoined ? request.id : request.id + 1;
      return { ...before, request: { id, ...wanted }, failure: null };
    });
    return [name, record?.isClosing === false ? record.request.id : 0] as const;
  });
  const passed: string[] = [];
  for (const [name, id] of asked) {
    const failure = await awaitPass(call, name, id);
    const advice = `the import keeps trying; \`azimuth import finish --bucket ${name} --force\` keeps what has arrived`;
    if (failure === null) passed.push(name);
    else found.differences.push({ subject: `bucket ${name}`, problem: `${failure}; ${advice}` });
  }
  return passed;
}

/** Waits for a bucket's import scan `id` to end. Returns null, or why it keeps failing. */
async function awaitPass(call: Reporting, name: string, id: number): Promise<string | null> {
  const { buckets } = new ImportDocuments(call);
  for (;;) {
    const record = await buckets.read(name);
    if (record === null || (record.last?.id ?? 0) >= id) return null;
    requireRunning(call);
    if ((await call.view.bucket(name))?.bucketId !== record.bucketId)
      throw refusal(`the bucket ${name} was not created`, 'run `azimuth import start` again');
    if (record.failure !== null && record.failure.count >= FAILURES_MAX)
      return `it was not compared: ${record.failure.reason}`;
    await call.clock.sleep(VIEW_POLL_MS);
  }
}

function requireRunning({ view, clock }: Reporting): void {
  if (isPaused(view, 'import', clock.wallMs()))
    throw refusal('the import is paused', 'see `azimuth jobs list`');
}

/** Imports the buckets and user changes that have appeared in the source store. */
async function followSource(call: Reporting, record: SourceRecord, found: Findings) {
  requireRunning(call);
  const documents = new ImportDocuments(call);
  const opened = openSource(record, { ...call, rootKey: await requireRootKey(call) });
  const identities = await using(opened, async (source) => {
    await openNewBuckets({ ...call, documents, source });
    return followIdentities(call, source, record, 'follow');
  });
  found.notes.push(...(identities?.notes ?? []));
  found.differences.push(...(identities?.differences ?? []));
}

/** Reports how `buckets` differ from the source; with `isAll`, also any unimportable buckets. */
async function reportOf(
  call: Reporting,
  buckets: readonly Named[],
  found: Findings,
  isAll: boolean,
) {
  const source = await requireSource(call);
  const unfinished = buckets
    .filter(([, { last }]) => last === null)
    .map(([name, { running }]) =>
      bucketNote(name, `keys after ${JSON.stringify(running?.afterKey ?? '')} were never copied`),
    );
  const leftOut = [
    ...found.differences,
    ...(isAll ? source.notes : []),
    ...unfinished,
    ...buckets.flatMap(disagreementsOf),
  ];
  let differences = leftOut.length;
  await call.report(leftOut);
  for await (const problems of problemsOf(call, buckets)) {
    differences += problems.length;
    if (problems.length > 0) await call.report(problems);
  }
  const sum = (name: 'versions' | 'bytes'): number =>
    sumOf(
      buckets.map(
        ([, { last }]) => (name === 'bytes' ? last?.counts.bytes : last?.counts.versions) ?? 0,
      ),
    );
  return {
    ...{ buckets: buckets.length, versions: sum('versions'), bytes: sum('bytes'), differences },
    notes: [...blindSpotsOf(source), ...found.notes, ...buckets.flatMap(notesOf)],
  };
}

async function recordsOf(call: Reporting, names: readonly string[]): Promise<Named[]> {
  const { buckets } = new ImportDocuments(call);
  const records = await mapLimited(names, PARALLEL_MAX, async (name): Promise<Named[]> => {
    const record = await buckets.read(name);
    return record === null ? [] : [[name, record]];
  });
  return records.flat();
}

/** The named buckets, or all being imported. @throws StoreError NOT_FOUND for any other name */
async function chosenBuckets(call: Reporting, named: readonly string[]): Promise<string[]> {
  // Query the buckets, because the cached cluster view may lack one whose import just began.
  const all = (await listBuckets(call)).filter(isImporting).map(({ name }) => name);
  const known = new Set([...all, ...new ImportDocuments(call).buckets.all().keys()]);
  const unknown = named.find((name) => !known.has(name));
  if (unknown !== undefined)
    throw new StoreError('NOT_FOUND', { reason: `the bucket ${unknown} is not being imported` });
  return [...(named.length > 0 ? new Set(named) : known)];
}

async function requireSource(call: Call): Promise<SourceRecord> {
  const source = await new ImportDocuments(call).sources.read(SOURCE);
  if (source !== null) return source;
  throw new StoreError('NOT_FOUND', {
    reason: 'no import runs',
    hint: 'see `azimuth import start`',
  });
}
