import type { GroupCheck } from '@azimuth/records';

/**
 * The index groups (metadata partitions) that are unavailable, and the placement group checks that
 * they block. Those checks are not retried until the set of unavailable groups changes.
 */
export class IndexOutage {
  readonly groups: readonly string[];
  readonly #deferred = new Map<string, number>();

  constructor(groups: readonly string[]) {
    this.groups = groups;
  }

  defer({ pgId, kind, revision }: GroupCheck): void {
    this.#deferred.set(`${pgId}/${kind}`, revision);
  }

  isDeferred({ pgId, kind, revision }: GroupCheck): boolean {
    return this.#deferred.get(`${pgId}/${kind}`) === revision;
  }
}
