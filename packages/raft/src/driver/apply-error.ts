import type { FailedEntry } from '@azimuth/records';

/** A bug kept a committed entry from applying. The state is intact, as of the previous entry. */
export class ApplyError extends Error {
  override readonly name = 'ApplyError';
  readonly entry: FailedEntry;
  /** The results of the entries that were applied before the failing one, in the same batch. */
  readonly results: readonly unknown[];

  constructor(entry: FailedEntry, results: readonly unknown[], cause: unknown) {
    super(`cannot apply entry ${entry.index}, ${entry.command}: ${entry.error}`, { cause });
    this.entry = entry;
    this.results = results;
  }
}
