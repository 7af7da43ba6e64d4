import type { DocumentKind } from '@azimuth/records';

/** What each gateway serves for a bucket or an account. See docs/operations/rate-limits.md. */
export interface RateLimit {
  readonly requestsPerSecond?: number | undefined;
  /** Bytes of objects, written and read together. */
  readonly bytesPerSecond?: number | undefined;
}

/** The kind of the documents with the rate limits of accounts, by canonical id. */
export const ACCOUNT_RATE_LIMITS: DocumentKind<RateLimit> = 'account-rate-limit';
