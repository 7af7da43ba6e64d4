import type { Server, ServerOptions } from 'node:http';
import { createServer, Server as HttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import { createSecureContext, TLSSocket } from 'node:tls';
import type { SecureContextOptions } from 'node:tls';

/** A TLS certificate chain and its private key, in PEM format. */
export interface ServerCertificate {
  readonly certPem: Buffer;
  readonly keyPem: Buffer;
}

/** Creates an HTTPS server. `options.headersTimeout` also limits the TLS handshake. */
export function createHttpsServer(options: ServerOptions, certificate: ServerCertificate): Server {
  const handshakeTimeout = options.headersTimeout;
  return createServer({ ...options, ...tlsOptions(certificate), handshakeTimeout });
}

/** Sets the certificate for new connections. Does nothing for a plain HTTP server. */
export function replaceCertificate(server: Server, certificate: ServerCertificate): void {
  if (server instanceof HttpsServer) server.setSecureContext(tlsOptions(certificate));
}

/** Throws OpenSSL's error unless the certificate and key are valid and match. */
export function checkCertificate(certificate: ServerCertificate): void {
  createSecureContext(tlsOptions(certificate));
}

export function isTlsSocket(socket: Socket): socket is TLSSocket {
  return socket instanceof TLSSocket;
}

function tlsOptions({ certPem, keyPem }: ServerCertificate): SecureContextOptions {
  return { cert: certPem, key: keyPem, minVersion: 'TLSv1.2' };
}
