import type { IdentitySnapshot, RootKey } from '@azimuth/cluster-client';
import type { Random } from '@azimuth/common';

import type { Authorizer } from '../../access/authorize';
import type { Revocations } from '../../access/principals/lineage';
import type { IdentityCommitter } from '../iam/identity-committer';
import type { Children } from '../query/query-document';
import type { QueryCall } from '../query/query-service';
import type { IdentityProviders } from './identity-providers';

export interface StsServiceOptions {
  readonly committer: IdentityCommitter;
  readonly rootKey: RootKey;
  readonly random: Random;
  readonly authorizer: Authorizer;
  readonly revocations: () => Revocations;
  readonly region: string;
  readonly providers: Pick<IdentityProviders, 'issuerOf'>;
  /** The configured root access key. It is not among the stored identities. */
  readonly root: { readonly accessKeyId: string; readonly accountId: string };
}

export interface StsCall extends QueryCall, StsServiceOptions {
  readonly snapshot: IdentitySnapshot;
}

/** Handles one STS action, and returns its result elements. @throws QueryError, S3Error */
export type StsAction = (call: StsCall) => Promise<Children>;
