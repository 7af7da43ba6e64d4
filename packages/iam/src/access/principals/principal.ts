import type { Lineage, RoleRecord, UserRecord } from '@azimuth/records';

import { parseIamArn, rootArn, sessionArn, userArn } from './arn';

/** AWS shows this id as the owner of requests without credentials. */
export const ANONYMOUS_CANONICAL_ID =
  '65a011a29cdf8ec533ec3d1ccaae921c65a011a29cdf8ec533ec3d1ccaae921c';

/** The authenticated sender of a request. */
export interface Principal {
  /** `root`: the root of an account · `assumed-role`: a session of a role. */
  readonly kind: 'anonymous' | 'root' | 'user' | 'assumed-role';
  /** The 12-digit account id; empty for anonymous requests. */
  readonly accountId: string;
  /** The account's S3 canonical user id (64 hex digits), which names it in ACLs and as an owner. */
  readonly canonicalId: string;
  /** Name of the account, as it is shown for owners. */
  readonly displayName: string;
  /** `arn:aws:iam::123456789012:user/alice`; `*` for anonymous requests. */
  readonly arn: string;
  /** Value of `aws:userid`. */
  readonly userId: string;
  /** The IAM user name; null for other kinds of principal. */
  readonly userName: string | null;
  /** The assumed role's name; null for other kinds of principal. */
  readonly roleName: string | null;
  /** `aws:PrincipalTag`: the tags of the user or role, and of the session. */
  readonly tags: Readonly<Record<string, string>>;
  /** Set for temporary credentials, and for stored keys that expire or have a policy. */
  readonly session: PrincipalSession | null;
  /** The access key that signed the request. Absent for temporary credentials. */
  readonly accessKeyId?: string;
  /** This principal and those that created its credential. Revoking any invalidates it. */
  readonly lineage?: Lineage | undefined;
  /** The long-term key that signed the request, or that began its chain of sessions. */
  readonly sourceKey?: { readonly accessKeyId: string; readonly secretHash: string } | undefined;
  /** Set when the cluster itself delivers an object: `logging.s3.amazonaws.com`. */
  readonly service?: string;
}

export interface PrincipalSession {
  readonly issuedMs: number;
  /** Expiry time. Infinity for a long-term access key that never expires. */
  readonly expiresMs: number;
  /** Policy documents that limit the session. Empty when there is no such limit. */
  readonly policies: readonly string[];
  /** Verified identity claims, by policy condition key, such as `ISSUER:sub`. */
  readonly claims: Readonly<Record<string, string>>;
  readonly tags: Readonly<Record<string, string>>;
  /** Keys of the session tags that the next role of a chain inherits. */
  readonly transitiveTagKeys: readonly string[];
  /** True for a long-lived access key, as opposed to temporary STS credentials. */
  readonly isStored?: boolean;
}

export const ANONYMOUS: Principal = {
  kind: 'anonymous',
  accountId: '',
  canonicalId: ANONYMOUS_CANONICAL_ID,
  displayName: 'anonymous',
  arn: '*',
  userId: 'anonymous',
  userName: null,
  roleName: null,
  tags: {},
  session: null,
};

type AccountNames = Pick<Principal, 'accountId' | 'canonicalId' | 'displayName'>;

export function rootOfAccount(account: AccountNames): Principal {
  const { accountId, canonicalId, displayName } = account;
  return {
    kind: 'root',
    accountId,
    canonicalId,
    displayName,
    arn: rootArn(accountId),
    userId: accountId,
    userName: null,
    roleName: null,
    tags: {},
    session: null,
  };
}

/** The IAM path of the users that may write object replicas from another region. */
const REPLICATION_PATH = '/replication/';

/** True for a user with which another region sends replicas. */
export function isReplicationUser({ kind, arn }: Principal): boolean {
  return kind === 'user' && parseIamArn(arn)?.path === REPLICATION_PATH;
}

/** Returns the `AIDA…` of a user, or the `AROA…` of a session's role. They are never reused. */
export function entityIdOf({ userId }: Principal): string {
  return userId.split(':', 1)[0] ?? userId;
}

export function principalOfUser(account: AccountNames, user: UserRecord): Principal {
  return {
    ...rootOfAccount(account),
    kind: 'user',
    arn: userArn(user),
    userId: user.userId,
    userName: user.userName,
    tags: user.tags,
  };
}

export function principalOfRole(
  account: AccountNames,
  role: RoleRecord,
  sessionName: string,
  session: PrincipalSession,
): Principal {
  return {
    ...rootOfAccount(account),
    kind: 'assumed-role',
    arn: sessionArn(role, sessionName),
    userId: `${role.roleId}:${sessionName}`,
    roleName: role.roleName,
    tags: overridden(role.tags, session.tags),
    session,
  };
}

/** Merges two tag sets. `by` wins, and keys are case-insensitive. */
function overridden(tags: Principal['tags'], by: Principal['tags']): Principal['tags'] {
  const keys = new Set(Object.keys(by).map((key) => key.toLowerCase()));
  const others = Object.entries(tags).filter(([key]) => !keys.has(key.toLowerCase()));
  return { ...Object.fromEntries(others), ...by };
}
