import { ChangeLimiter, Documents } from '@azimuth/cluster-client';
import type { ClusterView, DataPath, MetadataClient, ObjectKeys } from '@azimuth/cluster-client';
import type { Clock, Random, Siblings } from '@azimuth/common';
import type { Principal, RequestAccess, VersionDecision } from '@azimuth/iam';
import { ACCOUNT_QUOTAS } from '@azimuth/s3-protocol';
import type { Quota } from '@azimuth/s3-protocol';

import type { ImportSource } from './import-source';
import { AccountUsage } from './limits/account-usage';
import { QuotaAllowances } from './limits/quota-allowances';

export interface ObjectContext {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
  readonly dataPath: DataPath;
  readonly clock: Clock;
  readonly random: Random;
  readonly region: string;
  readonly keys: ObjectKeys;
  /** If false, versions are stored in plaintext unless the writer or bucket requires encryption. */
  readonly encryptByDefault: boolean;
  readonly accountQuotas: Documents<Quota>;
  readonly accountUsage: AccountUsage;
  readonly quotaAllowances: QuotaAllowances;
  readonly changeLimiter: ChangeLimiter;
  /** Read-through access to an import's source. If absent, only imported versions are visible. */
  readonly importSource?: ImportSource;
}

/** The requester of a read or write. The S3 operation itself is already authorized. */
export interface Caller {
  readonly principal: Principal;
  /** Authorizes dependent actions, such as the use of a KMS key. */
  readonly access: RequestAccess;
  /** Rechecks access against each object version that is loaded, as tags and ACLs may differ. */
  readonly decision: VersionDecision;
  readonly signal: AbortSignal;
  /** Receives the written size for the access log, even if the commit is rejected. */
  readonly notes?: { sizeBytes?: number };
}

/** Builds an `ObjectContext` from `parts`, creating its quota trackers and rate limiter. */
export function objectContextOf(
  parts: Omit<
    ObjectContext,
    'accountQuotas' | 'accountUsage' | 'quotaAllowances' | 'changeLimiter'
  >,
  siblings?: Siblings,
): ObjectContext {
  return {
    ...parts,
    accountQuotas: new Documents(parts, ACCOUNT_QUOTAS),
    accountUsage: new AccountUsage(parts),
    quotaAllowances: new QuotaAllowances(parts),
    changeLimiter: new ChangeLimiter({ ...parts, siblings }),
  };
}
