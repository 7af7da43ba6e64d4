import type { Disagreements } from '../import-documents';
import type { KeyView } from '../keys/sync-key';

/** Limit on remembered keys that the source's listing skipped. Verification needs only one. */
const TRACKED_KEYS_MAX = 20_000;
/** Maximum example keys per kind of disagreement, because the root group stores them. */
const EXAMPLES_MAX = 5;

/** Collects the keys on which the source's listings disagree during one time slice of a pass. */
export class ListingAudit {
  /** Local keys missing from the source's listing. True if a direct lookup found the key there. */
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

  /** Records a local key that the source's listing skipped. False if too many are tracked. */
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

  /** Records whether a key that the listing skipped exists at the source after all. */
  resolveSkipped(key: string, isOmitted: boolean): void {
    if (!isOmitted) this.#skipped.delete(key);
    else if (this.#skipped.has(key)) this.#skipped.set(key, true);
  }

  /** Records a listed key as a phantom if looking it up found no version on either side. */
  resolveListed(key: string, { there, here }: KeyView): void {
    if (there.length + here.length === 0 && this.#phantoms.size < EXAMPLES_MAX)
      this.#phantoms.add(key);
  }

  disagreements(): Required<Disagreements> {
    const omitted = [...this.#skipped].flatMap(([key, exists]) => (exists ? key : []));
    return { omittedKeys: omitted.slice(0, EXAMPLES_MAX), phantomKeys: [...this.#phantoms] };
  }
}
