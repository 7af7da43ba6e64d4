export { dialedAddress } from './address-map';
export type { AddressMap } from './address-map';
export {
  createAuthority,
  deriveAuthority,
  issueCertificate,
  issueServerCertificate,
} from './certificate-authority';
export type { AuthorityMaterial, CertificateRequest } from './certificate-authority';
export { checkPeerIdentity, secureContextOf } from './credentials';
export type { ExpectedPeer } from './credentials';
export { identityOfCertificate, identityUri, loadTlsMaterial } from './identity';
export type { PeerIdentity, Role, TlsMaterial } from './identity';
export { createClient, unaryCall } from './rpc-client';
export type { ClientConstructor, PeerAddress, UnaryOptions } from './rpc-client';
export { peerOf, startRpcServer, unaryHandler } from './rpc-server';
export type { Registration, RpcServer, ServerOptions } from './rpc-server';
export { prefaceOf, serveSession } from './serve-session';
export type { SessionHandler } from './serve-session';
export { FRAMES_BYTES_MAX } from './frame-writer';
export { SessionClient } from './session-client';
export type { SessionClientOptions } from './session-client';
export { toServiceError, toStoreError } from './status';
export { probePort } from './probe-port';
export type { PortState } from './probe-port';
export type { Address } from './address-map';
export { askIdentity } from './ask-identity';
