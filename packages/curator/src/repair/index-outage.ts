import type { GroupCheck } from '@azimuth/records';

/**
 * Tracks the index groups that were unavailable at the last scan for repair work. A placement group
 * check that is blocked only by them stays due, but is not retried until that set changes.
 */
export class IndexOutage {
  readonly groups: readonly string[];
  /** By `pgId/kind`, the revision of each placement group check that waits for an index group. */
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
