import type { IncomingMessage, RequestListener, Server } from 'node:http';

import type { Registry } from 'prom-client';

import { lookUp } from '../dictionary';
import { dropHttpConnection } from '../http/drop-http-connection';
import { PreAuthConnections, preAuthLimit } from '../limits/pre-auth-connections';
import type { NetworkContext } from '../network';
import type { Process } from './process';

export interface AdminEndpoints {
  readonly registry: Pick<Registry, 'metrics' | 'contentType'>;
  /** False asks the supervisor to restart the process. Default: always true. */
  isLive?(): boolean;
  /** Returns why the process cannot serve, which `/readyz` shows with a 503; null when ready. */
  whyNotReady(): string | null;
  /** Extra health checks by URL path. Each returns null if healthy, or the reason for a 503. */
  readonly conditions?: Readonly<Record<string, () => string | null>>;
  /** Extra read-only documents by path, as JSON. */
  readonly documents?: Readonly<Record<string, () => unknown>>;
  /**
   * Takes over the socket of a CONNECT request, and must close it before the server closes. Calling
   * `onAuthenticated` exempts the socket from the limits on unauthenticated connections.
   */
  readonly onConnect?: (request: IncomingMessage, onAuthenticated: () => void) => void;
}

/** Serves `/metrics`, `/livez`, `/readyz` on `host:port`; port 0 picks a free one. */
export async function startAdminServer(
  endpoints: AdminEndpoints,
  listen: { readonly host: string; readonly port: number },
  { network, clock, process }: NetworkContext & { readonly process: Process },
): Promise<{ readonly port: number; close(): Promise<void> }> {
  const conditions: AdminEndpoints['conditions'] = {
    '/livez': () => (endpoints.isLive?.() === false ? 'a restart' : null),
    '/readyz': () => endpoints.whyNotReady(),
    ...endpoints.conditions,
  };
  // Health checks and metrics scrapes count against the limit on unauthenticated connections.
  const connections = new PreAuthConnections(
    preAuthLimit('control', process.descriptorLimit()),
    clock,
  );
  const serve: RequestListener = (request, response) => {
    if (!request.socket.destroyed) connections.renew(request.socket);
    const path = request.url?.split('?')[0] ?? '/';
    const document = lookUp(endpoints.documents, path);
    const condition = lookUp(conditions, path);
    if (response.socket === null) {
      // Refuse HTTP pipelining, with which one socket read could trigger 2,000 metrics scrapes.
      dropHttpConnection(request.socket);
    } else if (request.method !== 'GET') {
      response.writeHead(405).end();
    } else if (path === '/metrics') {
      endpoints.registry.metrics().then(
        (text) => {
          response.writeHead(200, { 'content-type': endpoints.registry.contentType }).end(text);
        },
        () => response.writeHead(500).end(),
      );
    } else if (condition !== undefined) {
      const notReadyReason = condition();
      response.writeHead(notReadyReason === null ? 200 : 503, { 'content-type': 'text/plain' });
      response.end(notReadyReason === null ? 'ok\n' : `waits for ${notReadyReason}\n`);
    } else if (document !== undefined) {
      response.writeHead(200, { 'content-type': 'application/json' });
      response.end(JSON.stringify(document()));
    } else {
      response.writeHead(404).end();
    }
  };
  // Do not let Node.js answer invalid requests itself: only `serve` refuses HTTP pipelining.
  const server = network.createHttpServer({ requireHostHeader: false });
  server.on('request', serve).on('checkExpectation', serve);
  server.on('connection', (socket) => connections.add(socket));
  server.on('connect', (request) => {
    const { socket } = request;
    if (endpoints.onConnect === undefined) socket.destroy();
    else endpoints.onConnect(request, () => connections.release(socket));
  });
  const port = await network.listen(server, listen);
  return { port, close: () => closeServer(server) };
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}
