import { CUT_OFF_AGE_MS, requireRecentView } from '@azimuth/clients';
import type { ClusterView, IdentitySnapshot } from '@azimuth/clients';
import { StoreError, tryOpenText } from '@azimuth/common';
import type { RootKey } from '@azimuth/encryption';
import { S3Error } from '@azimuth/messages';
import { accessKeyPurpose, identityName } from '@azimuth/records';
import type { AccessKeyRecord } from '@azimuth/records';

import { managedPolicyDocument } from '../managed-policies';
import { DENY_ALL } from '../policy/policy-cache';
import type { Account, AccountDirectory } from './accounts';
import type { Credential, CredentialStore } from './credentials';
import { principalOfRole, principalOfUser, rootOfAccount } from './principal';
import type { Principal } from './principal';
import { openSessionToken, openTokenKey } from './session-token';
import type { SessionContent } from './session-token';

/** How many credentials of one snapshot we keep. Beyond that, we look all of them up again. */
const FOUND_MAX = 4_096;

export interface IdentityCredentialOptions {
  readonly view: Pick<ClusterView, 'identities' | 'ageMs'>;
  readonly rootKey: RootKey;
  readonly accounts: AccountDirectory;
  /** The key from the configuration. It belongs to the root of the cluster's own account. */
  readonly root: {
    readonly accessKeyId: string;
    readonly secretKey: string;
    readonly accountId: string;
  };
}

/** Finds the access keys of roots and users, and temporary credentials, in the current view. */
export function identityCredentialStore(options: IdentityCredentialOptions): CredentialStore {
  const { view } = options;
  let snapshot = view.identities();
  let found = new Map<string, Credential>();
  return {
    lookup(accessKeyId, sessionToken) {
      if (view.identities() !== snapshot || found.size >= FOUND_MAX) {
        snapshot = view.identities();
        found = new Map();
      }
      const name = sessionToken === null ? accessKeyId : `${accessKeyId}\n${sessionToken}`;
      const known = found.get(name);
      if (known !== undefined) return known;
      const credential =
        sessionToken === null
          ? withOwnKey(longTermCredential(accessKeyId, snapshot, options))
          : sessionCredential(accessKeyId, sessionToken, snapshot, options);
      // Do not keep unknown keys: an attacker can invent any number of them.
      if (credential === null) requireCertainty(options);
      else found.set(name, credential);
      return credential;
    },
  };
}

/**
 * Clients do not retry with credentials that were called invalid. So only a gateway that knows all
 * credentials may say that.
 *
 * @throws StoreError UNAVAILABLE, KMS_UNAVAILABLE
 */
function requireCertainty({ view, rootKey }: IdentityCredentialOptions): void {
  requireRecentView(view, CUT_OFF_AGE_MS);
  if (rootKey.missing().length > 0)
    throw new StoreError('KMS_UNAVAILABLE', { reason: 'wrong root key' });
}

function withOwnKey(credential: Credential | null): Credential | null {
  if (credential === null) return null;
  const { accessKeyId, principal } = credential;
  return { ...credential, principal: { ...principal, accessKeyId } };
}

function longTermCredential(
  accessKeyId: string,
  snapshot: IdentitySnapshot,
  { accounts, root, rootKey }: IdentityCredentialOptions,
): Credential | null {
  // Check this first: no stored key may replace the key from the configuration.
  if (accessKeyId === root.accessKeyId) {
    const account = accounts.byAccountId(root.accountId);
    return account === null ? null : { ...root, principal: rootOfAccount(account) };
  }
  const record = snapshot.get('access-key', accessKeyId);
  if (record?.isActive !== true) return null;
  const account = accounts.byAccountId(record.accountId);
  if (account === null) return null;
  const { sealedSecretKey, userName } = record;
  const secretKey = tryOpenText(rootKey.opening(), accessKeyPurpose(record), sealedSecretKey);
  if (secretKey === null)
    throw new StoreError('KMS_UNAVAILABLE', { reason: 'the root key does not open an access key' });
  if (userName === null) return { accessKeyId, secretKey, principal: rootOfAccount(account) };
  const principal = holderOf(record, account, snapshot);
  return principal && { accessKeyId, secretKey, principal };
}

/** Null when the user or the role of the key is gone. */
function holderOf(
  key: AccessKeyRecord,
  account: Account,
  snapshot: IdentitySnapshot,
): Principal | null {
  const { accountId, userName, webIdentity, limits, createdMs: issuedMs } = key;
  const stored = { issuedMs, transitiveTagKeys: [], isStored: true };
  if (webIdentity === undefined) {
    const user = snapshot.get('user', identityName(accountId, userName ?? ''));
    if (user === null || limits === undefined) return user && principalOfUser(account, user);
    const { policies, expiresMs } = limits;
    const session = { ...stored, policies, expiresMs: expiresMs ?? Infinity, claims: {}, tags: {} };
    return { ...principalOfUser(account, user), session };
  }
  const { roleName, roleId, sessionName, ...rest } = webIdentity;
  const role = snapshot.get('role', identityName(accountId, roleName));
  const session = { ...rest, ...stored, policies: [] };
  return role?.roleId === roleId ? principalOfRole(account, role, sessionName, session) : null;
}

/** @throws S3Error InvalidToken */
function sessionCredential(
  accessKeyId: string,
  sessionToken: string,
  snapshot: IdentitySnapshot,
  options: IdentityCredentialOptions,
): Credential {
  const { accounts, rootKey } = options;
  const content = openSessionToken(sessionToken, accessKeyId, (keyId) => {
    const record = snapshot.get('token-key', keyId);
    const key = record && openTokenKey(record, rootKey.opening());
    if (key === null) requireCertainty(options);
    return key;
  });
  const account = accounts.byAccountId(content.accountId);
  const principal = account === null ? null : sessionPrincipal(content, account, snapshot);
  if (principal !== null) return { accessKeyId, secretKey: content.secretKey, principal };
  requireCertainty(options);
  throw new S3Error('InvalidToken');
}

/** Returns null for a session whose user or role is gone, even if another one has its name. */
export function sessionPrincipal(
  content: Omit<SessionContent, 'secretKey'>,
  account: Account,
  snapshot: IdentitySnapshot,
): Principal | null {
  const { kind, name, entityId, sessionName } = content;
  const { issuedMs, expiresMs, claims, tags, transitiveTagKeys } = content;
  // Without a policy that no longer exists, the session could do more.
  const managed = content.policyArns.map(
    (arn) => managedPolicyDocument(snapshot, arn) ?? DENY_ALL.identity,
  );
  const policies = [...content.policies, ...managed];
  const session = { issuedMs, expiresMs, policies, claims, tags, transitiveTagKeys };
  if (kind === 'root') return { ...rootOfAccount(account), session };
  const recordName = identityName(account.accountId, name ?? '');
  if (kind === 'user') {
    const user = snapshot.get('user', recordName);
    if (user?.userId !== entityId) return null;
    return { ...principalOfUser(account, user), session };
  }
  const role = snapshot.get('role', recordName);
  if (role?.roleId !== entityId || sessionName === null) return null;
  return principalOfRole(account, role, sessionName, session);
}
