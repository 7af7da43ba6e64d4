import type { Disagreements } from '../import-documents';
import type { KeyView } from '../keys/sync-key';

/** One omitted key fails a verification, so a sample of this size is enough. */
const TRACKED_KEYS_MAX = 20_000;
/** The examples are stored in the root group. */
const EXAMPLES_MAX = 5;

/** Collects the keys on which the listings of the source disagree during one turn of a pass. */
export class ListingAudit {
  /** Keys that the listing has skipped so far; true once a lookup has found one at the source. */
  readonly #skipped: Map<string, boolean>;
  readonly #phantoms: Set<string>;
  #isUnordered = false;

  constructor({ omittedKeys = [], phantomKeys = [] }: Disagreements) {
    this.#skipped = new Map(omittedKeys.map((key) => [key, true]));
    this.#phantoms = new Set(phantomKeys);
  }

  /** False when the listing may be unordered, so that resuming after a key could skip others. */
  get isResumable(): boolean {
    return !this.#isUnordered && this.#skipped.size === 0;
  }

  /** Records a key that is here, and that the listing has passed over. False when too many are. */
  skipped(key: string): boolean {
    if (this.#skipped.size >= TRACKED_KEYS_MAX) return false;
    this.#skipped.set(key, false);
    return true;
  }

  /** Records a key that the listing shows after a greater one. */
  listedLate(key: string): void {
    this.#isUnordered = true;
    this.#skipped.delete(key);
  }

  /** Records the lookup of a skipped key. */
  resolveSkipped(key: string, isOmitted: boolean): void {
    if (!isOmitted) this.#skipped.delete(key);
    else if (this.#skipped.has(key)) this.#skipped.set(key, true);
  }

  /** Records the lookup of a listed key. */
  resolveListed(key: string, { there, here }: KeyView): void {
    if (there.length + here.length === 0 && this.#phantoms.size < EXAMPLES_MAX)
      this.#phantoms.add(key);
  }

  disagreements(): Required<Disagreements> {
    const omitted = [...this.#skipped].flatMap(([key, exists]) => (exists ? key : []));
    return { omittedKeys: omitted.slice(0, EXAMPLES_MAX), phantomKeys: [...this.#phantoms] };
  }
}
