import { FairShareQuota, getOrAdd, StoreError } from '@azimuth/common';
import type { Claim } from '@azimuth/common';
import { encodeRecord } from '@azimuth/records';
import type { BucketRecord, IdentityEntry } from '@azimuth/records';

import { sizeBytesOf } from './bucket-configurations';

const MIB = 1024 * 1024;
/**
 * Cluster-wide limits, keyed by the name that errors show. Nodes fetch all these records in one
 * message, so together they must fit its 64 MiB limit. A bucket takes 300 bytes.
 */
const CAPACITIES = {
  buckets: 40_000,
  'size of bucket configurations': 24 * MIB,
  identities: 50_000,
  'size of identities': 16 * MIB,
  'size of keys and aliases': 8 * MIB,
} as const;

type Limit = keyof typeof CAPACITIES;

/** The pseudo-account whose quota is charged for records that belong to no real account. */
export const SYSTEM = '';

/** The quota usage of one record. For a bucket, `account` is the owner's canonical id. */
export interface Charge {
  readonly account: string;
  readonly amounts: readonly (readonly [Limit, number])[];
}

/** A named, cluster-wide text record, and the account whose quota it counts against. */
export type DocumentRecord = readonly [name: string, text: string, account: string];

export function bucketCharge({ owner, configurations }: BucketRecord): Charge {
  return {
    account: owner,
    amounts: [
      ['buckets', 1],
      ['size of bucket configurations', sizeBytesOf(Object.entries(configurations))],
    ],
  };
}

/** Returns the quota usage `charge` minus `credit`. Amounts can be negative. */
export function netCharge(charge: Charge, credit: Charge | null): Charge {
  if (credit === null) return charge;
  const amounts = charge.amounts.map(
    ([limit, amount]) => [limit, amount - sumOf([credit], limit)] as const,
  );
  return { ...charge, amounts };
}

export function identityCharge(entry: IdentityEntry): Charge {
  return {
    account: 'accountId' in entry.record ? entry.record.accountId : SYSTEM,
    amounts: [
      ['identities', 1],
      ['size of identities', encodeRecord(entry).length],
    ],
  };
}

export function documentCharge([name, text, account]: DocumentRecord): Charge {
  const sizeBytes = Buffer.byteLength(name) + Buffer.byteLength(text);
  return { account, amounts: [['size of keys and aliases', sizeBytes]] };
}

/**
 * Each account's quota usage in the root Raft group. It is computed only from the stored records,
 * so all replicas accept or reject the same commands, whether or not they have restarted.
 */
export class RootQuotas {
  readonly #quotas = new Map<Limit, FairShareQuota>();

  /**
   * Checks that replacing the records `before` with `after` would exceed no account's quota.
   *
   * @param claim the change's priority, which decides if an account may exceed its fair share
   * @throws StoreError INVALID_ARGUMENT, with the quota's name in `detail.limit`
   */
  require(before: readonly Charge[], after: readonly Charge[], claim: Claim): void {
    for (const account of new Set(after.map((charge) => charge.account))) {
      for (const limit of Object.keys(CAPACITIES) as Limit[]) {
        // Sum over all accounts, so that a record that changes owner does not count as growth.
        const growth = sumOf(after, limit) - sumOf(before, limit);
        if (!this.#quota(limit).fits(account, growth, claim))
          throw new StoreError('INVALID_ARGUMENT', { limit, isShared: true });
      }
    }
  }

  exceededBy({ account, amounts }: Charge, claim: Claim): Limit | undefined {
    return amounts.find(([limit, amount]) => !this.#quota(limit).fits(account, amount, claim))?.[0];
  }

  count({ account, amounts }: Charge, sign: 1 | -1): void {
    for (const [limit, amount] of amounts) this.#quota(limit).add(account, sign * amount);
  }

  clear(): void {
    this.#quotas.clear();
  }

  #quota(limit: Limit): FairShareQuota {
    return getOrAdd(this.#quotas, limit, () => new FairShareQuota(CAPACITIES[limit]));
  }
}

function sumOf(charges: readonly Charge[], limit: Limit): number {
  return charges
    .flatMap(({ amounts }) => amounts)
    .reduce((sum, [name, amount]) => (name === limit ? sum + amount : sum), 0);
}
