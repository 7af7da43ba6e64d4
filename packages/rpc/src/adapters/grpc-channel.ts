import { formatAddress, StoreError, systemClock } from '@azimuth/common';
import * as grpc from '@grpc/grpc-js';

import { HandshakeTimer } from '../handshake-timer';
import type {
  CallOptions,
  Channel,
  ChannelOptions,
  ClientCall,
  ResponseListener,
} from '../transport';
import { CLIENT_CHANNEL_OPTIONS } from './channel-options';
import { clientCredentials } from './credentials';
import { toGrpcMetadata } from './grpc-metadata';

const { READY, TRANSIENT_FAILURE, SHUTDOWN } = grpc.connectivityState;

/** A grpc-js channel with its own connection. */
export class GrpcChannel implements Channel {
  readonly handshakeTimer: HandshakeTimer;
  readonly #channel: grpc.Channel;

  constructor(options: ChannelOptions) {
    const timer = options.handshakeTimer ?? new HandshakeTimer(systemClock);
    this.handshakeTimer = timer;
    this.#channel = new grpc.Channel(formatAddress(options), clientCredentials(options, timer), {
      ...CLIENT_CHANNEL_OPTIONS,
      'grpc.keepalive_time_ms': options.pingIntervalMs,
    });
  }

  async connect(timeoutMs: number, { failsFast }: { readonly failsFast: boolean }): Promise<void> {
    const deadlineMs = systemClock.wallMs() + timeoutMs;
    // Asking a closed channel to connect would restart its resolver.
    while (this.#channel.getConnectivityState(false) !== SHUTDOWN) {
      const state = this.#channel.getConnectivityState(true);
      if (state === READY) return;
      if (failsFast && state === TRANSIENT_FAILURE) break;
      const error = await new Promise((resolve) => {
        this.#channel.watchConnectivityState(state, deadlineMs, resolve);
      });
      if (error !== undefined) throw new StoreError('TIMEOUT', { timeoutMs }, error);
    }
    throw new StoreError('UNAVAILABLE');
  }

  startCall(path: string, options: CallOptions, listener: ResponseListener): ClientCall {
    const deadlineMs = systemClock.wallMs() + (options.timeoutMs ?? Infinity);
    const call = this.#channel.createCall(path, deadlineMs, null, null, null);
    let hasEnded = false;
    call.start(toGrpcMetadata(options.headers), {
      onReceiveMetadata: () => undefined,
      onReceiveMessage: (message: Buffer) => {
        if (hasEnded) return;
        listener.onMessage(message);
        call.startRead();
      },
      onReceiveStatus: ({ code, details, metadata }) => {
        hasEnded = true;
        listener.onStatus({ code, details, trailers: metadata.getMap() });
      },
    });
    call.startRead();
    return {
      write: (message, onWritten) => {
        // Ignore a write error here: the call's final status reports it.
        const callback = (error?: Error | null): void => {
          if (error == null) onWritten?.();
        };
        call.sendMessageWithContext({ callback }, message);
      },
      halfClose: () => call.halfClose(),
      cancel: () => call.cancelWithStatus(grpc.status.CANCELLED, 'Cancelled on client'),
    };
  }

  close(): void {
    this.#channel.close();
  }
}
