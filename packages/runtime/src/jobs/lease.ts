import type { CallOptions, MetadataClient } from '@azimuth/cluster-client';
import type { Clock, Logger } from '@azimuth/common';

export const LEASE_TTL_MS = 5_000;
export const RENEW_INTERVAL_MS = 2_000;
/** Timeout of a lease renewal. Below the renewal interval, to leave time for another attempt. */
export const RENEW_TIMEOUT_MS = 1_500;
/** If the holder does not renew the lease for this time, other processes try to acquire it. */
const RENEWAL_GAP_MS_MAX = 1.5 * RENEW_INTERVAL_MS;

interface LeaseOptions {
  readonly metadata: MetadataClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly name: string;
  readonly holder: string;
  /** False while this process would fail at the work. It then leaves the lease to others. */
  readonly isFit?: () => boolean;
}

/**
 * The client of one lease in the root Raft group. It times the lease on its monotonic clock from
 * before the request, so it stops before the lease expires at the leader. The lease only avoids
 * duplicate work: correctness does not depend on it, because jobs recheck their conditions.
 */
export class Lease {
  readonly name: string;
  readonly #metadata: MetadataClient;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #holder: string;
  readonly #isFit: () => boolean;
  #validUntilMs = Number.NEGATIVE_INFINITY;
  #leaderNowMs = 0;
  #trustedNowMs = 0;
  #elapsedMs = 0;
  /** While another process holds the lease: its expiry, and when we last saw it renewed. */
  #others: { readonly expiresMs: number; readonly sinceMs: number } | null = null;

  constructor(options: LeaseOptions) {
    this.#metadata = options.metadata;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.name = options.name;
    this.#holder = options.holder;
    this.#isFit = options.isFit ?? (() => true);
  }

  get isHeld(): boolean {
    return this.#clock.monotonicMs() < this.#validUntilMs;
  }

  /** The metadata leader's clock at the last renewal. It steps back when it is corrected. */
  get leaderNowMs(): number {
    return this.#leaderNowMs;
  }

  /** A lower bound on the time at the last renewal, even if the clock has just jumped forward. */
  get trustedNowMs(): number {
    return this.#trustedNowMs;
  }

  /** The last renewal's time on a clock that never jumps, and stops while the cluster is down. */
  get elapsedMs(): number {
    return this.#elapsedMs;
  }

  /** Tries once to acquire or renew the lease. After a failure, the lease simply expires. */
  async renew(signal: AbortSignal): Promise<void> {
    if (!this.#isFit()) {
      this.#validUntilMs = Number.NEGATIVE_INFINITY;
      return;
    }
    const options = { signal, timeoutMs: RENEW_TIMEOUT_MS };
    try {
      if (await this.#isKeptByAnother(options)) return;
      const sentMs = this.#clock.monotonicMs();
      const args = { name: this.name, holder: this.#holder, ttlMs: LEASE_TTL_MS };
      const lease = await this.#metadata.root('AcquireLease', args, options);
      const { holder, expiresMs } = lease;
      if (holder !== this.#holder) {
        this.#validUntilMs = Number.NEGATIVE_INFINITY;
        this.#noteOthers(expiresMs);
        return;
      }
      this.#others = null;
      this.#validUntilMs = sentMs + LEASE_TTL_MS;
      this.#leaderNowMs = expiresMs - LEASE_TTL_MS;
      this.#trustedNowMs = lease.trustedMs ?? this.#leaderNowMs;
      this.#elapsedMs = lease.elapsedMs ?? this.#leaderNowMs;
    } catch (error) {
      this.#logger.debug({ lease: this.name, error }, 'cannot renew the lease');
    }
  }

  /** Checks whether another process still renews the lease, without a costly Raft write. */
  async #isKeptByAnother(options: CallOptions): Promise<boolean> {
    if (this.#others === null) return false;
    const lease = await this.#metadata.queryRoot('GetLease', { name: this.name }, options);
    if (lease === null || lease.holder === this.#holder) return false;
    this.#noteOthers(lease.expiresMs);
    return this.#clock.monotonicMs() - this.#others.sinceMs < RENEWAL_GAP_MS_MAX;
  }

  #noteOthers(expiresMs: number): void {
    if (this.#others?.expiresMs === expiresMs) return;
    this.#others = { expiresMs, sinceMs: this.#clock.monotonicMs() };
  }
}
