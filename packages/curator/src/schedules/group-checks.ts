import { hasCode, tryAll } from '@azimuth/common';
import type { PlacementGroup } from '@azimuth/placement';
import type { CheckKind, GroupCheck } from '@azimuth/records';

import type { CuratorContext } from '../curator-context';
import { indexGroupOfBlob } from '../outbox';
import type { IndexOutage } from '../repair/index-outage';

/** Checkpoint interval of a placement group check: the most work that a new curator repeats. */
const SAVE_INTERVAL_MS = 10_000;

/** One consistency check of a placement group. It saves its progress in the root Raft group. */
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

  /** The blob creation time at which the placement group's consistency check resumes. */
  get fromMs(): number {
    return this.#check.fromMs;
  }

  /** True once a blob was skipped. No more progress is then saved, so a later run covers it. */
  get isPartial(): boolean {
    return this.#isPartial;
  }

  /** True if the blob must be skipped as its metadata is unavailable. That sets `isPartial`. */
  readonly skips = (blobId: string): boolean => {
    const isSkipped = this.#outage.groups.includes(indexGroupOfBlob(this.#context, blobId));
    this.#isPartial ||= isSkipped;
    return isSkipped;
  };

  /** Notes that all blobs created before `fromMs` are checked, and checkpoints periodically. */
  readonly reached = async (fromMs: number): Promise<void> => {
    if (this.#context.clock.monotonicMs() - this.#savedMs >= SAVE_INTERVAL_MS)
      await this.interrupt(fromMs);
  };

  /** Saves this check as unfinished, to resume with the blobs created at or after `fromMs`. */
  interrupt(fromMs: number): Promise<void> {
    return this.#save({ ...this.#check, fromMs });
  }

  /** Marks this shard scan as done. The next one covers blobs created at or after `fromMs`. */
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

/** Lists which placement groups are due for a background check of one of these `kinds`. */
export function dueChecks(
  context: CuratorContext,
  kinds: readonly CheckKind[],
  periodMs: number | null,
) {
  const query = { kinds, periodMs, nowMs: context.leaderNowMs() };
  return context.metadata.queryRoot('ListDueChecks', query, { signal: context.signal });
}

/**
 * Runs consistency checks of placement groups, and throws any failure only after trying all. Checks
 * that need a newer cluster map than ours, or are requested again meanwhile, run again later.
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
