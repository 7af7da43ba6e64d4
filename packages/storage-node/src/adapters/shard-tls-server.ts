import type { Server, Socket } from 'node:net';
import { createServer } from 'node:tls';

import { identityOfCertificate } from '@azimuth/rpc';
import type { PeerIdentity, TlsMaterial } from '@azimuth/rpc';

const HANDSHAKE_TIMEOUT_MS = 10_000;

/** Creates a mutual TLS server. `onPeer` gets each connection whose certificate is valid. */
export function createShardTlsServer(
  tls: TlsMaterial,
  onPeer: (socket: Socket, identity: PeerIdentity | null) => void,
): Server {
  return createServer(
    {
      ca: tls.caPem,
      cert: tls.certPem,
      key: tls.keyPem,
      requestCert: true,
      rejectUnauthorized: true,
      minVersion: 'TLSv1.3',
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    },
    (socket) => onPeer(socket, identityOfCertificate(socket.getPeerCertificate())),
  ).on('tlsClientError', (_error, socket) => socket.destroy());
}
