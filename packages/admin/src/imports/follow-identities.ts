/** The users of a MinIO. They are followed only while that cannot undo what an operator did. */
import { hash } from 'node:crypto';

import { clusterRootPrincipal } from '@azimuth/access';
import { isImporting } from '@azimuth/bucket-rules';
import { invalidArgument } from '@azimuth/common';
import { importMinioIdentities, readIdentities, readMinioIdentities } from '@azimuth/identity';
import type { IdentityImport, ImportNote } from '@azimuth/identity';
import { ImportDocuments, SOURCE, SourceError } from '@azimuth/import';
import type { SourceRecord, SourceStore } from '@azimuth/import';

import { listBuckets } from '../buckets/bucket-records';
import { requireRootKey } from '../cluster-access';
import type { Call } from '../operation';

const NAMED_BUCKETS_MAX = 5;

type Source = Pick<SourceRecord, 'takesIdentities' | 'accessKey' | 'identities'>;

export interface FollowedIdentities extends IdentityImport {
  /** Not empty when they were not followed. A key that the source has revoked then works here. */
  readonly differences: readonly ImportNote[];
}

/**
 * Makes the users of the root account those of the source. Null when the import has none.
 *
 * @param mode `overwrite` also undoes changes here, and follows a source that has lost its users
 */
export async function followIdentities(
  call: Call,
  source: SourceStore,
  { takesIdentities, accessKey, identities: before }: Source,
  mode: 'dry-run' | 'follow' | 'overwrite',
): Promise<FollowedIdentities | null> {
  if (!takesIdentities) return null;
  const exported = await exportOf(call, source);
  const root = clusterRootPrincipal(call.view.map().settings.clusterId);
  const context = { ...call, rootKey: await requireRootKey(call) };
  const options = { accountId: root.accountId, sourceAccessKey: accessKey };
  const planned = await importMinioIdentities(context, exported, { ...options, dryRun: true });
  const notes = [...(await exposedBuckets(call, root.canonicalId)), ...planned.notes];
  if (mode === 'dry-run') return { ...planned, notes, differences: [] };
  const count = planned.users + planned.serviceAccounts;
  const reason = mode === 'follow' ? await whyNotFollowed(call, before, count) : null;
  if (reason !== null) {
    const problem = `they are no longer followed, because ${reason}; \`azimuth import start --identities\` overwrites them with those of the source, and \`--no-identities\` keeps them`;
    return { ...planned, notes, differences: [{ subject: 'the users', problem }] };
  }
  await importMinioIdentities(context, exported, { ...options, dryRun: false });
  const identities = { digest: await digestOfImported(call), count };
  await new ImportDocuments(call).sources.update(SOURCE, (now) => now && { ...now, identities });
  return { ...planned, notes, differences: [] };
}

async function exportOf({ signal }: Call, source: SourceStore) {
  try {
    const { body } = await source.send({ bucket: 'minio', key: 'admin/v3/export-iam' }, signal);
    return readMinioIdentities(body);
  } catch (error) {
    if (!(error instanceof SourceError) || error.status !== 403) throw error;
    const hint = 'use the keys of its root, or pass --no-identities';
    throw invalidArgument(`the users of the source cannot be read: ${error.message}`, hint);
  }
}

/** A revoked key must not come back, and a source without its drives must not remove all users. */
async function whyNotFollowed(call: Call, before: Source['identities'], count: number) {
  if (before === undefined) return null;
  if (count < before.count / 2) return `the source has only ${count} of its ${before.count} keys`;
  // A run takes several commands, and we cannot tell half a run from a change by an operator.
  const isSame = before.digest === (await digestOfImported(call));
  return isSame ? null : 'some were changed here, or an earlier run was interrupted';
}

/** Without the secrets, which a new root key seals anew. */
async function digestOfImported({ metadata }: Call): Promise<string> {
  const records = (await readIdentities(metadata)).identities
    .filter(({ record }) => 'imported' in record)
    .map(({ record }) => JSON.stringify({ ...record, sealedSecretKey: undefined }));
  return hash('sha256', records.sort().join('\n'), 'base64url');
}

async function exposedBuckets(call: Call, owner: string): Promise<ImportNote[]> {
  const finished = (await new ImportDocuments(call).sources.read(SOURCE))?.finishedBuckets ?? [];
  const names = (await listBuckets(call))
    .filter((each) => each.owner === owner && !isImporting(each) && !finished.includes(each.name))
    .map(({ name }) => name);
  if (names.length === 0) return [];
  const some = names.slice(0, NAMED_BUCKETS_MAX).join(', ');
  const problem = `a policy for all buckets also covers the other buckets of the root account, such as ${some}`;
  return [{ subject: 'the users', problem }];
}
