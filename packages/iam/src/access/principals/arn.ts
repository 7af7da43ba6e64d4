import type { OidcProviderRecord, PolicyRecord, RoleRecord, UserRecord } from '@azimuth/records';

/** Formats an IAM ARN, such as `arn:aws:iam::123456789012:user/division/alice`. */
export function iamArn(accountId: string, type: string, path: string, name: string): string {
  return `arn:aws:iam::${accountId}:${type}${path}${name}`;
}

export function rootArn(accountId: string): string {
  return `arn:aws:iam::${accountId}:root`;
}

export function userArn(user: UserRecord): string {
  return iamArn(user.accountId, 'user', user.path, user.userName);
}

export function roleArn(role: RoleRecord): string {
  return iamArn(role.accountId, 'role', role.path, role.roleName);
}

export function sessionArn({ accountId, roleName }: RoleRecord, sessionName: string): string {
  return `arn:aws:sts::${accountId}:assumed-role/${roleName}/${sessionName}`;
}

export function policyArn(policy: Pick<PolicyRecord, 'accountId' | 'path' | 'policyName'>): string {
  return iamArn(policy.accountId, 'policy', policy.path, policy.policyName);
}

export function oidcProviderArn(provider: Pick<OidcProviderRecord, 'accountId' | 'url'>): string {
  return iamArn(provider.accountId, 'oidc-provider', '/', provider.url);
}

export interface IamArn {
  readonly accountId: string;
  /** The resource type, such as `user`, `role`, `policy` or `oidc-provider`. */
  readonly type: string;
  /** The IAM path, such as `/` or `/division/`. */
  readonly path: string;
  readonly name: string;
}

/** Parses `arn:aws:iam::ACCOUNT:TYPE/[PATH/]NAME`, also with the account `aws`. Null for others. */
export function parseIamArn(arn: string): IamArn | null {
  const match = /^arn:aws:iam::(\d{12}|aws):([a-z-]+)(\/(?:[^/]+\/)*)([^/]+)$/.exec(arn);
  if (match === null) return null;
  const [, accountId = '', type = '', path = '', name = ''] = match;
  return { accountId, type, path, name };
}
