import type {
  CallOptions,
  ChannelCredentials,
  ChannelOptions,
  Client,
  ClientUnaryCall,
  ServiceError,
} from '@grpc/grpc-js';
import {
  formatAddress,
  offAbort,
  onAbort,
  required,
  StoreError,
  systemClock,
} from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { dialedAddress } from './address-map';
import { CLIENT_CHANNEL_OPTIONS, KEEPALIVE_INTERVAL_MS } from './channel-options';
import { clientCredentials } from './credentials';
import type { ExpectedPeer } from './credentials';
import { HandshakeTimer } from './handshake-timer';
import type { TlsMaterial } from './identity';
import { toStoreError } from './status';

/** The address and expected identity of a peer, and our own certificate. */
export interface PeerAddress extends ExpectedPeer {
  readonly host: string;
  readonly port: number;
  readonly tls: TlsMaterial;
}

export type ClientConstructor<Stub extends Client> = new (
  address: string,
  credentials: ChannelCredentials,
  options: ChannelOptions,
) => Stub;

/**
 * Creates a stub with its own connection. The connection opens at the first call. The caller must
 * close the stub with `close()`.
 *
 * @param pingIntervalMs is longer for a caller with a stream that stays open, and with its own way
 *   to notice a silent peer
 * @param timer is for a caller that makes a new stub for each attempt
 */
export function createClient<Stub extends Client>(
  constructor: ClientConstructor<Stub>,
  peer: PeerAddress,
  clock: Clock = systemClock,
  pingIntervalMs = KEEPALIVE_INTERVAL_MS,
  timer = new HandshakeTimer(clock),
): Stub {
  const target = formatAddress(dialedAddress(peer.tls.addressMap, peer));
  return new constructor(target, clientCredentials(peer.tls, peer, timer), {
    ...CLIENT_CHANNEL_OPTIONS,
    'grpc.keepalive_time_ms': pingIntervalMs,
  });
}

export interface UnaryOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** A deadline for grpc-js, which always uses the system clock and not an injected one. */
export function grpcDeadline(timeoutMs: number): number {
  return systemClock.wallMs() + timeoutMs;
}

/**
 * Makes a unary call, for example:
 * `unaryCall((options, done) => stub.GetHealth({}, options, done), { timeoutMs })`.
 *
 * @throws StoreError the server's error, or UNAVAILABLE, TIMEOUT, CANCELLED.
 */
export function unaryCall<Response>(
  start: (
    options: CallOptions,
    done: (error: ServiceError | null, response?: Response) => void,
  ) => ClientUnaryCall,
  options: UnaryOptions,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    if (options.signal?.aborted === true) {
      reject(new StoreError('CANCELLED'));
      return;
    }
    const cancel = (): void => call.cancel();
    const call = start({ deadline: grpcDeadline(options.timeoutMs) }, (error, response) => {
      offAbort(options.signal, cancel);
      if (error === null) resolve(required(response, 'response'));
      else reject(toStoreError(error));
    });
    onAbort(options.signal, cancel);
  });
}
