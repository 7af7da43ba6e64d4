import { connect } from 'node:tls';

import { StoreError } from '@azimuth/common';
import type { StoreErrorCode } from '@azimuth/common';

import type { Address } from './address-map';
import { CONNECT_TIMEOUT_MS } from './channel-options';
import { secureContextOf } from './credentials';
import { identityOfCertificate } from './identity';
import type { PeerIdentity, TlsMaterial } from './identity';

/**
 * Reads the identity of the node at `address` from its certificate, whatever its cluster is.
 *
 * @throws StoreError UNAVAILABLE, with `isFrozen` when the port is open but silent; UNAUTHENTICATED
 *   when our authority did not issue the certificate
 */
export function askIdentity(address: Address, tls: TlsMaterial): Promise<PeerIdentity> {
  return new Promise((resolve, reject) => {
    const socket = connect({
      ...address,
      timeout: CONNECT_TIMEOUT_MS,
      secureContext: secureContextOf(tls),
      ALPNProtocols: ['h2'],
      // The chain is verified. The caller judges the identity.
      checkServerIdentity: () => undefined,
    });
    const fail = (code: StoreErrorCode, reason: string, isFrozen = false): void => {
      socket.destroy();
      reject(new StoreError(code, isFrozen ? { reason, isFrozen } : { reason }));
    };
    socket.once('timeout', () => fail('UNAVAILABLE', 'no answer', !socket.connecting));
    socket.on('error', (error: Error) => {
      const isRefused = (socket.authorizationError as Error | null) !== null;
      fail(isRefused ? 'UNAUTHENTICATED' : 'UNAVAILABLE', error.message);
    });
    socket.once('secureConnect', () => {
      const identity = identityOfCertificate(socket.getPeerCertificate());
      if (identity === null) fail('UNAUTHENTICATED', 'the certificate has no identity');
      else resolve(identity);
      socket.destroy();
    });
  });
}
