import { EventEmitter, once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';

import {
  seededRandom,
  silentLogger as logger,
  systemClock as clock,
  systemNetwork,
} from '@azimuth/common';
import { IpRanges } from '@azimuth/iam';
import { Registry } from 'prom-client';

import { OpenConnections } from '../../../src/http/connections/open-connections';
import { ErrorBoundary } from '../../../src/http/error-boundary';
import { RequestIds } from '../../../src/http/request-id';
import { startGatewayServer } from '../../../src/http/server';
import { dial, localhostCertificate, SCHEMES } from '../../support/schemes';

/** A response body too large for the socket buffers. */
const DOWNLOAD = Buffer.alloc(32 * 1024 * 1024);
const UPLOAD = 'x'.repeat(300_000);

it.each(SCHEMES)(
  '%s: an upload may arrive before the last response has drained',
  async (scheme) => {
    const arrivals = new EventEmitter();
    const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
      arrivals.emit(request.method!);
      response.end(request.method === 'GET' ? DOWNLOAD : `got ${(await buffer(request)).length}`);
    };
    const limits = { connectionsMax: 9, connectionsPerAddressMax: 9 };
    const server = await startGatewayServer(
      { serve, abortAll: () => undefined },
      {
        network: systemNetwork,
        ...{ logger, clock, host: '127.0.0.1', port: 0, hostId: 'host' },
        ...{ headersTimeoutMs: 20_000, keepAliveTimeoutMs: 20_000, drainMs: 0 },
        connections: new OpenConnections({ ...limits, trustedProxies: new IpRanges([]), logger }),
        requestIds: new RequestIds(seededRandom(1)),
        boundary: new ErrorBoundary(logger, new Registry()),
        ...(scheme === 'HTTPS' && { certificate: await localhostCertificate() }),
      },
    );
    const socket = await dial(scheme, server.port);
    socket.write('GET / HTTP/1.1\r\n\r\n');
    await once(arrivals, 'GET');
    const headers = `connection: close\r\ncontent-length: ${UPLOAD.length}`;
    socket.write(`PUT / HTTP/1.1\r\n${headers}\r\n\r\n${UPLOAD}`);
    await once(arrivals, 'PUT');
    const received = await buffer(socket);
    await server.close();

    expect(received.toString('latin1', DOWNLOAD.length)).toMatch(/200 OK.*got 300000$/s);
  },
);
