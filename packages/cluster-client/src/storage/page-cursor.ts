/** A page of a list. `next` is the cursor of the following page, or null after the last. */
interface Page<Item, Position> {
  readonly items: readonly Item[];
  readonly next: Position | null;
}

/** Reads one of several sorted lists that are merged. Keeps one page in memory. */
export class PageCursor<Item, Position> {
  readonly #read: (after: Position | null) => Promise<Page<Item, Position>>;
  #items: readonly Item[] = [];
  #at = 0;
  #after: Position | null;
  #isAtEnd = false;

  /** Starts after the position `after`; null means the beginning of the list. */
  constructor(
    read: (after: Position | null) => Promise<Page<Item, Position>>,
    after: Position | null = null,
  ) {
    this.#read = read;
    this.#after = after;
  }

  /** The next item. After `fill`, null means the end of the list. */
  get head(): Item | null {
    return this.#items[this.#at] ?? null;
  }

  /** True when no item is loaded, but more may follow. */
  get needsPage(): boolean {
    return this.head === null && !this.#isAtEnd;
  }

  /** Loads the next page if no item is left. */
  async fill(): Promise<void> {
    while (this.needsPage) {
      const { items, next } = await this.#read(this.#after);
      this.#items = items;
      this.#at = 0;
      this.#after = next;
      this.#isAtEnd = next === null;
    }
  }

  /** Consumes items of the loaded page, stopping before the first that fails `isWanted`. */
  take(isWanted: (item: Item) => boolean): Item[] {
    const taken: Item[] = [];
    while (this.head !== null && isWanted(this.head)) {
      taken.push(this.head);
      this.#at += 1;
    }
    return taken;
  }
}
