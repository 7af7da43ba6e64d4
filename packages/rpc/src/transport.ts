import type { Clock, HostPort } from '@azimuth/common';

import type { HandshakeTimer } from './handshake-timer';
import type { Certificate, PeerIdentity, TlsMaterial } from './identity';

/**
 * Carries gRPC calls over mutually authenticated connections, and issues the certificates that it
 * accepts. As on the wire, every call is a bidirectional stream of byte messages that ends with a
 * status. Serialization and authorization are layered on top. No callback runs synchronously.
 */
export interface RpcTransport {
  /** Creates a channel. It connects at its first use, and reconnects with backoff. */
  createChannel(options: ChannelOptions): Channel;
  /** Accepts the peers whose certificates `tls.caPem` verifies. Rejects if the port is in use. */
  listen(
    options: HostPort & { readonly tls: TlsMaterial },
    handlersByPath: ReadonlyMap<string, TransportHandler>,
  ): Promise<RpcServer>;
  /**
   * Returns the verified certificate of the server at `address`.
   *
   * @throws StoreError UNAVAILABLE, with `isFrozen` when the port is open but the handshake times
   *   out; UNAUTHENTICATED when `tls.caPem` does not verify the certificate
   */
  fetchCertificate(address: HostPort, tls: TlsMaterial): Promise<Certificate>;
  /** Creates a CA from 32 secret bytes. All CAs from one seed verify each other's certificates. */
  deriveAuthority(seed: Buffer, clock: Clock): Promise<AuthorityMaterial>;
  /** Issues a node's certificate, for both client and server use. */
  issueCertificate(
    authority: AuthorityMaterial,
    request: CertificateRequest,
    clock: Clock,
  ): Promise<TlsMaterial>;
}

/** A certificate authority. Its key never leaves the machine that issues certificates. */
export interface AuthorityMaterial {
  readonly certPem: string;
  readonly keyPem: string;
}

export interface CertificateRequest {
  readonly identity: PeerIdentity;
  readonly addresses: readonly string[];
}

export interface ChannelOptions extends HostPort {
  readonly tls: TlsMaterial;
  /** Checks the server's verified certificate. An error fails the connection attempt. */
  readonly checkPeer: (certificate: Certificate) => Error | undefined;
  /** The time between keepalive pings while a call is open. */
  readonly pingIntervalMs: number;
  /** The TLS handshake timer of the channel being replaced, so that its backoff carries over. */
  readonly handshakeTimer?: HandshakeTimer;
}

/** A client's connection to one server. If connecting fails, calls fail until it reconnects. */
export interface Channel {
  readonly handshakeTimer: HandshakeTimer;
  /**
   * Resolves when the channel is connected.
   *
   * @throws StoreError TIMEOUT; UNAVAILABLE after `close` or, with `failsFast`, a failed attempt
   */
  connect(timeoutMs: number, options: { readonly failsFast: boolean }): Promise<void>;
  startCall(path: string, options: CallOptions, listener: ResponseListener): ClientCall;
  /** Closes the connection once the calls on it have ended. No call may start afterwards. */
  close(): void;
}

/** Headers or trailers. A value is a Buffer if, and only if, its name ends in `-bin`. */
export type CallMetadata = Readonly<Record<string, string | Buffer>>;

export interface CallOptions {
  readonly headers?: CallMetadata;
  /** The deadline, which both sides enforce. Default: none. */
  readonly timeoutMs?: number;
}

/** The result of a call. `code` is a gRPC status code. */
export interface CallStatus {
  readonly code: number;
  readonly details: string;
  readonly trailers?: CallMetadata;
}

export interface MessageWriter<Message> {
  /** Sends a message. Await `onWritten` before the next. A failed RPC may never call it. */
  write(message: Message, onWritten?: () => void): void;
}

export interface ClientCall<Request = Buffer> extends MessageWriter<Request> {
  /** Tells the server that no more requests follow. */
  halfClose(): void;
  cancel(): void;
}

export interface ResponseListener {
  onMessage(message: Buffer): void;
  /** Receives the call's final status. Called exactly once, after all messages. */
  onStatus(status: CallStatus): void;
}

export interface TransportCall extends MessageWriter<Buffer> {
  /** The verified certificate of the client. */
  readonly certificate: Certificate;
  readonly headers: CallMetadata;
  /** Stops the delivery of requests, which applies backpressure to the client. */
  pause(): void;
  resume(): void;
  /** Sends the status after the messages written so far. Nothing may be written afterwards. */
  end(status: CallStatus): void;
}

export interface RequestListener<Request = Buffer> {
  onMessage(message: Request): void;
  onHalfClose(): void;
  /** Called exactly once, however the call ends. */
  onClose(): void;
}

/** Handles a new call. Returns null when it has refused the call by ending it. */
export type TransportHandler = (call: TransportCall) => RequestListener | null;

export interface RpcServer {
  readonly port: number;
  /** Refuses new calls, ends the open streams, and closes. */
  close(): Promise<void>;
}
