import type { Disagreements } from '../import-documents';
import type { KeyView } from '../keys/sync-key';

/** Most keys missing from the import source's listing that are tracked in memory. */
const TRACKED_KEYS_MAX = 20_000;
/** Most example keys to store for each type of error found in the import source's listings. */
const EXAMPLES_MAX = 5;

/** Collects the keys that an import source's listings wrongly omit or include. */
export class ListingAudit {
  /** Maps each key that we have but the source did not list to whether it does exist there. */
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

  /** Records a key that we have but the source did not list. Returns false if there is no room. */
  skipped(key: string): boolean {
    if (this.#skipped.size >= TRACKED_KEYS_MAX) return false;
    this.#skipped.set(key, false);
    return true;
  }

  /** Records a key that the source listed out of order. */
  listedLate(key: string): void {
    this.#isUnordered = true;
    this.#skipped.delete(key);
  }

  /** Records the check of a key missing from the source's listing. `isOmitted`: it does exist. */
  resolveSkipped(key: string, isOmitted: boolean): void {
    if (!isOmitted) this.#skipped.delete(key);
    else if (this.#skipped.has(key)) this.#skipped.set(key, true);
  }

  /** Notes a listed key as a phantom if it has no version at the import source, nor locally. */
  resolveListed(key: string, { there, here }: KeyView): void {
    if (there.length + here.length === 0 && this.#phantoms.size < EXAMPLES_MAX)
      this.#phantoms.add(key);
  }

  disagreements(): Required<Disagreements> {
    const omitted = [...this.#skipped].flatMap(([key, exists]) => (exists ? key : []));
    return { omittedKeys: omitted.slice(0, EXAMPLES_MAX), phantomKeys: [...this.#phantoms] };
  }
}
