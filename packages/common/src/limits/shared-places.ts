import { limitReached } from '../store-error';
import { Tally } from './tally';

export interface SharedPlacesOptions {
  /** Name of the limit in the log. */
  readonly limit: string;
  readonly placesMax: number;
  /** The part of the places that others leave which this sender may hold. */
  readonly share: (sender: string) => number;
}

/**
 * A limited number of places. A sender's limit falls while others hold places. So busy senders end
 * up with equal parts, and leave places for a new one.
 *
 * @see Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches"
 */
export class SharedPlaces {
  readonly #options: SharedPlacesOptions;
  readonly #places = new Tally();

  constructor(options: SharedPlacesOptions) {
    this.#options = options;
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
    const { limit, placesMax, share } = this.#options;
    const held = this.#places.of(sender);
    const part = held === 0 ? 1 : share(sender);
    const heldMax = Math.ceil(part * this.#places.leftFor(sender, placesMax));
    if (held + count > heldMax) throw limitReached(`${limit}OfSender`, held, heldMax);
    this.#places.add(sender, count);
    let left = count;
    return () => {
      this.#places.add(sender, -left);
      left = 0;
    };
  }
}
