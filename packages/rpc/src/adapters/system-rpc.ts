import type { RpcTransport } from '../transport';
import { deriveAuthority, issueCertificate } from './certificate-authority';
import { fetchCertificate } from './fetch-certificate';
import { GrpcChannel } from './grpc-channel';
import { listen } from './grpc-server';

/** The production transport: grpc-js over TLS 1.3, with X.509 certificates. */
export const systemRpc: RpcTransport = {
  createChannel: (options) => new GrpcChannel(options),
  listen,
  fetchCertificate,
  deriveAuthority,
  issueCertificate,
};
