import type { GroupCheck } from '@azimuth/records';

/**
 * The unavailable index groups (metadata partitions), and the placement group consistency checks
 * that need them. Those checks are not retried until the set of unavailable index groups changes.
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
