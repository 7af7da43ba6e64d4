import { hasCode, tryAll } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';
import type { CheckKind, GroupCheck } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob } from '../outbox';
import type { IndexOutage } from '../repair/index-outage';

/** A new curator repeats at most this much work on each group. */
const SAVE_INTERVAL_MS = 10_000;

/** One pass of a check over one placement group. It keeps its progress in the root group. */
export class CheckPass {
  readonly group: PlacementGroup;
  readonly #context: CuratorContext;
  readonly #check: GroupCheck;
  readonly #outage: IndexOutage;
  #savedMs: number;
  #isPartial = false;

  constructor(context: CuratorContext, group: PlacementGroup, check: GroupCheck) {
    this.group = group;
    this.#context = context;
    this.#check = check;
    this.#outage = context.progress.indexOutage;
    this.#savedMs = context.clock.monotonicMs();
  }

  get kind(): CheckKind {
    return this.#check.kind;
  }

  /** The pass begins with the blobs that were created at this time. */
  get fromMs(): number {
    return this.#check.fromMs;
  }

  /** True once a blob was skipped. The pass then stores no progress, so its check stays due. */
  get isPartial(): boolean {
    return this.#isPartial;
  }

  /** True for a blob whose index group is unavailable. That makes the pass partial. */
  readonly skips = (blobId: string): boolean => {
    const isSkipped = this.#outage.groups.includes(indexGroupOfBlob(this.#context, blobId));
    this.#isPartial ||= isSkipped;
    return isSkipped;
  };

  /** Notes that all blobs before `fromMs` are checked. Stores that from time to time. */
  readonly reached = async (fromMs: number): Promise<void> => {
    if (this.#context.clock.monotonicMs() - this.#savedMs >= SAVE_INTERVAL_MS)
      await this.interrupt(fromMs);
  };

  /** Leaves the check due, from `fromMs` on. */
  interrupt(fromMs: number): Promise<void> {
    return this.#save({ ...this.#check, fromMs });
  }

  /** @param fromMs where the next pass begins */
  finish(fromMs = 0): Promise<void> {
    return this.#save({ ...this.#check, fromMs, doneMs: Math.floor(this.#context.leaderNowMs()) });
  }

  async #save(check: GroupCheck): Promise<void> {
    if (this.#isPartial) return;
    const { metadata, clock, signal } = this.#context;
    await metadata.root('SaveGroupCheck', check, { signal });
    this.#savedMs = clock.monotonicMs();
  }
}

/** Asks the root group which checks are due; see the query `ListDueChecks`. */
export function dueChecks(
  context: CuratorContext,
  kinds: readonly CheckKind[],
  periodMs: number | null,
) {
  const query = { kinds, periodMs, nowMs: context.leaderNowMs() };
  return context.metadata.queryRoot('ListDueChecks', query, { signal: context.signal });
}

/**
 * Runs a pass for each check. A failed pass does not stop the others; its error is thrown at the
 * end. A check stays due when the view lacks its event, or when a new event overtakes its pass.
 */
export async function runChecks(
  context: CuratorContext,
  checks: readonly GroupCheck[],
  parallelMax: number,
  run: (pass: CheckPass) => Promise<void>,
): Promise<void> {
  await tryAll(checks, parallelMax, async (check) => {
    const { version, groups } = context.view.map();
    const group = groups.get(check.pgId);
    if (group === undefined || version < check.mapVersion || context.signal.aborted) return;
    const { indexOutage } = context.progress;
    if (indexOutage.isDeferred(check)) return;
    const pass = new CheckPass(context, group, check);
    await run(pass).catch((error: unknown) => {
      if (!hasCode(error, 'PRECONDITION_FAILED')) throw error;
    });
    if (pass.isPartial) indexOutage.defer(check);
  }).finally(() => context.signal.throwIfAborted());
}
