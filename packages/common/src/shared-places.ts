import { limitReached } from './store-error';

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
  /** Places in use by each sender. Senders without a place are not in the map. */
  readonly #bySender = new Map<string, number>();
  #usedCount = 0;

  constructor(options: SharedPlacesOptions) {
    this.#options = options;
  }

  /** @throws StoreError OVERLOADED when no place is left for anybody. */
  requireAny(): void {
    const { limit, placesMax } = this.#options;
    if (this.#usedCount >= placesMax) throw limitReached(limit, this.#usedCount, placesMax);
  }

  /** Takes a place, until `leave`. @throws StoreError OVERLOADED */
  enter(sender: string): void {
    this.requireAny();
    const { limit, placesMax, share } = this.#options;
    const count = this.#bySender.get(sender) ?? 0;
    const countMax = Math.ceil(share(sender) * (placesMax - this.#usedCount + count));
    if (count >= countMax) throw limitReached(`${limit}OfSender`, count, countMax);
    this.#bySender.set(sender, count + 1);
    this.#usedCount += 1;
  }

  leave(sender: string): void {
    const count = this.#bySender.get(sender) ?? 0;
    if (count > 1) this.#bySender.set(sender, count - 1);
    else this.#bySender.delete(sender);
    this.#usedCount -= 1;
  }
}
