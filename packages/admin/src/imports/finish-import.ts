/** The proof at the end of an import, and its end. */
import { isImporting } from '@azimuth/bucket-rules';
import { hasCode, mapLimited, StoreError, sumOf, systemRandom } from '@azimuth/common';
import type { ImportNote } from '@azimuth/identity';
import {
  bucketNote,
  closeBucket,
  ImportDocuments,
  openNewBuckets,
  openSource,
  SOURCE,
  UNSEEN,
} from '@azimuth/import';
import type { BucketImport, PassRequest, SourceRecord } from '@azimuth/import';
import { isPaused } from '@azimuth/jobs';
import { KEY_BYTES_MAX } from '@azimuth/messages';
import { indexGroupOfKey } from '@azimuth/records';
import * as z from 'zod';

import { listBuckets } from '../buckets/bucket-records';
import { PARALLEL_MAX, requireRootKey, VIEW_POLL_MS } from '../cluster-access';
import { flag, text } from '../operation';
import type { Call, Fields } from '../operation';
import { followIdentities } from './follow-identities';
import { notesOf, problemsOf } from './import-status';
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

/** Each step is a difference between the two sides. */
type Reporting = Call<ImportNote>;
type Named = readonly [name: string, record: BucketImport];

/** Has a pass compare each version with the source, and mend what it can. */
export async function verifyImport(call: Reporting, input: Fields<typeof VERIFY>) {
  const source = await requireSource(call);
  const notes = await followSource(call, source);
  const names = await chosenBuckets(call, input.buckets);
  const depth = input.bytes ? 'bytes' : 'headers';
  const buckets = await runPass(call, names, { depth, acceptsDeletions: input.acceptDeletions });
  return reportOf(call, buckets, notes, input.buckets.length === 0);
}

/**
 * Verifies, follows the last changes, and then lets go of the source for good.
 *
 * @throws StoreError PRECONDITION_FAILED, unless `force`, when the source fails or still changes
 */
export async function finishImport(call: Reporting, input: Fields<typeof FINISH>) {
  const documents = new ImportDocuments(call);
  const source = await requireSource(call);
  let notes: ImportNote[] = [];
  try {
    notes = await followSource(call, source);
    await settle(call, await chosenBuckets(call, input.buckets), input.skipVerify);
  } catch (error) {
    if (!input.force || !hasCode(error, 'PRECONDITION_FAILED', 'INVALID_ARGUMENT')) throw error;
    notes.push({
      subject: 'the import',
      problem: `it ends unchecked: ${String(error.detail['reason'])}`,
    });
  }
  const isAll = input.buckets.length === 0;
  const buckets = await recordsOf(call, await chosenBuckets(call, input.buckets));
  const report = await reportOf(call, buckets, notes, isAll);
  if (report.differences > 0 && !input.force) return { ...report, isFinished: false };
  if (isAll)
    await documents.sources.update(SOURCE, (now) => now && { ...now, takesAllBuckets: false });
  for (const [name, record] of buckets) await closeBucket({ ...call, documents }, name, record);
  const others = [...documents.buckets.all().keys()].filter(
    (name) => !buckets.some(([each]) => each === name),
  );
  if (others.length === 0) await documents.sources.update(SOURCE, () => null);
  return { ...report, isFinished: true };
}

/** Has the next pass look at those of the keys that are not here. Returns their number. */
export async function addKeys(call: Call, { bucket, keys }: Fields<typeof KEY_LIST>) {
  const { metadata, view } = call;
  const documents = new ImportDocuments(call);
  const { bucketId } = (await documents.buckets.read(bucket)) ?? {};
  // The drives also have the keys of buckets that are not imported.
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

async function settle(call: Reporting, names: readonly string[], skipsVerify: boolean) {
  const acceptsDeletions = false;
  if (!skipsVerify) await runPass(call, names, { depth: 'headers', acceptsDeletions });
  for (let [busy, passes] = [names, 0]; busy.length > 0; passes += 1) {
    if (passes === LAST_PASSES_MAX)
      throw refusal(`the source is still written to: ${busy.join(', ')}`, 'stop its clients first');
    const buckets = await runPass(call, busy, { depth: 'listing', acceptsDeletions });
    busy = buckets
      .filter(
        ([, { last }]) =>
          last !== null && last.counts.copiedVersions + last.counts.changedVersions > 0,
      )
      .map(([name]) => name);
  }
}

/** Asks the gateway that imports for a pass over each bucket, and waits for them. */
async function runPass(
  call: Reporting,
  names: readonly string[],
  wanted: Omit<PassRequest, 'id'>,
): Promise<Named[]> {
  const { view, clock } = call;
  const { buckets } = new ImportDocuments(call);
  const asked = await mapLimited(names, PARALLEL_MAX, async (name) => {
    const record = await buckets.update(name, (before) => {
      if (before === null || before.isClosing) return before;
      // A command that was interrupted and runs again must not lose days of work.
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
  for (const [name, id] of asked)
    for (;;) {
      const record = await buckets.read(name);
      if (record === null || (record.last?.id ?? 0) >= id) break;
      if (isPaused(view, 'import', clock.wallMs()))
        throw refusal('the import is paused', 'see `azimuth jobs list`');
      if ((await view.bucket(name))?.bucketId !== record.bucketId)
        throw refusal(`the bucket ${name} was not created`, 'run `azimuth import start` again');
      if (record.failure !== null && record.failure.count >= FAILURES_MAX)
        throw refusal(`bucket ${name}: ${record.failure.reason}`, 'the import keeps trying');
      await clock.sleep(VIEW_POLL_MS);
    }
  return recordsOf(call, names);
}

/** Takes up new buckets and the changes to users. Returns what does not come along of them. */
async function followSource(call: Reporting, record: SourceRecord): Promise<ImportNote[]> {
  const documents = new ImportDocuments(call);
  const opened = openSource(record, { ...call, rootKey: await requireRootKey(call) });
  return using(opened, async (source) => {
    await openNewBuckets({ ...call, documents, source, random: systemRandom });
    return (await followIdentities(call, source, record, 'follow'))?.notes ?? [];
  });
}

/** A bucket that is left out is a difference too, when the report is about all buckets. */
async function reportOf(
  call: Reporting,
  buckets: readonly Named[],
  notes: ImportNote[],
  isAll: boolean,
) {
  const source = await requireSource(call);
  const unfinished = buckets
    .filter(([, { last }]) => last === null)
    .map(([name, { running }]) =>
      bucketNote(name, `keys after ${JSON.stringify(running?.afterKey ?? '')} were never copied`),
    );
  const leftOut = [...(isAll ? source.notes : []), ...unfinished];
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
    notes: [...blindSpotsOf(source), ...notes, ...buckets.flatMap(notesOf)],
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

/** @throws StoreError NOT_FOUND for a bucket that is not being imported */
async function chosenBuckets(call: Reporting, named: readonly string[]): Promise<string[]> {
  // The view may lack a bucket that was opened a moment ago.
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
