import type { Http2Session } from 'node:http2';
import { createServer } from 'node:net';

import {
  PreAuthConnections,
  preAuthLimit,
  systemClock,
  systemNetwork,
  systemProcess,
} from '@azimuth/common';
import type { HostPort } from '@azimuth/common';
import { Server } from '@grpc/grpc-js';
import type { ServerDuplexStream } from '@grpc/grpc-js';

import type { TlsMaterial } from '../identity';
import { CLOSE_GRACE_MS } from '../limits';
import { STATUS } from '../status';
import type { CallStatus, RpcServer, TransportHandler } from '../transport';
import { sessionOf } from './call-session';
import { SERVER_CHANNEL_OPTIONS } from './channel-options';
import { MutualTlsServerCredentials } from './credentials';
import { toGrpcMetadata } from './grpc-metadata';
import { widenReceiveWindow } from './receive-window';

type GrpcCall = ServerDuplexStream<Buffer, Buffer>;

const unchanged = (bytes: Buffer): Buffer => bytes;

/** Implements `RpcTransport.listen` with a grpc-js server. */
export async function listen(
  options: HostPort & { readonly tls: TlsMaterial },
  handlersByPath: ReadonlyMap<string, TransportHandler>,
): Promise<RpcServer> {
  const server = new Server(SERVER_CHANNEL_OPTIONS);
  let closing: Promise<void> | undefined;
  const sessions = new Set<Http2Session>();
  const preAuth = new PreAuthConnections(
    preAuthLimit('control', systemProcess.descriptorLimit()),
    systemClock,
  );
  const accept = (handler: TransportHandler, call: GrpcCall): void => {
    const session = sessionOf(call);
    if (session !== undefined && !sessions.has(session)) {
      sessions.add(session.once('close', () => sessions.delete(session)));
      if (!session.destroyed) preAuth.release(session.socket);
    }
    if (closing === undefined) {
      serve(call, handler);
      return;
    }
    // The server is closing, so drop the connection to make the peer reconnect. Defer that, because
    // Node is still reading from it.
    setImmediate(() => session?.destroy());
    end(call, { code: STATUS.UNAVAILABLE, details: 'the server is closed' });
  };
  for (const [path, handler] of handlersByPath) {
    server.register(path, accept.bind(null, handler), unchanged, unchanged, 'bidi');
  }
  // Accept sockets ourselves and pass them to grpc-js, which cannot limit unauthenticated ones.
  const injector = server.createConnectionInjector(new MutualTlsServerCredentials(options.tls));
  const listener = createServer((socket) => {
    preAuth.add(socket);
    injector.injectConnection(socket);
  });
  const port = await systemNetwork.listen(listener, options);
  return {
    port,
    close: () => {
      closing ??= new Promise((resolve) => {
        // Destroy the HTTP/2 sessions after a grace period: long-lived streams never end, and with
        // gRPC's channelz disabled, `forceShutdown` closes no session. Then resolve without
        // waiting, because a hung peer could keep its session from ever closing.
        const cancel = systemClock.schedule(CLOSE_GRACE_MS, () => {
          for (const session of sessions) session.destroy();
          resolve();
        });
        preAuth.close();
        listener.close(() => {
          cancel();
          resolve();
        });
        server.forceShutdown();
      });
      return closing;
    },
  };
}

function serve(call: GrpcCall, handler: TransportHandler): void {
  const listener = handler({
    certificate: call.getAuthContext().sslPeerCertificate ?? {},
    headers: call.metadata.getMap(),
    write: (message, onWritten) => call.write(message, onWritten),
    pause: () => call.pause(),
    resume: () => call.resume(),
    end: (status) => end(call, status),
  });
  if (listener === null) return;
  widenReceiveWindow(call);
  call.on('data', (message: Buffer) => listener.onMessage(message));
  call.once('end', () => listener.onHalfClose());
  call.once('close', () => listener.onClose());
}

function end(call: GrpcCall, { code, details, trailers }: CallStatus): void {
  const metadata = toGrpcMetadata(trailers);
  if (code === STATUS.OK) call.end(metadata);
  else call.emit('error', { code, details, metadata });
}
