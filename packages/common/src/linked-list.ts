interface Link<Item> {
  item: Item | null;
  before: Link<Item>;
  after: Link<Item>;
}

/**
 * A doubly linked list, oldest item first. Use it instead of a long-lived `Set` of short-lived
 * items, such as requests in flight. V8 keeps a `Set`'s old hash tables, with their entries, until
 * a full GC, so most removed items would reach the old generation (docs/decisions/0034).
 */
export class LinkedList<Item extends object> {
  readonly #head = { item: null } as Link<Item>;
  #size = 0;

  constructor() {
    this.#head.before = this.#head.after = this.#head;
  }

  get size(): number {
    return this.#size;
  }

  /** Appends an item, and returns an idempotent function that removes it. */
  add(item: Item): () => void {
    const link: Link<Item> = { item, before: this.#head.before, after: this.#head };
    link.before.after = link.after.before = link;
    this.#size += 1;
    return () => {
      if (link.item === null) return;
      link.before.after = link.after;
      link.after.before = link.before;
      // Clear the pointers: a dead node in V8's old generation would keep its neighbours alive.
      link.before = link.after = link;
      link.item = null;
      this.#size -= 1;
    };
  }

  /** Returns a copy of the items, so they may be removed during iteration. */
  items(): Item[] {
    const items: Item[] = [];
    for (let link = this.#head.after; link.item !== null; link = link.after) items.push(link.item);
    return items;
  }
}
