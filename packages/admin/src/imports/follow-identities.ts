/** The users of a MinIO. They are followed only while that cannot undo what an operator did. */
import { clusterRootPrincipal } from '@azimuth/access';
import { isImporting } from '@azimuth/bucket-rules';
import { invalidArgument } from '@azimuth/common';
import { importMinioIdentities, readMinioIdentities } from '@azimuth/identity';
import type { IdentityImport, ImportNote } from '@azimuth/identity';
import { ImportDocuments, SOURCE, SourceError } from '@azimuth/import';
import type { SourceRecord, SourceStore } from '@azimuth/import';

import { listBuckets } from '../buckets/bucket-records';
import { requireRootKey } from '../cluster-access';
import type { Call } from '../operation';

const NAMED_BUCKETS_MAX = 5;

type Source = Pick<SourceRecord, 'takesIdentities' | 'accessKey'>;
type Announced = NonNullable<SourceRecord['identities']>;

class NotFollowed extends Error {}

export interface FollowedIdentities {
  readonly counts: Omit<IdentityImport, 'notes'>;
  readonly notes: readonly ImportNote[];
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
  { takesIdentities, accessKey }: Source,
  mode: 'dry-run' | 'follow' | 'overwrite',
): Promise<FollowedIdentities | null> {
  if (!takesIdentities) return null;
  const exported = await exportOf(call, source);
  const root = clusterRootPrincipal(call.view.map().settings.clusterId);
  const context = { ...call, rootKey: await requireRootKey(call) };
  const options = { accountId: root.accountId, sourceAccessKey: accessKey };
  const { notes: own, ...counts } = await importMinioIdentities(context, exported, {
    ...options,
    dryRun: true,
  });
  const notes = [...(await exposedBuckets(call, root.canonicalId)), ...own];
  if (mode === 'dry-run') return { counts, notes, differences: [] };
  const count = counts.users + counts.serviceAccounts;
  const announce = (digests: readonly string[]) =>
    new ImportDocuments(call).sources.update(SOURCE, (now) => {
      if (mode === 'follow') requireFollowable(now?.identities, { digests, count });
      return now && { ...now, identities: { digests, count } };
    });
  try {
    await importMinioIdentities(context, exported, { ...options, dryRun: false, announce });
    return { counts, notes, differences: [] };
  } catch (error) {
    if (!(error instanceof NotFollowed)) throw error;
    const problem = `they are no longer followed, because ${error.message}; \`azimuth import start --identities\` overwrites them with those of the source, and \`--no-identities\` keeps them`;
    return { counts, notes, differences: [{ subject: 'the users', problem }] };
  }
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
function requireFollowable(before: Announced | undefined, { digests, count }: Announced): void {
  if (before === undefined) return;
  if (count < before.count / 2)
    throw new NotFollowed(`the source has only ${count} of its ${before.count} keys`);
  if (!before.digests.includes(digests[0] ?? '')) throw new NotFollowed('some were changed here');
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
