import { createHash } from 'node:crypto';

import { S3Error } from '@azimuth/s3-protocol';

import { rootOfAccount } from './principal';
import type { Principal } from './principal';

export interface Credential {
  readonly accessKeyId: string;
  readonly secretKey: string;
  readonly principal: Principal;
}

export interface CredentialStore {
  /**
   * Returns null when the key does not exist or is not active.
   *
   * @param sessionToken the token in the request; null when it has none.
   * @throws S3Error InvalidToken when the token does not belong to the key.
   */
  lookup(accessKeyId: string, sessionToken: string | null): Credential | null;
  /** True when the credential of a principal from `lookup` is known to be invalid now. */
  isRevoked?(principal: Principal): boolean;
}

const ACCOUNT_ID_DIGITS = 12;

/** The cluster's root user. Its ids derive from the cluster id, not from its access key. */
export function clusterRootPrincipal(clusterId: string): Principal {
  const digest = createHash('sha256').update(`azimuth root account\n${clusterId}`).digest();
  const number = digest.readUIntBE(0, 6) % 10 ** ACCOUNT_ID_DIGITS;
  return rootOfAccount({
    accountId: String(number).padStart(ACCOUNT_ID_DIGITS, '0'),
    canonicalId: digest.toString('hex'),
    displayName: 'root',
  });
}

export function singleCredentialStore(credential: Credential): CredentialStore {
  return {
    lookup(accessKeyId, sessionToken) {
      if (sessionToken !== null) throw new S3Error('InvalidToken');
      return accessKeyId === credential.accessKeyId ? credential : null;
    },
  };
}
