import type { Amount, DocumentKind } from '@azimuth/records';

/** The limits of a bucket or an account. */
export type Quota = { readonly [Name in keyof Amount]?: number | undefined };

/** True when `growth` takes `used` over a limit. A figure that does not grow may stay above it. */
export function exceedsQuota(quota: Quota, used: Amount, growth: Amount): boolean {
  return (['bytes', 'versions'] as const).some(
    (name) => growth[name] > 0 && used[name] + growth[name] > (quota[name] ?? Infinity),
  );
}

/** The kind of the documents with the quotas of accounts, by canonical id. */
export const ACCOUNT_QUOTAS: DocumentKind<Quota> = 'account-quota';
