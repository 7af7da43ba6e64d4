import type { MetadataAdministration } from '@azimuth/cluster-client';
import { assert, hasCode } from '@azimuth/common';
import type { ClusterMapDocument, IdentityChange } from '@azimuth/records';

import { CHANGES_PER_COMMIT_MAX } from './plan-declared-identities';

const CONFLICTS_MAX = 20;
/** JSON length at which a batch of identity changes is closed as one command. */
const COMMIT_LENGTH_MAX = 512 * 1024;

/** All identities, as the root leader has them now. */
export async function readIdentities(metadata: Pick<MetadataAdministration, 'watch'>) {
  const response = await metadata.watch({ since: 0, waitMs: 0, withIdentities: true });
  assert(response.kind === 'full', 'a first watch without the whole map');
  return response.map;
}

/**
 * Reads all IAM identities, passes them to `plan`, and commits the changes that it returns, in
 * ordered batches. A conflict restarts this, so `plan` must omit changes that are already applied.
 * Returns the last plan.
 *
 * @throws the errors of `plan` and of the command `CommitIdentities`
 */
export async function changeIdentities<Plan extends { changes: readonly IdentityChange[] }>(
  metadata: Pick<MetadataAdministration, 'root' | 'watch'>,
  plan: (map: ClusterMapDocument) => Plan | Promise<Plan>,
): Promise<Plan> {
  for (let conflicts = 0; ; conflicts += 1) {
    const map = await readIdentities(metadata);
    const planned = await plan(map);
    let revision = map.identityRevision;
    try {
      for (const changes of commitsOf(planned.changes)) {
        const args = { expectedRevision: revision, changes };
        ({ revision } = await metadata.root('CommitIdentities', args));
      }
      return planned;
    } catch (error) {
      if (!hasCode(error, 'PRECONDITION_FAILED') || conflicts === CONFLICTS_MAX) throw error;
    }
  }
}

/** Splits changes into batches that each fit in one CommitIdentities command. */
export function* commitsOf(changes: readonly IdentityChange[]): Generator<IdentityChange[]> {
  let [commit, length] = [[] as IdentityChange[], 0];
  for (const change of changes) {
    length += JSON.stringify(change).length;
    if (commit.push(change) < CHANGES_PER_COMMIT_MAX && length < COMMIT_LENGTH_MAX) continue;
    yield commit;
    [commit, length] = [[], 0];
  }
  if (commit.length > 0) yield commit;
}
