export { dialedAddress } from './address-map';
export type { AddressMap } from './address-map';
export {
  createAuthority,
  issueCertificate,
  issueServerCertificate,
} from './adapters/certificate-authority';
export { secureContextOf } from './adapters/credentials';
export { systemRpc } from './adapters/system-rpc';
export { HandshakeTimer } from './handshake-timer';
export {
  AUTHORITY_LIFETIME_MS,
  CERTIFICATE_LIFETIME_MS,
  CHANNEL_BACKOFF,
  CLOSE_GRACE_MS,
  CONNECT_TIMEOUT_MS,
  KEEPALIVE_TIMEOUT_MS,
  MESSAGE_BYTES_MAX,
  RECEIVE_WINDOW_BYTES,
  SERVER_KEEPALIVE_INTERVAL_MS,
} from './limits';
export type {
  AuthorityMaterial,
  CallMetadata,
  CallOptions,
  CallStatus,
  CertificateRequest,
  Channel,
  ChannelOptions,
  ClientCall,
  RequestListener,
  ResponseListener,
  RpcServer,
  RpcTransport,
  TransportHandler,
} from './transport';
export { checkPeerIdentity, identityOfCertificate, identityUri, loadTlsMaterial } from './identity';
export type { Certificate, ExpectedPeer, PeerIdentity, Role, TlsMaterial } from './identity';
export { RpcClient } from './rpc-client';
export type { PeerAddress, RpcAccess, UnaryOptions } from './rpc-client';
export { startRpcServer, unaryHandler } from './rpc-server';
export type { Handler, Registration, ServerCall, ServerOptions } from './rpc-server';
export { prefaceOf, serveSession } from './serve-session';
export type { SessionHandler } from './serve-session';
export { FRAMES_BYTES_MAX } from './frame-writer';
export { SessionClient } from './session-client';
export type { SessionClientOptions } from './session-client';
export type { RequestOf, ResponseOf } from './method';
export { STATUS } from './status';
export { probePort } from './probe-port';
export type { PortState } from './probe-port';
export type { Address } from './address-map';
export { askIdentity } from './ask-identity';
