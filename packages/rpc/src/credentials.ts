import { createSecureContext } from 'node:tls';
import type { PeerCertificate, SecureContext } from 'node:tls';

import { ChannelCredentials, ServerCredentials } from '@grpc/grpc-js';
import { StoreError } from '@azimuth/common';

import type { HandshakeTimer } from './handshake-timer';
import { identityOfCertificate } from './identity';
import type { Role, TlsMaterial } from './identity';
import { RECEIVE_WINDOW_BYTES } from './receive-window';

/** The peer that a client wants to connect to. */
export interface ExpectedPeer {
  readonly clusterId: string;
  readonly expectedRole: Role;
  /** Requires this node id, if the caller knows it. */
  readonly expectedNodeId?: string | undefined;
}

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

/**
 * For `tls.connect`. Returns undefined when the certificate belongs to the expected peer. The
 * certificate chain is already verified.
 */
export function checkPeerIdentity(
  certificate: Pick<PeerCertificate, 'subjectaltname'>,
  expected: ExpectedPeer,
): Error | undefined {
  const identity = identityOfCertificate(certificate);
  if (
    identity?.clusterId === expected.clusterId &&
    identity.role === expected.expectedRole &&
    (expected.expectedNodeId === undefined || identity.nodeId === expected.expectedNodeId)
  ) {
    return undefined;
  }
  return new StoreError('UNAUTHENTICATED', {
    reason: 'the certificate belongs to another process',
    expected: `${expected.clusterId}/${expected.expectedRole}/${expected.expectedNodeId ?? '*'}`,
    presented:
      identity === null
        ? 'no identity'
        : `${identity.clusterId}/${identity.role}/${identity.nodeId}`,
  });
}

type SecureConnector = ReturnType<ChannelCredentials['_createSecureConnector']>;
type ConnectorArguments = Parameters<ChannelCredentials['_createSecureConnector']>;

/**
 * Adds a timeout for the TLS handshake, which grpc-js does not have. A frozen process still accepts
 * TCP connections through its kernel, so the handshake would wait until the process continues.
 */
class ImpatientCredentials extends ChannelCredentials {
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
      connect: (socket) =>
        this.#timer.watch(inner.connect(socket), () => {
          socket.destroy(new Error('TLS handshake timed out'));
        }),
      waitForReady: () => inner.waitForReady(),
      getCallCredentials: () => inner.getCallCredentials(),
      destroy: () => inner.destroy(),
    };
  }
}

export function clientCredentials(
  tls: TlsMaterial,
  expected: ExpectedPeer,
  timer: HandshakeTimer,
): ChannelCredentials {
  const inner = ChannelCredentials.createFromSecureContext(secureContextOf(tls), {
    checkServerIdentity: (_host, certificate) => checkPeerIdentity(certificate, expected),
  });
  return new ImpatientCredentials(inner, timer);
}

/** Requires a client certificate from the private CA and at least TLS 1.3. */
export class MutualTlsServerCredentials extends ServerCredentials {
  constructor(tls: TlsMaterial) {
    super(
      {
        requestCert: true,
        rejectUnauthorized: true,
        // The window of each stream. The connection's window is enlarged when its first call is
        // accepted.
        settings: { initialWindowSize: RECEIVE_WINDOW_BYTES },
      },
      { ca: tls.caPem, cert: [tls.certPem], key: [tls.keyPem], minVersion: TLS_VERSION },
    );
  }

  override _equals(other: ServerCredentials): boolean {
    return this === other;
  }
}
