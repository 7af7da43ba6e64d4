export {
  createAuthority,
  issueCertificate,
  issueServerCertificate,
} from './adapters/certificate-authority';
export { secureContextOf } from './adapters/credentials';
export { systemRpc } from './adapters/system-rpc';
export { dialedAddress } from './address-map';
export { fetchIdentity } from './fetch-identity';
export { FRAMES_BYTES_MAX } from './frame-writer';
export type { Frames__Output as Frames } from './gen/azimuth/metadata/v1/Frames';
export type { Message__Output as WireMessage } from './gen/azimuth/raft/v1/Message';
export type { MessageBatch__Output as MessageBatch } from './gen/azimuth/raft/v1/MessageBatch';
export type { SnapshotResult__Output as SnapshotResult } from './gen/azimuth/raft/v1/SnapshotResult';
export type { SnapshotStep__Output as SnapshotStep } from './gen/azimuth/raft/v1/SnapshotStep';
export type { DigestShardsRequest__Output as DigestShardsRequest } from './gen/azimuth/storage/v1/DigestShardsRequest';
export type { ListGroupsResponse__Output as ListGroupsResponse } from './gen/azimuth/storage/v1/ListGroupsResponse';
export type { ListShardsResponse__Output as ListShardsResponse } from './gen/azimuth/storage/v1/ListShardsResponse';
export type { RebuildShardRequest__Output as RebuildShardMessage } from './gen/azimuth/storage/v1/RebuildShardRequest';
export type { StorageHandlers } from './gen/azimuth/storage/v1/Storage';
export { HandshakeTimer } from './handshake-timer';
export { checkPeerIdentity, identityOfCertificate, identityUri, loadTlsMaterial } from './identity';
export type { Certificate, PeerIdentity, Role, TlsMaterial } from './identity';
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
export type { RequestOf, ResponseOf } from './method';
export { probePort } from './probe-port';
export type { PortState } from './probe-port';
export { RpcClient } from './rpc-client';
export type { PeerAddress, RpcAccess } from './rpc-client';
export { startRpcServer, unaryHandler } from './rpc-server';
export type { Handler, Registration, ServerCall } from './rpc-server';
export { prefaceOf, serveSession } from './serve-session';
export type { SessionHandler } from './serve-session';
export { loadDefinition, metadataService, raftService, storageService } from './services';
export { SessionClient } from './session-client';
export type { SessionClientOptions } from './session-client';
export { STATUS } from './status';
export type {
  AuthorityMaterial,
  CallMetadata,
  CallOptions,
  CallStatus,
  Channel,
  ChannelOptions,
  ClientCall,
  RequestListener,
  ResponseListener,
  RpcServer,
  RpcTransport,
  TransportHandler,
} from './transport';
