import { Tally } from '../tally';

/**
 * The priority of a charge against a quota that all accounts share:
 * - `share`: requested by an account, and limited to its fair share.
 * - `overhead`: needed by Azimuth for an account's existing resources. May exceed the fair share.
 * - `reserve`: needed by the operator or the system. Only for amounts that no tenant can inflate.
 */
export type Claim = 'share' | 'overhead' | 'reserve';

/** The most that one account may hold, as a fraction of the quota (R1 of `FairShareQuota`). */
const SHARE_MAX = 1 / 4;
const SHARE_MIN = 1 / 1024;
const SHARED = 3 / 4;
const RESERVED = 1 / 8;
const OVERHEAD_FACTOR = 3 / 2;

/**
 * A quota that all accounts share, in any unit. Pure. See docs/operations/shared-limits.md.
 *
 * R1 An account may use at most 1/4 of the capacity.
 * R2 It may also use at most (3/4 of the capacity − total usage), which leaves room for others.
 * R3 Despite R2, it may use 1/1024, so that a new account can start when usage is high.
 * R4 The last 1/8 is reserved for the system.
 *
 * @see Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches",
 *   1998, for R2
 */
export class FairShareQuota {
  readonly #capacity: number;
  readonly #held = new Tally();

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get used(): number {
    return this.#held.total;
  }

  /** True if the quota lets the account's usage grow by `growth`, at the priority `claim`. */
  fits(account: string, growth: number, claim: Claim = 'share'): boolean {
    if (growth <= 0) return true;
    const capacity = this.#capacity;
    const used = this.used + growth;
    if (claim === 'reserve') return used <= capacity;
    if (used > capacity * (1 - RESERVED)) return false;
    const share = Math.min(
      capacity * SHARE_MAX,
      Math.max(capacity * SHARE_MIN, capacity * SHARED - used),
    );
    return this.#held.of(account) + growth <= share * (claim === 'overhead' ? OVERHEAD_FACTOR : 1);
  }

  /** Adds to an account's usage without checking the quota. A negative amount releases capacity. */
  add(account: string, amount: number): void {
    this.#held.add(account, amount);
  }

  clear(): void {
    this.#held.clear();
  }
}
