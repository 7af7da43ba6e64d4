import { limitReached } from '../store-error';
import { levelsOf, ShareTree } from './share-tree';

export interface SharedPlacesOptions {
  /** Name of the limit in the log. */
  readonly limit: string;
  readonly placesMax: number;
  /** The part of the places that others leave which this account may hold. */
  readonly share: (account: string) => number;
}

/** A concurrency limiter that rejects a sender above its share. See {@link ShareTree}. */
export class SharedPlaces {
  readonly #options: SharedPlacesOptions;
  readonly #places: ShareTree;

  constructor(options: SharedPlacesOptions) {
    this.#options = options;
    this.#places = new ShareTree(options.placesMax, options.share);
  }

  /** @throws StoreError OVERLOADED when no place is left for anybody. */
  requireAny(): void {
    const { limit, placesMax } = this.#options;
    const { total } = this.#places;
    if (total >= placesMax) throw limitReached(limit, total, placesMax);
  }

  /**
   * Takes places, such as one request or the bytes of its buffers. A sender that holds none may
   * take all that are free. Returns a function that gives them back.
   *
   * @throws StoreError OVERLOADED
   */
  enter(sender: string, count = 1): () => void {
    this.requireAny();
    const { limit, placesMax } = this.#options;
    for (const level of levelsOf(sender)) {
      const held = this.#places.of(level);
      const heldMax =
        held === 0 ? placesMax - this.#places.total : Math.ceil(this.#places.limitOf(level));
      if (held + count > heldMax) throw limitReached(`${limit}OfSender`, held, heldMax);
    }
    this.#places.add(sender, count);
    let left = count;
    return () => {
      this.#places.add(sender, -left);
      left = 0;
    };
  }
}
