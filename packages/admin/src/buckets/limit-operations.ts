/** Quotas and rate limits (docs/operations/rate-limits.md) of buckets and accounts. */
import { Documents, readUsage, recountUsage, startMeters } from '@azimuth/cluster-client';
import { groupBy, invalidArgument, required } from '@azimuth/common';
import { readAccounts } from '@azimuth/jobs';
import { sumUsages } from '@azimuth/records';
import { ACCOUNT_QUOTAS, ACCOUNT_RATE_LIMITS, bucketConfiguration } from '@azimuth/s3-protocol';
import type { Quota, RateLimit } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { flag, reads, text, writes } from '../operation';
import type { Call, Fields } from '../operation';
import { bucketNamed, configureBucket } from './bucket-records';

/** The subject of a limit. `name` is a bucket name or, with `account`, an account id. */
const LIMITED = { name: text, account: flag };
type Limited = Fields<typeof LIMITED>;

const limit = z.int().positive().optional();

export const LIMIT_OPERATIONS = {
  SetQuota: writes(
    { ...LIMITED, bytes: z.int().nonnegative().optional(), versions: limit },
    (call, { bytes, versions, ...limited }) => {
      if ((bytes ?? versions) === undefined)
        throw invalidArgument('pass --size, --versions or both');
      return setQuota(call, limited, { bytes, versions });
    },
  ),
  RemoveQuota: writes(LIMITED, (call, limited) => setQuota(call, limited, null)),
  ListQuotas: reads({}, listQuotas),
  /** Recounts a bucket's versions and parts, and corrects its stored byte usage. */
  RecountUsage: writes({ bucket: text }, async (call, { bucket }) => {
    const { bucketId } = await bucketNamed(call, bucket);
    const { counted, metered } = await recountUsage(call, bucketId);
    const agrees = counted.bytes === metered.bytes && counted.versions === metered.versions;
    return { counted, metered, agrees };
  }),
  SetRateLimit: writes(
    { ...LIMITED, requestsPerSecond: limit, bytesPerSecond: limit },
    (call, { requestsPerSecond, bytesPerSecond, ...limited }) => {
      if ((requestsPerSecond ?? bytesPerSecond) === undefined)
        throw invalidArgument('pass --requests, --bytes or both');
      return setRateLimit(call, limited, { requestsPerSecond, bytesPerSecond });
    },
  ),
  RemoveRateLimit: writes(LIMITED, (call, limited) => setRateLimit(call, limited, null)),
  ListRateLimits: reads({}, listRateLimits),
};

async function setQuota(call: Call, { name, account }: Limited, quota: Quota | null) {
  if (account) {
    const id = await canonicalIdOf(call, name);
    for (const { owner, bucketId } of [...call.view.buckets()])
      if (owner === id) await startMeters(call, bucketId);
    await new Documents<Quota>(call, ACCOUNT_QUOTAS).update(id, () => quota);
  } else {
    const bucket = await bucketNamed(call, name);
    await startMeters(call, bucket.bucketId);
    await configureBucket(call, bucket, 'quota', quota);
  }
}

async function setRateLimit(call: Call, { name, account }: Limited, rates: RateLimit | null) {
  if (account) {
    const id = await canonicalIdOf(call, name);
    await new Documents<RateLimit>(call, ACCOUNT_RATE_LIMITS).update(id, () => rates);
  } else await configureBucket(call, await bucketNamed(call, name), 'rate-limit', rates);
}

async function canonicalIdOf(call: Call, accountId: string): Promise<string> {
  const id = (await readAccounts(call)).accounts.byAccountId(accountId)?.canonicalId;
  if (id === undefined) throw invalidArgument(`there is no account ${accountId}`);
  return id;
}

/** Lists usage and quota per bucket. A row with the bucket name `*` is an account's total. */
async function listQuotas(call: Call) {
  const { accounts } = await readAccounts(call);
  const quotas = new Documents<Quota>(call, ACCOUNT_QUOTAS).all();
  const all = [...call.view.buckets()].sort((a, b) => (a.name < b.name ? -1 : 1));
  const byOwner = groupBy(all, ({ owner }) => owner);
  const deleted = await call.metadata.queryRoot('ListDeletedBuckets', {});
  const deletedByOwner = groupBy(deleted, ({ owner }) => owner);
  const entries = [];
  for (const owner of new Set([...byOwner.keys(), ...quotas.keys()])) {
    const accountId = accounts.byCanonicalId(owner)?.accountId ?? owner;
    const buckets = byOwner.get(owner) ?? [];
    // Deleted buckets count against the account's quota while their data is kept for undelete.
    const charged = [...buckets, ...(deletedByOwner.get(owner) ?? [])];
    const usages = await readUsage(call, charged, call.clock.wallMs());
    entries.push(
      { accountId, bucket: '*', ...sumUsages(usages), quota: quotas.get(owner) ?? null },
      ...buckets.map((bucket, index) => ({
        accountId,
        bucket: bucket.name,
        ...required(usages[index], 'usage'),
        quota: bucketConfiguration(bucket, 'quota'),
      })),
    );
  }
  return entries;
}

/** Lists the rate limits of accounts (shown with the bucket name `*`), then those of buckets. */
async function listRateLimits(call: Call) {
  const { accounts } = await readAccounts(call);
  const entry = (owner: string, bucket: string, rates: RateLimit) => ({
    accountId: accounts.byCanonicalId(owner)?.accountId ?? owner,
    bucket,
    ...rates,
  });
  const ofAccounts = new Documents<RateLimit>(call, ACCOUNT_RATE_LIMITS).all();
  return [
    ...[...ofAccounts].map(([owner, rates]) => entry(owner, '*', rates)),
    ...[...call.view.buckets()].flatMap((bucket) => {
      const rates = bucketConfiguration(bucket, 'rate-limit');
      return rates === null ? [] : [entry(bucket.owner, bucket.name, rates)];
    }),
  ];
}
