import type { ClusterView, DecryptGuard, IdentitySnapshot } from '@azimuth/cluster-client';
import type { Clock } from '@azimuth/common';
import { identityName } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import { replicationOf } from '@azimuth/s3-protocol';
import type { Replicator } from '@azimuth/s3-protocol';

import { accessOf } from './authorize';
import { isKeyUseAllowed } from './key-access';
import { PolicyAuthorizer } from './policy/policy-authorizer';
import { accountDirectory } from './principals/accounts';
import type { AccountDirectory } from './principals/accounts';
import { parseIamArn, roleArn } from './principals/arn';
import { clusterRootPrincipal } from './principals/credentials';
import { sessionPrincipal } from './principals/identity-credentials';
import { entityIdOf, rootOfAccount } from './principals/principal';
import type { Principal } from './principals/principal';

interface Sources {
  readonly clusterId: string;
  readonly region: string;
  readonly view: Pick<ClusterView, 'identities'>;
  readonly clock: Clock;
}

/** decides whether the replication rules of a bucket may decrypt with a KMS key. */
export function replicationKeyGuard({ clusterId, region, view, clock }: Sources): DecryptGuard {
  const accounts = accountDirectory(view, clusterRootPrincipal(clusterId));
  const authorizer = new PolicyAuthorizer({ view, accounts, region });
  return (bucket, key, context) => {
    const nowMs = clock.wallMs();
    const principal = principalOf(bucket, accounts, view.identities(), nowMs);
    if (principal === null) return Promise.resolve(false);
    const none = new Map<string, string>();
    const facts = {
      nowMs,
      sourceIp: '',
      isSecure: true,
      headers: none,
      query: none,
      signature: null,
    };
    const use = { operation: 'Decrypt', context, viaService: `s3.${region}.amazonaws.com` };
    return isKeyUseAllowed(
      { principal, access: accessOf(authorizer, principal, facts, clock) },
      key,
      use,
    );
  };
}

/**
 * Chooses the identity for new replication rules: the role `arn` if it exists, else the caller. An
 * anonymous caller becomes the root of a nonexistent account, and so gets no access.
 */
export function chooseReplicator(
  arn: string,
  caller: Principal,
  snapshot: IdentitySnapshot,
): Replicator {
  const { accountId, kind, userName, roleName, userId, session } = caller;
  const role = snapshot.get('role', identityName(accountId, parseIamArn(arn)?.name ?? ''));
  // The lookup used only the role's name. Compare the whole ARN too, because the caller's
  // `iam:PassRole` permission was checked against `arn`, not against the role found.
  if (role !== null && roleArn(role) === arn) {
    const { roleName: name, roleId: entityId } = role;
    return {
      accountId,
      kind: 'assumed-role',
      name,
      entityId,
      sessionName: 's3-replication',
      policies: [],
    };
  }
  const name = userName ?? roleName;
  return {
    accountId,
    kind: kind === 'anonymous' ? 'root' : kind,
    name,
    entityId: name === null ? null : entityIdOf(caller),
    sessionName: roleName === null ? null : userId.slice(userId.indexOf(':') + 1),
    policies: session?.policies ?? [],
  };
}

/** The principal that a bucket's replication acts as; null if it was deleted. */
function principalOf(
  bucket: BucketRecord,
  accounts: AccountDirectory,
  snapshot: IdentitySnapshot,
  nowMs: number,
): Principal | null {
  const replicator = replicationOf(bucket)?.replicator;
  if (replicator === undefined) {
    const owner = accounts.byCanonicalId(bucket.owner);
    return owner && rootOfAccount(owner);
  }
  const account = accounts.byAccountId(replicator.accountId);
  const session = {
    issuedMs: nowMs,
    expiresMs: nowMs,
    policyArns: [],
    claims: {},
    tags: {},
    transitiveTagKeys: [],
  };
  const policies = [...replicator.policies];
  return account && sessionPrincipal({ ...replicator, ...session, policies }, account, snapshot);
}
