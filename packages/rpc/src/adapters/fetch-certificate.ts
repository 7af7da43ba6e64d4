import { connect } from 'node:tls';

import { StoreError } from '@azimuth/common';
import type { HostPort, StoreErrorCode } from '@azimuth/common';

import type { Certificate, TlsMaterial } from '../identity';
import { CONNECT_TIMEOUT_MS } from '../limits';
import { secureContextOf } from './credentials';

/** Implements `RpcTransport.fetchCertificate` with a TLS handshake. */
export function fetchCertificate(address: HostPort, tls: TlsMaterial): Promise<Certificate> {
  return new Promise((resolve, reject) => {
    const socket = connect({
      ...address,
      timeout: CONNECT_TIMEOUT_MS,
      secureContext: secureContextOf(tls),
      ALPNProtocols: ['h2'],
      // Skip only the host name check. TLS verifies the chain, and the caller checks the identity.
      checkServerIdentity: () => undefined,
    });
    const fail = (code: StoreErrorCode, reason: string, isFrozen = false): void => {
      socket.destroy();
      reject(new StoreError(code, isFrozen ? { reason, isFrozen } : { reason }));
    };
    socket.once('timeout', () => fail('UNAVAILABLE', 'no response', !socket.connecting));
    socket.on('error', (error: Error) => {
      const isRefused = (socket.authorizationError as Error | null) !== null;
      fail(isRefused ? 'UNAUTHENTICATED' : 'UNAVAILABLE', error.message);
    });
    socket.once('secureConnect', () => {
      resolve(socket.getPeerCertificate());
      socket.destroy();
    });
  });
}
