/** What each holder has of something shared, in any unit. A holder of nothing takes no memory. */
export class Tally<Holder = string> {
  readonly #held = new Map<Holder, number>();
  #total = 0;

  get total(): number {
    return this.#total;
  }

  /** The holders that have something, with their amounts. */
  get held(): ReadonlyMap<Holder, number> {
    return this.#held;
  }

  of(holder: Holder): number {
    return this.#held.get(holder) ?? 0;
  }

  /** A negative amount gives some back. */
  add(holder: Holder, amount: number): void {
    const held = this.of(holder) + amount;
    if (held === 0) this.#held.delete(holder);
    else this.#held.set(holder, held);
    this.#total += amount;
  }

  clear(): void {
    this.#held.clear();
    this.#total = 0;
  }
}
