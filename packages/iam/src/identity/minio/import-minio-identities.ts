import { IdentityTable } from '@azimuth/cluster-client';
import type { MetadataAdministration } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';

import { clusterRootPrincipal } from '../../access/principals/credentials';
import { changeIdentities, commitsOf } from '../iam/change-identities';
import { importedDigests } from './imported-digest';
import type { MinioIdentities } from './minio-export';
import { planImportedIdentities } from './plan-imported-identities';
import type { IdentityImport } from './plan-imported-identities';
import { translateIdentities } from './translate-identities';

export interface IdentityImportContext {
  readonly metadata: Pick<MetadataAdministration, 'root' | 'watch'>;
  readonly clock: Pick<Clock, 'wallMs'>;
  /** The cluster's root keys, already verified, concatenated. The first encrypts secrets. */
  readonly rootKey: Buffer;
  /** The configured root access key id. It would shadow an imported key with the same id. */
  readonly rootAccessKeyId?: string | undefined;
  readonly random: Random;
}

export interface IdentityImportOptions {
  readonly accountId: string;
  /** Changes nothing, and returns what a real run would return. */
  readonly dryRun: boolean;
  /**
   * A stable, unique name for this MinIO deployment; at most 512 bytes. An import deletes the
   * identities that were imported earlier under this name and are missing from the new export.
   */
  readonly source: string;
  /** The key that fetched the export. If absent, MinIO root's service accounts are skipped. */
  readonly sourceAccessKey?: string;
  /**
   * Persists hashes of the imported identities, so that a later run can tell an interrupted import
   * from someone else's edit. First gets the current hash and the one expected after each commit.
   * At the end, except in a dry run, it gets only the final hash. It may throw to abort.
   */
  readonly announce?: (digests: readonly string[]) => Promise<unknown>;
}

/**
 * Imports MinIO's users, groups, service accounts and policies into an account, keeping their
 * access keys. Running it again applies later changes at the source, and completes a failed run.
 * Identities that were not imported from this source are left alone.
 *
 * @throws StoreError NOT_FOUND for an unknown account; INVALID_ARGUMENT with `detail.limit` when
 *   the cluster has no capacity left; the errors of the command `CommitIdentities`
 */
export async function importMinioIdentities(
  { metadata, clock, rootKey, rootAccessKeyId, random }: IdentityImportContext,
  identities: MinioIdentities,
  { accountId, dryRun, source, sourceAccessKey, announce }: IdentityImportOptions,
): Promise<IdentityImport> {
  const wanted = translateIdentities(identities, sourceAccessKey);
  const scope = { accountId, source, rootKey, rootAccessKeyId, random, nowMs: clock.wallMs() };
  const { result, digests } = await changeIdentities(metadata, async (map) => {
    const snapshot = IdentityTable.of(map.identityRevision, map.identities);
    const isOfCluster = accountId === clusterRootPrincipal(map.settings.clusterId).accountId;
    if (!isOfCluster && snapshot.get('account', accountId) === null)
      throw new StoreError('NOT_FOUND', { reason: `there is no account ${accountId}` });
    const plan = planImportedIdentities(wanted, { ...scope, snapshot });
    const steps = importedDigests(source, map.identities, commitsOf(plan.changes));
    await announce?.(steps);
    return dryRun ? { ...plan, changes: [], digests: [] } : { ...plan, digests: steps };
  });
  if (digests.length > 1) await announce?.(digests.slice(-1));
  return result;
}
