import type { GroupCheck } from '@azimuth/records';

/**
 * The index groups that failed the last repair outbox scan, and the placement group checks that are
 * blocked only on them. Those checks stay due, but repeating them would find nothing new.
 */
export class IndexOutage {
  readonly groups: readonly string[];
  /** The revision of each deferred check, by placement group and kind. */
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
