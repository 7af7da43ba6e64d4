import { createSecureContext } from 'node:tls';
import type { SecureContext } from 'node:tls';

import { ChannelCredentials, ServerCredentials } from '@grpc/grpc-js';

import type { HandshakeTimer } from '../handshake-timer';
import type { TlsMaterial } from '../identity';
import { RECEIVE_WINDOW_BYTES } from '../limits';
import type { ChannelOptions } from '../transport';

const TLS_VERSION = 'TLSv1.3';
const secureContexts = new WeakMap<TlsMaterial, SecureContext>();

/** TLS 1.3 with our own certificate. Only the private CA is trusted. */
export function secureContextOf(tls: TlsMaterial): SecureContext {
  let context = secureContexts.get(tls);
  if (context === undefined) {
    context = createSecureContext({
      ca: tls.caPem,
      cert: tls.certPem,
      key: tls.keyPem,
      minVersion: TLS_VERSION,
    });
    secureContexts.set(tls, context);
  }
  return context;
}

type SecureConnector = ReturnType<ChannelCredentials['_createSecureConnector']>;
type ConnectorArguments = Parameters<ChannelCredentials['_createSecureConnector']>;

/**
 * Adds a timeout for the TLS handshake, which grpc-js does not have. A frozen process still accepts
 * TCP connections through its kernel, so the handshake would wait until the process continues.
 */
class HandshakeTimeoutCredentials extends ChannelCredentials {
  readonly #inner: ChannelCredentials;
  readonly #timer: HandshakeTimer;

  constructor(inner: ChannelCredentials, timer: HandshakeTimer) {
    super();
    this.#inner = inner;
    this.#timer = timer;
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(...args: ConnectorArguments): SecureConnector {
    const inner = this.#inner._createSecureConnector(...args);
    return {
      connect: (socket) => {
        const end = this.#timer.start(() => socket.destroy(new Error('TLS handshake timed out')));
        const handshake = inner.connect(socket);
        handshake.then(
          () => end(true),
          () => end(false),
        );
        return handshake;
      },
      waitForReady: () => inner.waitForReady(),
      getCallCredentials: () => inner.getCallCredentials(),
      destroy: () => inner.destroy(),
    };
  }
}

export function clientCredentials(
  { tls, checkPeer }: ChannelOptions,
  timer: HandshakeTimer,
): ChannelCredentials {
  const inner = ChannelCredentials.createFromSecureContext(secureContextOf(tls), {
    checkServerIdentity: (_host, certificate) => checkPeer(certificate),
  });
  return new HandshakeTimeoutCredentials(inner, timer);
}

/** Requires a client certificate from the private CA and at least TLS 1.3. */
export class MutualTlsServerCredentials extends ServerCredentials {
  constructor(tls: TlsMaterial) {
    super(
      {
        requestCert: true,
        rejectUnauthorized: true,
        // The HTTP/2 flow control window of each stream.
        settings: { initialWindowSize: RECEIVE_WINDOW_BYTES },
      },
      { ca: tls.caPem, cert: [tls.certPem], key: [tls.keyPem], minVersion: TLS_VERSION },
    );
  }

  override _equals(other: ServerCredentials): boolean {
    return this === other;
  }
}
