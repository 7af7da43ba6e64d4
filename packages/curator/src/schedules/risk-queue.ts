import { getOrAdd } from '@azimuth/common';

/**
 * A bounded priority queue: lowest risk level (most urgent) first, then oldest first. When full, it
 * drops the newest item of the highest level, which the next scan finds again.
 */
export class RiskQueue<Item> {
  readonly #itemsMax: number;
  readonly #ageOf: (item: Item) => number;
  readonly #levels = new Map<number, Item[]>();
  #size = 0;
  #droppedLevel: number | null = null;

  /** `ageOf` returns a number that is lower for older items. */
  constructor(itemsMax: number, ageOf: (item: Item) => number) {
    this.#itemsMax = itemsMax;
    this.#ageOf = ageOf;
  }

  /** The top priority (lowest number) among items evicted from the full queue; null if none was. */
  get droppedLevel(): number | null {
    return this.#droppedLevel;
  }

  /** Queues an item. Callers should add the items of each urgency `level` roughly oldest first. */
  add(item: Item, level: number): void {
    getOrAdd(this.#levels, level, () => []).push(item);
    this.#size += 1;
    if (this.#size > this.#itemsMax) this.#forgetOne();
  }

  /** Removes all items in order and returns them in lists of `count`. */
  *drain(count: number): Generator<readonly Item[]> {
    const ordered = [...this.#levels]
      .sort(([a], [b]) => a - b)
      .flatMap(([, items]) => items.sort((a, b) => this.#ageOf(a) - this.#ageOf(b)));
    this.#levels.clear();
    this.#size = 0;
    for (let at = 0; at < ordered.length; at += count) yield ordered.slice(at, at + count);
  }

  #forgetOne(): void {
    const highest = Math.max(...this.#levels.keys());
    const items = this.#levels.get(highest) ?? [];
    items.pop();
    this.#droppedLevel = Math.min(highest, this.#droppedLevel ?? highest);
    if (items.length === 0) this.#levels.delete(highest);
    this.#size -= 1;
  }
}
