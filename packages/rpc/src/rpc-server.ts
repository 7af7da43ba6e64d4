import { assert, formatAddress, invalidArgument, StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';

import { identityOfCertificate } from './identity';
import type { PeerIdentity, Role } from './identity';
import type { Method, Methods } from './method';
import type { RpcAccess } from './rpc-client';
import { STATUS, statusOfError } from './status';
import type {
  CallStatus,
  MessageWriter,
  RequestListener,
  RpcServer,
  TransportCall,
  TransportHandler,
} from './transport';

export interface ServerOptions extends RpcAccess {
  readonly host: string;
  /** The port to listen on; 0 selects a free one. */
  readonly port: number;
  readonly logger: Logger;
}

export interface Registration {
  readonly service: Methods;
  readonly implementation: Readonly<Record<string, Handler<never, unknown>>>;
  /** The roles that may call each method, by its .proto name. Every method needs an entry. */
  readonly allow: Readonly<Record<string, readonly Role[]>>;
}

/** An authorized call. Once it has ended, `write`, `end` and `fail` do nothing. */
export interface ServerCall<Response>
  extends MessageWriter<Response>, Pick<TransportCall, 'headers' | 'pause' | 'resume'> {
  readonly peer: PeerIdentity;
  end(): void;
  /** Ends the call with an error. The client sees only INTERNAL unless it is a StoreError. */
  fail(error: unknown): void;
}

export type Handler<Request, Response> = (call: ServerCall<Response>) => RequestListener<Request>;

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
  const { rpc, tls, host, port, clusterId, logger } = options;
  const handlers = new Map<string, TransportHandler>();
  for (const { service, implementation, allow } of registrations) {
    for (const [name, method] of Object.entries(service)) {
      const roles = allow[name];
      const handler = implementation[name];
      assert(roles !== undefined, `no roles are given for ${method.path}`);
      assert(handler !== undefined, `no handler for ${method.path}`);
      handlers.set(method.path, (call) => {
        const identity = identityOfCertificate(call.certificate);
        const isMember = identity?.clusterId === clusterId;
        if (isMember && roles.includes(identity.role))
          return serve(call, identity, { method, handler, logger });
        const refusal = isMember
          ? new StoreError('PERMISSION_DENIED', { method: method.path, role: identity.role })
          : new StoreError('UNAUTHENTICATED', { method: method.path });
        logger.warn({ code: refusal.code, method: method.path, identity }, 'call refused');
        call.end(statusOfError(refusal));
        return null;
      });
    }
  }
  return rpc.listen({ host, port, tls }, handlers).catch((error: unknown) => {
    const address = formatAddress(options);
    throw new StoreError('UNAVAILABLE', { reason: `cannot listen on ${address}` }, error);
  });
}

/** Runs `handler` for one RPC, decoding its requests and encoding its responses. */
function serve(
  call: TransportCall,
  peer: PeerIdentity,
  { method, handler, logger }: { method: Method; handler: Handler<never, unknown>; logger: Logger },
): RequestListener {
  let isOpen = true;
  const end = (status: CallStatus): void => {
    if (isOpen) call.end(status);
    isOpen = false;
  };
  const listener = handler({
    peer,
    headers: call.headers,
    write: (response, onWritten) => {
      if (isOpen) call.write(method.responseSerialize(response), onWritten);
    },
    pause: () => call.pause(),
    resume: () => call.resume(),
    end: () => end({ code: STATUS.OK, details: 'OK' }),
    fail: (error) => {
      // Log unexpected errors here, because the caller sees only INTERNAL.
      if (!(error instanceof StoreError))
        logger.error({ error, method: method.path, peer: peer.nodeId }, 'RPC handler failed');
      end(statusOfError(error));
    },
  });
  return {
    onMessage: (bytes) => {
      let request;
      try {
        request = method.requestDeserialize(bytes);
      } catch {
        end({ code: STATUS.INTERNAL, details: 'the request is malformed' });
      }
      if (isOpen) listener.onMessage(request as never);
    },
    onHalfClose: () => {
      if (isOpen) listener.onHalfClose();
    },
    onClose: () => {
      isOpen = false;
      listener.onClose();
    },
  };
}

/**
 * Turns an async function into a unary handler. Its result is the response, and its error becomes
 * the status. `signal` aborts when the caller no longer waits for the response.
 */
export function unaryHandler<Request, Response>(
  handle: (request: Request, peer: PeerIdentity, signal: AbortSignal) => Promise<Response>,
): Handler<Request, Response> {
  return (call) => {
    const cancelled = new AbortController();
    let request: Request | undefined;
    const respond = async (): Promise<void> => {
      if (request === undefined) throw invalidArgument('the request is missing');
      call.write(await handle(request, call.peer, cancelled.signal));
      call.end();
    };
    return {
      onMessage: (message) => {
        if (request === undefined) request = message;
        else call.fail(invalidArgument('a unary call has only one request'));
      },
      onHalfClose: () => void respond().catch((error: unknown) => call.fail(error)),
      onClose: () => cancelled.abort(new StoreError('CANCELLED')),
    };
  };
}
