/** Synchronizes users from the MinIO being imported, unless that would undo local changes. */
import { counted, invalidArgument } from '@azimuth/common';
import {
  clusterRootPrincipal,
  importMinioIdentities,
  readIdentities,
  readMinioIdentities,
} from '@azimuth/iam';
import type { IdentityImport, ImportNote } from '@azimuth/iam';
import { ImportDocuments, SOURCE, SourceError } from '@azimuth/jobs';
import type { SourceRecord, SourceStore } from '@azimuth/jobs';
import { isImporting } from '@azimuth/s3-protocol';

import { listBuckets } from '../buckets/bucket-records';
import { requireRootKey } from '../cluster-access';
import type { Call } from '../operation';

const NAMED_BUCKETS_MAX = 5;

type Source = Pick<SourceRecord, 'name' | 'takesIdentities' | 'accessKey'>;
type Announced = NonNullable<SourceRecord['identities']>;

class NotFollowed extends Error {}

export interface FollowedIdentities {
  readonly counts: Omit<IdentityImport, 'notes'>;
  readonly notes: readonly ImportNote[];
  /** Why our users could not be synced with the source. Keys revoked there may still work here. */
  readonly differences: readonly ImportNote[];
}

/**
 * Copies the import source's users into the root account. Null if the import excludes users.
 *
 * @param mode `follow` refuses if imported users were changed locally, or the source has lost most
 *   of its users. `overwrite` copies anyway. `dry-run` only reports what `follow` would do.
 */
export async function followIdentities(
  call: Call,
  source: SourceStore,
  { name, takesIdentities, accessKey }: Source,
  mode: 'dry-run' | 'follow' | 'overwrite',
): Promise<FollowedIdentities | null> {
  if (!takesIdentities) return null;
  const exported = await exportOf(call, source);
  const root = clusterRootPrincipal(call.view.map().settings.clusterId);
  const context = { ...call, rootKey: await requireRootKey(call) };
  const options = { accountId: root.accountId, source: name, sourceAccessKey: accessKey };
  const { notes: own, ...counts } = await importMinioIdentities(context, exported, {
    ...options,
    dryRun: true,
  });
  const notes = [...(await exposedBuckets(call, root.canonicalId)), ...own];
  // The identity import stops if this count halves between runs, as MinIO may have lost its data.
  // Service accounts come and go, so they are counted only if there are no users.
  const count = counts.users || counts.serviceAccounts;
  const { sources } = new ImportDocuments(call);
  const running = await sources.read(SOURCE);
  const announced = running?.name === name ? running.identities : undefined;
  const hasImported =
    announced !== undefined ||
    (await readIdentities(call.metadata)).identities.some(({ record }) => 'imported' in record);
  const dryRun = mode === 'dry-run';
  const announce = async (digests: readonly string[]): Promise<void> => {
    if (dryRun) requireFollowable(announced, { digests, count }, hasImported);
    else
      await sources.update(SOURCE, (now) => {
        if (mode === 'follow') requireFollowable(now?.identities, { digests, count }, hasImported);
        return now && { ...now, identities: { digests, count } };
      });
  };
  try {
    await importMinioIdentities(context, exported, { ...options, dryRun, announce });
    return { counts, notes, differences: [] };
  } catch (error) {
    if (!(error instanceof NotFollowed)) throw error;
    const removal =
      counts.removedKeys > 0 ? `, and removes ${counted(counts.removedKeys, 'key')}` : '';
    const problem = `they are not followed, because ${error.message}; \`azimuth import start --overwrite-identities\` takes those of the source, also keys that were revoked here${removal}; \`--no-identities\` leaves all as it is`;
    return { counts, notes: dryRun ? notes : [], differences: [{ subject: 'the users', problem }] };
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

/**
 * Throws unless it is safe to import MinIO's users again: the local copies must provably be
 * unedited since the last import (`before`), and MinIO must still have at least half as many.
 */
function requireFollowable(
  before: Announced | undefined,
  { digests, count }: Announced,
  hasImported: boolean,
): void {
  if (before === undefined) {
    if (hasImported) throw new NotFollowed('an earlier import has brought users here');
    return;
  }
  if (count < before.count / 2)
    throw new NotFollowed(`the source has only ${count} of its ${before.count} users`);
  if (!before.digests.includes(digests[0] ?? '')) throw new NotFollowed('some were changed here');
}

async function exposedBuckets(call: Call, owner: string): Promise<ImportNote[]> {
  const finished = (await new ImportDocuments(call).sources.read(SOURCE))?.finishedBuckets ?? [];
  const names = (await listBuckets(call))
    .filter((each) => each.owner === owner && !isImporting(each) && !finished.includes(each.name))
    .map(({ name }) => name);
  if (names.length === 0) return [];
  const some = names.slice(0, NAMED_BUCKETS_MAX).join(', ');
  const problem = `their policies also hold for the other buckets of the root account, by a wildcard or by name, such as ${some}`;
  return [{ subject: 'the users', problem }];
}
