import { hash } from 'node:crypto';

import { CUT_OFF_AGE_MS, requireRecentView } from '@azimuth/cluster-client';
import type { ClusterView, IdentitySnapshot, RootKey } from '@azimuth/cluster-client';
import { StoreError, tryDecryptText } from '@azimuth/common';
import { accessKeyPurpose, identityName } from '@azimuth/records';
import type { AccessKeyRecord } from '@azimuth/records';
import { S3Error } from '@azimuth/s3-protocol';

import { managedPolicyDocument } from '../managed-policies';
import { DENY_ALL } from '../policy/policy-cache';
import type { Account, AccountDirectory } from './accounts';
import type { Credential, CredentialStore } from './credentials';
import {
  compactLineage,
  isRevoked,
  lineageOfKey,
  ownLineage,
  revokedKeyIds,
  withAliases,
} from './lineage';
import type { Revocations } from './lineage';
import { entityIdOf, principalOfRole, principalOfUser, rootOfAccount } from './principal';
import type { Principal } from './principal';
import { decryptSessionToken, unwrapTokenKey } from './session-token';
import type { SessionContent } from './session-token';

/** Maximum cached credentials. The cache is cleared when it is full. */
const CACHED_MAX = 4_096;
/** Length of the secret key hash in an encrypted session token, which detects key rotation. */
const SECRET_HASH_LENGTH = 12;

export interface IdentityCredentialOptions {
  readonly view: Pick<ClusterView, 'identities' | 'ageMs'>;
  readonly rootKey: RootKey;
  readonly accounts: AccountDirectory;
  readonly revocations: () => Revocations;
  /** The key from the configuration. It belongs to the root of the cluster's own account. */
  readonly root: {
    readonly accessKeyId: string;
    readonly secretKey: string;
    readonly accountId: string;
  };
}

/** Resolves access keys and session tokens to credentials, using the cached IAM records. */
export function identityCredentialStore(options: IdentityCredentialOptions): CredentialStore {
  const { view } = options;
  let [snapshot, revocations] = [view.identities(), options.revocations()];
  let found = new Map<string, Credential>();
  const names = new WeakMap<Principal, Parameters<CredentialStore['lookup']>>();
  const lookup: CredentialStore['lookup'] = (accessKeyId, sessionToken) => {
    const latest = options.revocations();
    // Unrelated changes also replace the revocation map. Keep the cache if the map stays empty.
    const mayBeRevoked = latest !== revocations && latest.size + revocations.size > 0;
    if (view.identities() !== snapshot || mayBeRevoked || found.size >= CACHED_MAX) {
      [snapshot, revocations] = [view.identities(), latest];
      found = new Map();
    }
    const name = sessionToken === null ? accessKeyId : `${accessKeyId}\n${sessionToken}`;
    const known = found.get(name);
    if (known !== undefined) return known;
    const credential =
      sessionToken === null
        ? unrevokedKey(accessKeyId, snapshot, options)
        : sessionCredential(accessKeyId, sessionToken, snapshot, options);
    // Do not cache unknown keys: an attacker can invent any number of them.
    if (credential === null) {
      requireCertainty(options);
      return null;
    }
    found.set(name, credential);
    names.set(credential.principal, [accessKeyId, sessionToken]);
    return credential;
  };
  return {
    lookup,
    isRevoked(principal) {
      const name = names.get(principal);
      try {
        return name !== undefined && lookup(...name) === null;
      } catch (error) {
        // A StoreError is a temporary lookup failure. Any other error means invalid credentials.
        return !(error instanceof StoreError);
      }
    },
  };
}

/**
 * Throws a retryable error if this gateway may not know all credentials. Calling them invalid
 * instead would make clients give up.
 *
 * @throws StoreError UNAVAILABLE, KMS_UNAVAILABLE
 */
function requireCertainty({ view, rootKey }: IdentityCredentialOptions): void {
  requireRecentView(view, CUT_OFF_AGE_MS);
  if (rootKey.missing().length > 0)
    throw new StoreError('KMS_UNAVAILABLE', { reason: 'wrong root key' });
}

/**
 * Returns an access key's credential. Null if the key is unknown, inactive or revoked, or if a
 * principal that created it is revoked.
 */
function unrevokedKey(
  accessKeyId: string,
  snapshot: IdentitySnapshot,
  options: IdentityCredentialOptions,
): Credential | null {
  const credential = longTermCredential(accessKeyId, snapshot, options);
  if (credential === null) return null;
  const { principal, secretKey } = credential;
  const [id, revocations] = [entityIdOf(principal), options.revocations()];
  if (revokedKeyIds(revocations.get(id)).includes(accessKeyId)) return null;
  const record = snapshot.get('access-key', accessKeyId);
  const own = withAliases(ownLineage(id, {}, revocations), [principal.arn, accessKeyId]);
  const lineage = [...(record ? lineageOfKey(record) : []), ...own];
  if (isRevoked(lineage, revocations)) return null;
  const secretHash = hash('sha256', secretKey, 'base64url').slice(0, SECRET_HASH_LENGTH);
  const origin = { lineage: compactLineage(lineage), sourceKey: { accessKeyId, secretHash } };
  return { ...credential, principal: { ...principal, accessKeyId, ...origin } };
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
  const secretKey = tryDecryptText(
    rootKey.decryptionKeys(),
    accessKeyPurpose(record),
    sealedSecretKey,
  );
  if (secretKey === null)
    throw new StoreError('KMS_UNAVAILABLE', {
      reason: 'the root key cannot decrypt an access key',
    });
  if (userName === null) return { accessKeyId, secretKey, principal: rootOfAccount(account) };
  const principal = holderOf(record, account, snapshot);
  return principal && { accessKeyId, secretKey, principal };
}

/** The principal that an access key acts as; null if its user or role was deleted. */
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

/**
 * Resolves an STS session token, which is valid only as long as the access key that requested it.
 * @throws S3Error InvalidToken
 */
function sessionCredential(
  accessKeyId: string,
  sessionToken: string,
  snapshot: IdentitySnapshot,
  options: IdentityCredentialOptions,
): Credential {
  const { accounts, rootKey } = options;
  const content = decryptSessionToken(sessionToken, accessKeyId, (keyId) => {
    const record = snapshot.get('token-key', keyId);
    const key = record && unwrapTokenKey(record, rootKey.decryptionKeys());
    if (key === null) requireCertainty(options);
    return key;
  });
  const account = accounts.byAccountId(content.accountId);
  const { sourceKey } = content;
  const source = sourceKey && unrevokedKey(sourceKey.accessKeyId, snapshot, options);
  const expiresMs = Math.min(content.expiresMs, source?.principal.session?.expiresMs ?? Infinity);
  const principal = account && sessionPrincipal({ ...content, expiresMs }, account, snapshot);
  if (principal !== null) {
    const { secretKey, lineage = ownLineage(entityIdOf(principal), content.claims) } = content;
    const hasSource = source?.principal.sourceKey?.secretHash === sourceKey?.secretHash;
    if (hasSource && !isRevoked(lineage, options.revocations()))
      return { accessKeyId, secretKey, principal: { ...principal, lineage, sourceKey } };
  }
  requireCertainty(options);
  throw new S3Error('InvalidToken');
}

/** A session's principal; null if its user or role was deleted, even if the name was reused. */
export function sessionPrincipal(
  content: Omit<SessionContent, 'secretKey'>,
  account: Account,
  snapshot: IdentitySnapshot,
): Principal | null {
  const { kind, name, entityId, sessionName } = content;
  const { issuedMs, expiresMs, claims, tags, transitiveTagKeys } = content;
  // A deleted session policy denies everything: dropping it would widen the session.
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
