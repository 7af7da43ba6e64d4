import type { DocumentKind } from '@azimuth/records';

/** A bucket's or account's rate limit, per gateway. See docs/operations/rate-limits.md. */
export interface RateLimit {
  readonly requestsPerSecond?: number | undefined;
  /** Limit on object data, uploads and downloads combined. */
  readonly bytesPerSecond?: number | undefined;
}

/** The document kind that stores account rate limits, keyed by canonical id. */
export const ACCOUNT_RATE_LIMITS: DocumentKind<RateLimit> = 'account-rate-limit';
