import { StoreError } from '@azimuth/common';
import type { HostPort } from '@azimuth/common';

import { identityOfCertificate } from './identity';
import type { PeerIdentity } from './identity';
import type { RpcAccess } from './rpc-client';

/**
 * Reads the identity of the node at `address` from its certificate, whatever its cluster is.
 *
 * @throws StoreError UNAVAILABLE, with `isFrozen` when the port is open but unresponsive;
 *   UNAUTHENTICATED when our CA did not issue the certificate
 */
export async function fetchIdentity(
  address: HostPort,
  { rpc, tls }: Pick<RpcAccess, 'rpc' | 'tls'>,
): Promise<PeerIdentity> {
  const identity = identityOfCertificate(await rpc.fetchCertificate(address, tls));
  if (identity !== null) return identity;
  throw new StoreError('UNAUTHENTICATED', { reason: 'the certificate has no identity' });
}
