import type { MetadataAdministration } from '@azimuth/clients';
import { assert, hasCode } from '@azimuth/common';
import type { IdentityChange, IdentityEntry } from '@azimuth/records';

const CHANGES_PER_COMMIT_MAX = 1_000;
const CONFLICTS_MAX = 20;

/** All identities, as the root leader has them now. */
export async function readIdentities(metadata: Pick<MetadataAdministration, 'watch'>) {
  const answer = await metadata.watch({ since: 0, waitMs: 0, withIdentities: true });
  assert(answer.kind === 'full', 'a first watch without the whole map');
  return answer.map;
}

/**
 * Commits what `change` returns for each identity, and returns the number of changes. After a
 * conflict it reads all identities again, so `change` must return null for one that is done.
 *
 * @throws the errors of `change` and of the command `CommitIdentities`
 */
export async function changeIdentities(
  metadata: Pick<MetadataAdministration, 'root' | 'watch'>,
  change: (entry: IdentityEntry) => IdentityChange | null,
): Promise<number> {
  let count = 0;
  for (let conflicts = 0; ; conflicts += 1) {
    const { identities, identityRevision } = await readIdentities(metadata);
    const left = identities.flatMap((entry) => change(entry) ?? []);
    let revision = identityRevision;
    try {
      while (left.length > 0) {
        const changes = left.splice(0, CHANGES_PER_COMMIT_MAX);
        ({ revision } = await metadata.root('CommitIdentities', {
          expectedRevision: revision,
          changes,
        }));
        count += changes.length;
      }
      return count;
    } catch (error) {
      if (!hasCode(error, 'PRECONDITION_FAILED') || conflicts === CONFLICTS_MAX) throw error;
    }
  }
}
