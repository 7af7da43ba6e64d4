import { ChangeLimiter, Documents } from '@azimuth/cluster-client';
import type { ClusterView, DataPath, MetadataClient, ObjectKeys } from '@azimuth/cluster-client';
import type { Clock, Random, Siblings } from '@azimuth/common';
import type { Principal, RequestAccess, VersionDecision } from '@azimuth/iam';
import { ACCOUNT_QUOTAS } from '@azimuth/s3-protocol';
import type { Quota } from '@azimuth/s3-protocol';

import type { ImportSource } from './import-source';
import { AccountUsage } from './limits/account-usage';
import { QuotaAllowances } from './limits/quota-allowances';

/** The dependencies of all functions of this package. */
export interface ObjectContext {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
  readonly dataPath: DataPath;
  readonly clock: Clock;
  readonly random: Random;
  readonly region: string;
  readonly keys: ObjectKeys;
  /** False stores a version in clear, unless its writer or its bucket asks for encryption. */
  readonly encryptByDefault: boolean;
  readonly accountQuotas: Documents<Quota>;
  readonly accountUsage: AccountUsage;
  readonly quotaAllowances: QuotaAllowances;
  readonly changeLimiter: ChangeLimiter;
  /** Without it, a caller sees only what has arrived of an import. */
  readonly importSource?: ImportSource;
}

/** Who reads or writes. The action itself is already allowed. */
export interface Caller {
  readonly principal: Principal;
  /** Decides on the further actions that follow from it, such as the use of a KMS key. */
  readonly access: RequestAccess;
  /** The permission for the object that the caller names. Every lookup of it must use this. */
  readonly decision: VersionDecision;
  readonly signal: AbortSignal;
  /** Receives the size of the written bytes, also when their commit is refused. */
  readonly notes?: { sizeBytes?: number };
}

/** Adds the limits that all callers of a process share. */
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
