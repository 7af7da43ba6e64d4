/**
 * The rate limits of the operator, as token buckets in this gateway's memory.
 *
 * L1 A request counts for the account that signed it, for its bucket, and for the owner of that
 *    bucket. So an account cannot evade its limit through a public bucket.
 * L2 Other accounts must leave an owner's token bucket a third full, and anonymous senders two
 *    thirds. So nobody can use up the budget of another account.
 * L3 Bytes count while they flow, never by a length that a client announces.
 * L4 A limit is split among the worker processes that use it. For the owner's requests, only the
 *    processes that serve the owner count, so other senders cannot shrink its share.
 * L5 The control plane has separate budgets of the same size, so that an access key that exhausts
 *    its account's limit can still be revoked. There, a user or role that was just throttled must
 *    leave the token bucket a third full, for the account's other users.
 */
import type { Documents } from '@azimuth/cluster-client';
import { accountOf, Demand, StoreError, TokenBucket } from '@azimuth/common';
import type { Clock, Siblings } from '@azimuth/common';
import { controlSenderOf, entityIdOf } from '@azimuth/iam';
import type { AccountDirectory, Principal } from '@azimuth/iam';
import type { BucketRecord } from '@azimuth/records';
import { bucketConfiguration } from '@azimuth/s3-protocol';
import type { RateLimit } from '@azimuth/s3-protocol';
import { Counter } from 'prom-client';
import type { Registry } from 'prom-client';

/**
 * An account's rate limit is a token bucket. Other accounts (`foreign`) and anonymous callers must
 * leave this many milliseconds' worth of tokens in it, so they cannot starve the owner (L2).
 */
const RESERVE_MS = { owner: 0, foreign: 333, anonymous: 667 } as const;
/**
 * Running transfers may overdraw their account's token bucket by this many milliseconds' worth of
 * bandwidth. New requests are rejected while it is overdrawn.
 */
const DEBT_MS_MAX = 1_000;
/**
 * A transfer takes at most this many milliseconds' worth of bandwidth tokens at once, so that one
 * large chunk cannot drain the tokens that `RESERVE_MS` sets aside for the bucket's owner.
 */
const STEP_MS = 250;
const PAUSE_MS_MIN = 20;
/** How long a throttled user may not take the last third of the control plane tokens (L5). */
const PENALTY_MS = 1_000;

interface Budget {
  readonly id: string;
  readonly scope: 'account' | 'bucket';
  readonly name: string;
  readonly limit: Required<{ [Name in keyof RateLimit]: number }>;
  readonly requests: TokenBucket;
  readonly bytes: TokenBucket;
}

/**
 * The rate limits that apply to a request. Each maps to a reserve that the request must leave in
 * the token bucket for other senders, expressed as the ms needed to refill that many tokens.
 */
export type Charges = Map<Budget, number>;

export interface RateLimitsOptions {
  readonly ofAccounts: Pick<Documents<RateLimit>, 'all'>;
  readonly accounts: Pick<AccountDirectory, 'byCanonicalId'>;
  readonly clock: Clock;
  readonly registry: Registry;
  readonly siblings?: Siblings | undefined;
}

export class RateLimits {
  readonly #options: RateLimitsOptions;
  /** Token buckets by canonical account id or bucket id. Only operator-set limits add entries. */
  readonly #budgets = new Map<string, Budget>();
  /** When each throttled user or role may use the full rate limit again (L5), earliest first. */
  readonly #penalties = new Map<string, number>();
  readonly #demand: Demand;
  readonly #refused: Counter<'scope' | 'name' | 'limit'>;

  constructor(options: RateLimitsOptions) {
    this.#options = options;
    this.#demand = new Demand('rate-limit', options);
    this.#refused = new Counter({
      name: 'azimuth_gateway_rate_limited_requests_total',
      help: 'Requests refused by the rate limit of an account or a bucket.',
      labelNames: ['scope', 'name', 'limit'],
      registers: [options.registry],
    });
  }

  /**
   * Charges a request to the rate limits of `bucket` and its owner or, without a bucket, of the
   * sender. `charges` records which limits the request has paid, so that none is charged twice.
   *
   * @throws StoreError OVERLOADED above a limit. This call has then charged nothing.
   */
  admit(sender: Principal, bucket: BucketRecord | null, charges: Charges): void {
    const owner = bucket?.owner ?? sender.canonicalId;
    const found = [this.#ofAccount(owner), bucket && this.#ofBucket(bucket)];
    if (found[0] === null && found[1] === null) return;
    const budgets = found.filter((each): each is Budget => each !== null && !charges.has(each));
    const rank = sender.canonicalId === owner ? 'owner' : 'foreign';
    const reserveMs = RESERVE_MS[sender.kind === 'anonymous' ? 'anonymous' : rank];
    this.#charge(budgets, reserveMs);
    for (const budget of budgets) charges.set(budget, reserveMs);
  }

  /** Rate-limits a management request, e.g. to IAM. @throws StoreError OVERLOADED if too many */
  admitControl(sender: Principal): void {
    const budget = this.#ofAccount(sender.canonicalId, accountOf(controlSenderOf(sender)));
    if (budget === null) return;
    const [id, nowMs] = [entityIdOf(sender), this.#options.clock.monotonicMs()];
    for (const [other, endMs] of this.#penalties) {
      if (endMs > nowMs) break;
      this.#penalties.delete(other);
    }
    try {
      this.#charge([budget], RESERVE_MS[this.#penalties.has(id) ? 'foreign' : 'owner']);
    } catch (error) {
      this.#penalties.delete(id);
      this.#penalties.set(id, nowMs + PENALTY_MS);
      throw error;
    }
  }

  #charge(budgets: readonly Budget[], reserveMs: number): void {
    const nowMs = this.#options.clock.monotonicMs();
    // Each rate limit is divided among the worker processes that use it. Register this worker as a
    // user first, so that it counts even if the request is rejected below.
    const shares = budgets.map((budget) => this.#claim(budget, reserveMs));
    for (const budget of budgets) {
      if (budget.requests.waitMs(nowMs - reserveMs) > 0) this.#refuse(budget, 'requestsPerSecond');
      if (budget.bytes.waitMs(nowMs - reserveMs) > 0) this.#refuse(budget, 'bytesPerSecond');
    }
    for (const [at, budget] of budgets.entries()) {
      budget.requests.take(1, shares[at] ?? 1, nowMs);
    }
  }

  /** Resolves when an admitted request may transfer these bytes. Rejects when `signal` aborts. */
  async transfer(sizeBytes: number, charges: Charges, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options;
    for (const [budget, reserveMs] of charges) {
      for (let leftBytes = sizeBytes; leftBytes > 0;) {
        const [nowMs, share] = [clock.monotonicMs(), this.#claim(budget, reserveMs)];
        const stepBytes = Math.ceil((share * budget.limit.bytesPerSecond * STEP_MS) / 1_000);
        const pauseMs = budget.bytes.waitMs(
          reserveMs > 0 ? nowMs - reserveMs : nowMs + DEBT_MS_MAX,
        );
        if (pauseMs > 0) {
          await clock.sleep(Math.max(pauseMs, PAUSE_MS_MIN), signal);
          continue;
        }
        const bytes = Math.min(leftBytes, stepBytes);
        budget.bytes.take(bytes, share, nowMs);
        leftBytes -= bytes;
      }
    }
  }

  /**
   * Registers this worker process as a user of a rate limit, and returns its fraction of it (L4).
   * If `reserveMs` is `RESERVE_MS.owner`, the request comes from the limit's own account, and the
   * limit is divided only among the processes that serve that account.
   */
  #claim({ id }: Budget, reserveMs: number): number {
    const amongAll = this.#demand.claim(id);
    return reserveMs === RESERVE_MS.owner ? this.#demand.claim(`${id}/owner`) : amongAll;
  }

  #ofAccount(canonicalId: string, budgetId = canonicalId): Budget | null {
    const { ofAccounts, accounts } = this.#options;
    const limit = ofAccounts.all().get(canonicalId);
    if (limit === undefined) return null;
    const name = accounts.byCanonicalId(canonicalId)?.accountId ?? canonicalId;
    return this.#budget(budgetId, { scope: 'account', name }, limit);
  }

  #ofBucket(bucket: BucketRecord): Budget | null {
    const limit = bucketConfiguration(bucket, 'rate-limit');
    return limit && this.#budget(bucket.bucketId, { scope: 'bucket', name: bucket.name }, limit);
  }

  #budget(
    id: string,
    labels: Pick<Budget, 'scope' | 'name'>,
    { requestsPerSecond = Infinity, bytesPerSecond = Infinity }: RateLimit,
  ): Budget {
    const known = this.#budgets.get(id);
    const isSame =
      known?.limit.requestsPerSecond === requestsPerSecond &&
      known.limit.bytesPerSecond === bytesPerSecond;
    if (isSame) return known;
    const nowMs = this.#options.clock.monotonicMs();
    const budget = {
      ...labels,
      id,
      limit: { requestsPerSecond, bytesPerSecond },
      requests: new TokenBucket(requestsPerSecond, nowMs),
      bytes: new TokenBucket(bytesPerSecond, nowMs),
    };
    this.#budgets.set(id, budget);
    return budget;
  }

  #refuse({ scope, name, limit: rates }: Budget, limit: keyof RateLimit): never {
    this.#refused.inc({ scope, name, limit });
    throw new StoreError('OVERLOADED', { limit, [scope]: name, max: rates[limit] });
  }
}
