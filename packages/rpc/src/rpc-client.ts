import { offAbort, onAbort, StoreError } from '@azimuth/common';
import type { HostPort } from '@azimuth/common';

import { dialedAddress } from './address-map';
import { checkPeerIdentity } from './identity';
import type { ExpectedPeer, TlsMaterial } from './identity';
import { CHANNEL_TIMEOUT_MS, KEEPALIVE_INTERVAL_MS } from './limits';
import type { Methods, RequestOf, ResponseOf } from './method';
import { errorOfStatus } from './status';
import type { CallOptions, Channel, ChannelOptions, ClientCall, RpcTransport } from './transport';

/** What a process needs to call the nodes of its cluster, or to serve them. */
export interface RpcAccess {
  readonly rpc: RpcTransport;
  readonly tls: TlsMaterial;
  readonly clusterId: string;
}

/** The address and expected identity of a peer, and our own transport and certificate. */
export interface PeerAddress extends HostPort, ExpectedPeer, RpcAccess {}

export interface UnaryOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

interface StreamOptions<Response> extends CallOptions {
  readonly onMessage?: (response: Response) => void;
  /** Called exactly once, and last. `error` is null when the server has ended the call with OK. */
  readonly onEnd: (error: StoreError | null) => void;
}

/** A client of one service on one peer. It connects at the first call, and must be closed. */
export class RpcClient<Service extends Methods<keyof Service>> {
  readonly #service: Service;
  readonly #rpc: RpcTransport;
  readonly #channelOptions: ChannelOptions;
  #channel: Channel;
  #isConnecting = false;
  #isClosed = false;

  constructor(
    service: Service,
    peer: PeerAddress,
    options: Partial<Pick<ChannelOptions, 'pingIntervalMs' | 'handshakeTimer'>> = {},
  ) {
    this.#service = service;
    this.#rpc = peer.rpc;
    this.#channelOptions = {
      ...dialedAddress(peer.tls.addressMap, peer),
      tls: peer.tls,
      checkPeer: (certificate) => checkPeerIdentity(certificate, peer),
      pingIntervalMs: KEEPALIVE_INTERVAL_MS,
      ...options,
    };
    this.#channel = this.#rpc.createChannel(this.#channelOptions);
  }

  /** Connects now. @throws StoreError UNAVAILABLE at the first failed attempt; TIMEOUT */
  connect(timeoutMs: number): Promise<void> {
    return this.#channel.connect(timeoutMs, { failsFast: true });
  }

  /** Makes a unary call. @throws StoreError the server's, or UNAVAILABLE, TIMEOUT, CANCELLED */
  call<Name extends keyof Service>(
    name: Name,
    request: RequestOf<Service[Name]>,
    { timeoutMs, signal }: UnaryOptions,
  ): Promise<ResponseOf<Service[Name]>> {
    if (signal?.aborted === true) return Promise.reject(new StoreError('CANCELLED'));
    return new Promise((resolve, reject) => {
      let response: ResponseOf<Service[Name]> | undefined;
      const cancel = (): void => call.cancel();
      const call = this.stream(name, {
        timeoutMs,
        onMessage: (message) => (response = message),
        onEnd: (error) => {
          offAbort(signal, cancel);
          if (error === null && response !== undefined) resolve(response);
          else reject(error ?? new StoreError('INTERNAL', { reason: 'the response is missing' }));
        },
      });
      call.write(request);
      call.halfClose();
      onAbort(signal, cancel);
    });
  }

  /** Starts a streaming call. @throws StoreError UNAVAILABLE after `close` */
  stream<Name extends keyof Service>(
    name: Name,
    options: StreamOptions<ResponseOf<Service[Name]>>,
  ): ClientCall<RequestOf<Service[Name]>> {
    if (this.#isClosed) throw new StoreError('UNAVAILABLE', { reason: 'the client is closed' });
    if (!this.#isConnecting) void this.#replaceStuckChannel();
    const method = this.#service[name];
    let failure: StoreError | null = null;
    const call = this.#channel.startCall(method.path, options, {
      onMessage: (bytes) => {
        let response;
        try {
          response = method.responseDeserialize(bytes);
        } catch (error) {
          failure = new StoreError('INTERNAL', { reason: 'the response is malformed' }, error);
          call.cancel();
        }
        if (failure === null) options.onMessage?.(response as ResponseOf<Service[Name]>);
      },
      onStatus: (status) => options.onEnd(failure ?? errorOfStatus(status)),
    });
    return {
      write: (request, onWritten) => call.write(method.requestSerialize(request), onWritten),
      halfClose: () => call.halfClose(),
      cancel: () => call.cancel(),
    };
  }

  /** Closes the connection once the calls on it have ended. */
  close(): void {
    this.#isClosed = true;
    this.#channel.close();
  }

  /**
   * Replaces a channel that fails to connect in time. grpc-js has no TCP connect timeout, and after
   * a long partition the kernel's SYN backoff could delay the connection by another minute.
   */
  async #replaceStuckChannel(): Promise<void> {
    this.#isConnecting = true;
    try {
      await this.#channel.connect(CHANNEL_TIMEOUT_MS, { failsFast: false });
    } catch {
      if (this.#isClosed) return;
      const { handshakeTimer } = this.#channel;
      this.#channel.close();
      this.#channel = this.#rpc.createChannel({ ...this.#channelOptions, handshakeTimer });
    }
    this.#isConnecting = false;
  }
}
