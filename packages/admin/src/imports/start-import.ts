import { invalidArgument, mapLimited, encryptText, sumOf } from '@azimuth/common';
import type { ImportNote } from '@azimuth/iam';
import {
  bucketNote,
  ImportDocuments,
  inspectBucket,
  isSameSource,
  listBuckets,
  listKeys,
  openBucket,
  openNewBuckets,
  planKey,
  SOURCE,
  sourceSecretPurpose,
} from '@azimuth/jobs';
import type { SourceRecord, SourceStore } from '@azimuth/jobs';
import * as z from 'zod';

import { PARALLEL_MAX, requireRootKey } from '../cluster-access';
import { flag } from '../operation';
import type { Call, Fields } from '../operation';
import { followIdentities } from './follow-identities';
import type { FollowedIdentities } from './follow-identities';
import { keyNote } from './import-status';
import { MINIO_CLIENT_NOTES } from './minio-client-notes';
import { blindSpotsOf, connectSource, refusal, STATED_SOURCE, using } from './stated-source';

const ONLY_NAMED = {
  subject: 'the import',
  problem: 'it keeps to the buckets that were named; add others with --bucket',
};

const OTHER_STORE = 'this is another store: it has none of the imported versions that we asked for';

export const START = {
  ...STATED_SOURCE,
  /** Copy rate limit; null for none. Default: unchanged. */
  bytesPerSecond: z
    .int()
    .min(64 * 1024)
    .nullable()
    .optional(),
  ignoreEtags: flag,
  /** Confirms that a changed endpoint is still the same source store, at a new address. */
  moved: flag,
  /** Imports the source's users even if that overwrites local changes. */
  overwriteIdentities: flag,
};

/** Dry run of an import. Calls `call.report` with whatever cannot be imported. */
export async function planImport(call: Call<ImportNote>, stated: Fields<typeof STATED_SOURCE>) {
  const { source, found } = await connectSource(call, stated);
  return using(source, async () => {
    const names =
      stated.buckets.length > 0 ? stated.buckets : await listBuckets(source, call.signal);
    const running = await new ImportDocuments(call).sources.read(SOURCE);
    const name = running?.endpoint === found.endpoint ? running.name : found.endpoint;
    const identities = await followIdentities(call, source, { ...found, name }, 'dry-run');
    await call.report([
      ...blindSpotsOf({ ...found, hasKeyList: false }),
      ...(found.isMinio ? MINIO_CLIENT_NOTES : []),
      ...(identities?.differences ?? []),
      ...(identities?.notes ?? []),
    ]);
    const buckets = await mapLimited(names, PARALLEL_MAX, (bucket) =>
      surveyBucket(call, source, bucket),
    );
    return { isMinio: found.isMinio, identities: identities?.counts ?? null, buckets };
  });
}

async function surveyBucket(call: Call<ImportNote>, source: SourceStore, name: string) {
  const documents = new ImportDocuments(call);
  const settings = await inspectBucket({ ...call, documents, source }, name);
  const isLeftOut = typeof settings === 'string';
  const survey = { name, isLeftOut, keys: 0, versions: 0, bytes: 0 };
  await call.report(
    (isLeftOut ? [settings] : settings.notes).map((note) => bucketNote(name, note)),
  );
  if (isLeftOut) return survey;
  for await (const { key, versions } of listKeys(source, { bucket: name }, call.signal)) {
    survey.keys += 1;
    survey.versions += versions.length;
    survey.bytes += sumOf(versions.map(({ sizeBytes }) => sizeBytes));
    // This dry run must not report an ETag that the listing omits: an import gets it by HEAD.
    const there = versions.map((entry) => ({ ...entry, etag: entry.etag || 'unlisted' }));
    const { problems } = planKey({ there, here: [], nowMs: call.clock.wallMs() });
    if (problems.length > 0) await call.report(problems.map((each) => keyNote(name, key, each)));
  }
  return survey;
}

/**
 * Begins an import, or updates the running one with new credentials, rate limit or buckets.
 *
 * @throws StoreError PRECONDITION_FAILED, before any change, when the source or a named bucket
 *   cannot be read, when such a bucket exists here, and when an import from another source runs
 */
export async function startImport(call: Call, input: Fields<typeof START>) {
  const rootKey = await requireRootKey(call);
  const wantsIdentities = input.identities ?? (input.overwriteIdentities || undefined);
  const { source, found } = await connectSource(call, { ...input, identities: wantsIdentities });
  const documents = new ImportDocuments(call);
  const opening = { ...call, documents, source };
  const requireEach = (reasonOf: (name: string) => Promise<unknown>) =>
    mapLimited(input.buckets, PARALLEL_MAX, async (name) => {
      const reason = await reasonOf(name);
      if (typeof reason === 'string')
        throw refusal(`the bucket ${name} cannot be imported: ${reason}`);
    });
  const sealedSecretKey = encryptText(
    rootKey,
    sourceSecretPurpose(found.endpoint),
    input.secretKey,
  );
  const next = (before: SourceRecord | null): SourceRecord => {
    if (before !== null && before.endpoint !== found.endpoint && !input.moved)
      throw refusal(
        `an import from ${before.endpoint} runs`,
        'finish it, or pass --moved if this is the same store',
      );
    const isAll = input.buckets.length === 0;
    const { bytesPerSecond = before?.bytesPerSecond ?? null } = input;
    const first = { takesAllBuckets: isAll, hasKeyList: false, finishedBuckets: [], notes: [] };
    return {
      name: found.endpoint,
      ...{ ...first, ...before, ...found, sealedSecretKey, bytesPerSecond },
      takesIdentities: wantsIdentities ?? before?.takesIdentities ?? found.takesIdentities,
      checksEtags: !input.ignoreEtags && before?.checksEtags !== false,
    };
  };
  return using(source, async () => {
    const running = await documents.sources.read(SOURCE);
    const wanted = next(running);
    if (running !== null && running.endpoint !== wanted.endpoint && !(await isSameSource(opening)))
      throw refusal(OTHER_STORE, 'check the endpoint, or finish this import first');
    if (wanted.takesAllBuckets && (await listBuckets(source, call.signal)).length === 0)
      throw invalidArgument('the source shows no bucket to these keys');
    await requireEach((name) => inspectBucket(opening, name));
    await followIdentities(call, source, wanted, 'dry-run');
    await documents.sources.update(SOURCE, next);
    await requireEach((name) => openBucket(opening, name));
    await openNewBuckets(opening);
    const mode = input.overwriteIdentities ? 'overwrite' : 'follow';
    const identities = await followIdentities(call, source, wanted, mode);
    const { notes = [] } = (await documents.sources.read(SOURCE)) ?? {};
    const scope = input.buckets.length === 0 && !wanted.takesAllBuckets ? [ONLY_NAMED] : [];
    return outcomeOf(identities, [...scope, ...notes]);
  });
}

function outcomeOf(users: FollowedIdentities | null, notes: readonly ImportNote[]) {
  if (users === null) return { identities: null, notes };
  const identities = users.differences.length === 0 ? users.counts : null;
  return { identities, notes: [...notes, ...users.differences, ...users.notes] };
}
