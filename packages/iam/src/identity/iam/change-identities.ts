import type { MetadataAdministration } from '@azimuth/cluster-client';
import { assert, hasCode } from '@azimuth/common';
import type { ClusterMapDocument, IdentityChange } from '@azimuth/records';

import { CHANGES_PER_COMMIT_MAX } from './plan-declared-identities';

const CONFLICTS_MAX = 20;
/** A command ends with the change that makes its JSON longer than this. */
const COMMIT_LENGTH_MAX = 512 * 1024;

/** All identities, as the root leader has them now. */
export async function readIdentities(metadata: Pick<MetadataAdministration, 'watch'>) {
  const answer = await metadata.watch({ since: 0, waitMs: 0, withIdentities: true });
  assert(answer.kind === 'full', 'a first watch without the whole map');
  return answer.map;
}

/**
 * Commits the changes of a plan in their order, with as many commands as they need. This is for
 * operators, who have no view of the identities. After a conflict it reads them and plans again,
 * so a plan must leave out what is done. Returns the last plan.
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

/** The changes of each command. */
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
