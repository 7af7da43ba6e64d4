import type { ImportNote } from '@azimuth/iam';
import { bucketNote, hasShrunk, ImportDocuments, importedKeys, SOURCE } from '@azimuth/jobs';
import type { BucketImport } from '@azimuth/jobs';
import { isPaused } from '@azimuth/runtime';

import type { Call } from '../operation';
import { blindSpotsOf } from './stated-source';

const SHOWN_PROBLEMS_MAX = 100;
/** Most per-key import records that one status call reads. There can be millions. */
const READ_RECORDS_MAX = 10_000;
const SHRUNK =
  'the source has lost many versions, so we remove none; if that is right, run `azimuth import verify --accept-deletions`';
const OMITTED =
  "the source's listing of all versions omits this key, so it may omit others that no request finds; verify again, which pages differently";
const PHANTOM =
  'the source lists this key, but does not serve it; if it was deleted meanwhile, verify again';

/** Returns the import's progress and problems, or null if no import is running. */
export async function importStatus(call: Call) {
  const documents = new ImportDocuments(call);
  const source = await documents.sources.read(SOURCE);
  if (source === null) return null;
  const buckets = [...documents.buckets.all()];
  const problems = buckets.flatMap(disagreementsOf).slice(0, SHOWN_PROBLEMS_MAX);
  let hasMoreProblems = false;
  let recordsCount = 0;
  for await (const ofKey of problemsOf(call, buckets)) {
    hasMoreProblems =
      (recordsCount += 1) > READ_RECORDS_MAX || problems.length >= SHOWN_PROBLEMS_MAX;
    if (hasMoreProblems) break;
    problems.push(...ofKey);
  }
  const { endpoint, isMinio, takesAllBuckets, bytesPerSecond } = source;
  return {
    ...{ endpoint, isMinio, takesAllBuckets, bytesPerSecond, problems, hasMoreProblems },
    isPaused: isPaused(call.view, 'import', call.clock.wallMs()),
    buckets: buckets.map(([name, record]) => summaryOf(call, name, record)),
    notes: [...blindSpotsOf(source), ...source.notes, ...buckets.flatMap(notesOf)],
  };
}

function summaryOf({ view }: Call, name: string, record: BucketImport) {
  const { bucketId, running, last, failure, isClosing } = record;
  const isMissing = !isClosing && view.knownBucket(name)?.bucketId !== bucketId;
  const { versions, bytes } = (last ?? running)?.counts ?? { versions: 0, bytes: 0 };
  return {
    ...{ name, state: stateOf(record), versions, bytes },
    afterKey: running?.afterKey ?? null,
    /** Everything that the source listed at this time is imported or reported as a problem. */
    completeAsOfMs: last && last.startedMs,
    failure: isMissing
      ? 'it was not created; run `azimuth import start` again'
      : failure && failure.reason,
  };
}

function stateOf({ isClosing, last, running }: BucketImport) {
  if (isClosing) return 'finishing';
  if (last === null) return 'copying';
  return running === null || running.depth === 'listing' ? 'following' : 'verifying';
}

export function notesOf([name, record]: readonly [string, BucketImport]): ImportNote[] {
  const { notes, remarks, last, peakVersions } = record;
  const shrunk = last !== null && hasShrunk(peakVersions, last) ? [SHRUNK] : [];
  return [...shrunk, ...notes, ...remarks].map((note) => bucketNote(name, note));
}

/** Reports the keys that the import source serves but does not list, or the reverse. */
export function disagreementsOf([name, record]: readonly [string, BucketImport]): ImportNote[] {
  const { omittedKeys = [], phantomKeys = [] } = record;
  return [
    ...omittedKeys.map((key) => keyNote(name, key, OMITTED)),
    ...phantomKeys.map((key) => keyNote(name, key, PHANTOM)),
  ];
}

/** Yields the recorded import problems of these buckets, one batch per object key. */
export async function* problemsOf(
  call: Call,
  buckets: readonly (readonly [string, BucketImport])[],
): AsyncGenerator<readonly ImportNote[]> {
  for (const [name, record] of buckets)
    for await (const { key, report } of importedKeys(call, record, null, call.signal)) {
      const problems =
        report?.problems.length === 0 ? ['it has not arrived yet'] : report?.problems;
      yield (problems ?? []).map((problem) => keyNote(name, key, problem));
    }
}

export function keyNote(bucket: string, key: string, problem: string): ImportNote {
  return { subject: `${bucket}/${key}`, problem };
}
