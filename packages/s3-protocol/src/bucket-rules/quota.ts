import type { Amount, DocumentKind, MeteredUsage } from '@azimuth/records';

/** A size quota also limits metadata bytes, but never below this: room for a few thousand keys. */
const METADATA_LIMIT_BYTES_MIN = 1024 * 1024;

/** The size and version count limits of a bucket or an account. */
export type Quota = { readonly [Name in keyof Amount]?: number | undefined };

/** True if `growth` takes `used` over the quota. A dimension that does not grow is ignored. */
export function exceedsQuota(quota: Quota, used: Amount, growth: Amount): boolean {
  return (['bytes', 'versions'] as const).some(
    (name) => growth[name] > 0 && used[name] + growth[name] > (quota[name] ?? Infinity),
  );
}

/** Returns the metadata bytes that a quota allows besides the data; Infinity if unlimited. */
export function metadataLimitOf(quota: Quota | null | undefined): number {
  return Math.max(quota?.bytes ?? Infinity, METADATA_LIMIT_BYTES_MIN);
}

/** Returns the metadata in use as a fraction of its limit. */
export function metadataLoadOf(quota: Quota, usage: Pick<MeteredUsage, 'metadataBytes'>): number {
  return (usage.metadataBytes ?? 0) / metadataLimitOf(quota);
}

/** The document kind that stores account quotas, keyed by canonical id. */
export const ACCOUNT_QUOTAS: DocumentKind<Quota> = 'account-quota';
