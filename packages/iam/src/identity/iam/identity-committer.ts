import type { ClusterView, IdentitySnapshot, MetadataClient } from '@azimuth/cluster-client';
import { FairSemaphore, hasCode, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { IdentityChange } from '@azimuth/records';

/** The most IAM changes that one caller may have queued. */
const WAITING_MAX = 256;
/** Maximum attempts to plan and commit a change that conflicts with concurrent ones. */
const ATTEMPTS_MAX = 8;
/** How long to wait for a committed IAM change to appear in this gateway's cache. */
const SEEN_TIMEOUT_MS = 5_000;

interface CommitterOptions {
  readonly metadata: Pick<MetadataClient, 'root'>;
  readonly view: Pick<ClusterView, 'identities' | 'waitForChange'>;
  readonly clock: Clock;
}

/** Commits a gateway's IAM changes one at a time, so that they do not conflict with each other. */
export class IdentityCommitter {
  readonly view: CommitterOptions['view'];
  readonly #options: CommitterOptions;
  readonly #mutex = new FairSemaphore({ permits: 1, waitingMax: WAITING_MAX });

  constructor(options: CommitterOptions) {
    this.view = options.view;
    this.#options = options;
  }

  /**
   * Computes changes from the current IAM records and commits them atomically, starting over after
   * a concurrent change. Resolves once this gateway's cache contains them.
   *
   * @param plan must be a pure function.
   * @param sender the caller's id for fair queuing; empty for internal changes.
   * @throws what `plan` throws; StoreError PRECONDITION_FAILED after too many conflicts,
   *   OVERLOADED, INVALID_ARGUMENT with `detail.limit`, and what commands throw.
   */
  async commit<Plan extends { readonly changes: readonly IdentityChange[] }>(
    plan: (snapshot: IdentitySnapshot) => Plan,
    signal: AbortSignal,
    sender = '',
  ): Promise<Plan> {
    const early = plan(this.view.identities());
    if (early.changes.length === 0) return early;
    return this.#mutex.run(async () => {
      signal.throwIfAborted();
      for (let attempt = 1; ; attempt += 1) {
        const snapshot = this.view.identities();
        const planned = plan(snapshot);
        if (planned.changes.length === 0) return planned;
        try {
          const args = { expectedRevision: snapshot.revision, changes: planned.changes };
          const { revision } = await this.#options.metadata.root('CommitIdentities', args, {
            signal,
          });
          await this.#waitForRevision(revision, signal);
          return planned;
        } catch (error) {
          if (!hasCode(error, 'PRECONDITION_FAILED') || attempt >= ATTEMPTS_MAX) throw error;
          await this.#waitForRevision(Number(error.detail['revision']), signal);
        }
      }
    }, sender);
  }

  /** Waits for the IAM cache to reach `revision`. @throws StoreError UNAVAILABLE on timeout */
  async #waitForRevision(revision: number, signal: AbortSignal): Promise<void> {
    const { view, clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + SEEN_TIMEOUT_MS;
    while (view.identities().revision < revision) {
      signal.throwIfAborted();
      const leftMs = deadlineMs - clock.monotonicMs();
      if (leftMs <= 0) throw new StoreError('UNAVAILABLE', { reason: 'identities are behind' });
      await view.waitForChange(leftMs);
    }
  }
}
