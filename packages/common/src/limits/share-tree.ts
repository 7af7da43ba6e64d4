/**
 * Hierarchical fair sharing: accounts share a capacity, and the members of an account, such as its
 * access keys, share its part. So more members never give an account more.
 */
import { Tally } from '../tally';

const SEPARATOR = '\t';
/** An access key's limit is this fraction of (its account's limit − the other keys' usage). */
const MEMBER_SHARE = 15 / 16;

/** Joins `parent` and `member` into a path, such as `account<TAB>accessKey`. */
export function memberOf(parent: string, member: string): string {
  return parent + SEPARATOR + member;
}

/** Returns the first component of `holder`, a path such as `account<TAB>accessKey`. */
export function accountOf(holder: string): string {
  const end = holder.indexOf(SEPARATOR);
  return end < 0 ? holder : holder.slice(0, end);
}

/** Expands a path such as `account<TAB>accessKey` into its ancestors and itself, shortest first. */
export function levelsOf(holder: string): string[] {
  const end = holder.lastIndexOf(SEPARATOR);
  return end < 0 ? [holder] : [...levelsOf(holder.slice(0, end)), holder];
}

/** Tracks the use of a shared capacity by each account, and by its members such as access keys. */
export class ShareTree {
  readonly #capacity: number;
  readonly #shareOf: (account: string) => number;
  readonly #held = new Tally();
  #total = 0;

  /** @param shareOf an account's limit, as a fraction of (capacity − other accounts' usage) */
  constructor(capacity: number, shareOf: (account: string) => number) {
    this.#capacity = capacity;
    this.#shareOf = shareOf;
  }

  get total(): number {
    return this.#total;
  }

  /** Returns the amount charged to a holder, such as an account, including its descendants. */
  of(holder: string): number {
    return this.#held.of(holder);
  }

  /** Adds `amount`, which may be negative, to the usage of tree node `holder` and its ancestors. */
  add(holder: string, amount: number): void {
    for (const level of levelsOf(holder)) this.#held.add(level, amount);
    this.#total += amount;
  }

  /**
   * The current limit of `holder`, a tree node such as an account. It falls as the node's siblings
   * use more, so busy nodes converge to equal shares and leave some capacity for a newcomer.
   *
   * @see Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches"
   */
  limitOf(holder: string): number {
    const [held, end] = [this.of(holder), holder.lastIndexOf(SEPARATOR)];
    if (end < 0) return this.#shareOf(holder) * (this.#capacity - this.#total + held);
    const parent = holder.slice(0, end);
    return Math.round(MEMBER_SHARE * (this.limitOf(parent) - this.of(parent) + held));
  }
}
