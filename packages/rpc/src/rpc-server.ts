import type { Http2Session } from 'node:http2';
import { createServer } from 'node:net';

import {
  assert,
  formatAddress,
  listenAlone,
  PreAuthConnections,
  preAuthLimit,
  required,
  StoreError,
  systemClock,
} from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import { Server } from '@grpc/grpc-js';
import type {
  sendUnaryData,
  ServerUnaryCall,
  ServiceDefinition,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';

import { sessionOf } from './call-session';
import { SERVER_CHANNEL_OPTIONS } from './channel-options';
import { MutualTlsServerCredentials } from './credentials';
import { identityOfCertificate } from './identity';
import type { PeerIdentity, Role, TlsMaterial } from './identity';
import { widenReceiveWindow } from './receive-window';
import { toServiceError } from './status';

export interface ServerOptions {
  readonly tls: TlsMaterial;
  readonly clusterId: string;
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  readonly logger: Logger;
}

export interface Registration {
  readonly service: ServiceDefinition;
  readonly implementation: UntypedServiceImplementation;
  /**
   * The roles that may call each method, by the method's name in the .proto file. Every method
   * needs an entry.
   */
  readonly allow: Readonly<Record<string, readonly Role[]>>;
}

export interface RpcServer {
  readonly port: number;
  /** Refuses new calls, ends the open streams, and closes. */
  close(): Promise<void>;
}

/** The answers that are on their way get this long. */
const CLOSE_GRACE_MS = 200;

/** What unary calls and streams have in common. */
type AnyCall = Pick<ServerUnaryCall<unknown, unknown>, 'emit' | 'getAuthContext' | 'getPath'>;

const peers = new WeakMap<object, PeerIdentity>();

/** The identity of the caller. Only for calls that a server of this package has accepted. */
export function peerOf(call: object): PeerIdentity {
  return required(peers.get(call), 'identity of the caller');
}

/**
 * Starts a server with mutual TLS. It accepts a call only when the caller's certificate names this
 * cluster and a role that `allow` lists for the method. A method without an entry is a bug.
 *
 * A refused caller sees one of these:
 * - no connection: it has no certificate, or one from another CA;
 * - UNAUTHENTICATED: its certificate has no identity, or names another cluster;
 * - PERMISSION_DENIED: its role is not allowed.
 */
export async function startRpcServer(
  options: ServerOptions,
  registrations: readonly Registration[],
): Promise<RpcServer> {
  const server = new Server(SERVER_CHANNEL_OPTIONS);
  let closing: Promise<void> | undefined;
  const sessions = new Set<Http2Session>();
  const preAuth = new PreAuthConnections(preAuthLimit('control'), systemClock);
  const admit = (call: AnyCall, roles: readonly Role[]): StoreError | null => {
    const session = sessionOf(call);
    if (session !== undefined && !sessions.has(session)) {
      sessions.add(session.once('close', () => sessions.delete(session)));
      if (!session.destroyed) preAuth.release(session.socket);
    }
    if (closing === undefined) return admitCall(call, roles, options);
    // The peer must reconnect to reach the next server on this port. Node is still reading now.
    setImmediate(() => session?.destroy());
    return new StoreError('UNAVAILABLE', { reason: 'the server is closed' });
  };
  for (const registration of registrations) {
    server.addService(registration.service, guardAll(registration, admit));
  }
  // With its own listener, grpc-js would accept any number of connections that never authenticate.
  const injector = server.createConnectionInjector(new MutualTlsServerCredentials(options.tls));
  const listener = createServer((socket) => {
    preAuth.add(socket);
    injector.injectConnection(socket);
  });
  const port = await listenAlone(listener, options).catch((error: unknown) => {
    const address = formatAddress(options);
    throw new StoreError('UNAVAILABLE', { reason: `cannot listen on ${address}` }, error);
  });
  return {
    port,
    close: () => {
      closing ??= new Promise((resolve) => {
        // Long-lived streams never end by themselves, and without channelz `forceShutdown` of
        // grpc-js knows no connection to end. One to a frozen peer may keep its socket even so.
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

function guardAll(
  { service, implementation, allow }: Registration,
  admit: (call: AnyCall, roles: readonly Role[]) => StoreError | null,
): UntypedServiceImplementation {
  const guarded: UntypedServiceImplementation = {};
  for (const [name, definition] of Object.entries(service)) {
    const roles = allow[name];
    const handler = implementation[name];
    assert(roles !== undefined, `no roles are given for ${definition.path}`);
    assert(handler !== undefined, `no handler for ${definition.path}`);
    const inner = handler as (call: AnyCall, callback?: sendUnaryData<unknown>) => void;
    // A method that answers with a stream gets no callback.
    guarded[name] = (call: AnyCall, callback?: sendUnaryData<unknown>) => {
      const refusal = admit(call, roles);
      if (refusal === null) inner(call, callback);
      else if (callback === undefined) call.emit('error', toServiceError(refusal));
      else callback(toServiceError(refusal));
    };
  }
  return guarded;
}

function admitCall(
  call: AnyCall,
  roles: readonly Role[],
  { clusterId, logger }: ServerOptions,
): StoreError | null {
  const certificate = call.getAuthContext().sslPeerCertificate;
  const identity = certificate === undefined ? null : identityOfCertificate(certificate);
  let refusal: StoreError | null = null;
  if (identity?.clusterId !== clusterId) {
    refusal = new StoreError('UNAUTHENTICATED', { method: call.getPath() });
  } else if (!roles.includes(identity.role)) {
    refusal = new StoreError('PERMISSION_DENIED', { method: call.getPath(), role: identity.role });
  }
  if (refusal !== null) {
    logger.warn({ code: refusal.code, method: call.getPath(), identity }, 'call refused');
    return refusal;
  }
  if (identity !== null) peers.set(call, identity);
  widenReceiveWindow(call);
  return null;
}

/**
 * Turns an async function into a unary handler. Its result is the response, and its error becomes
 * the status. `signal` aborts when the caller no longer waits for the response.
 */
export function unaryHandler<Request, Response>(
  handle: (request: Request, peer: PeerIdentity, signal: AbortSignal) => Promise<Response>,
): (call: ServerUnaryCall<Request, Response>, callback: sendUnaryData<Response>) => void {
  return (call, callback) => {
    const cancelled = new AbortController();
    call.on('cancelled', () => cancelled.abort(new StoreError('CANCELLED')));
    handle(call.request, peerOf(call), cancelled.signal).then(
      (response) => callback(null, response),
      (error: unknown) => callback(toServiceError(error)),
    );
  };
}
