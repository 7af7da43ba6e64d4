import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { silentLogger } from '@azimuth/common';
import { storageService } from '@azimuth/proto';
import { status } from '@grpc/grpc-js';

import { startRpcServer, unaryHandler } from '../src';
import { CLUSTER_ID, makeAuthority, makeTls } from './fixtures';

const EMPTY_MESSAGE = Buffer.alloc(5);

it('a closed server refuses the call on a late connection, and only then ends it', async () => {
  const authority = await makeAuthority();
  const tls = await makeTls(authority, 'gateway');
  const calls: string[] = [];
  const methods = Object.keys(storageService);
  const handler = unaryHandler((_request, { role }) => {
    calls.push(role);
    return Promise.resolve({});
  });
  const server = await startRpcServer(
    {
      tls: await makeTls(authority, 'storage'),
      clusterId: CLUSTER_ID,
      host: '127.0.0.1',
      port: 0,
      logger: silentLogger,
    },
    [
      {
        service: storageService,
        implementation: Object.fromEntries(methods.map((name) => [name, handler])),
        allow: Object.fromEntries(methods.map((name) => [name, ['gateway'] as const])),
      },
    ],
  );

  const early = connect(server.port, '127.0.0.1');
  await once(early, 'connect');
  // The server accepts connections in order, so it has accepted the first one too.
  const later = connectTls({ port: server.port, host: '127.0.0.1', rejectUnauthorized: false });
  later.on('error', () => undefined);
  await once(later, 'secureConnect');
  await server.close();

  const session = connectHttp2(`https://127.0.0.1:${server.port}`, {
    createConnection: () =>
      connectTls({
        socket: early,
        ca: tls.caPem,
        cert: tls.certPem,
        key: tls.keyPem,
        checkServerIdentity: () => undefined,
        ALPNProtocols: ['h2'],
      }),
  });
  session.on('error', () => undefined);
  const stream = session.request({
    ':method': 'POST',
    ':path': storageService.GetHealth.path,
    'content-type': 'application/grpc',
    te: 'trailers',
  });
  stream.on('error', () => undefined);
  stream.end(EMPTY_MESSAGE);
  stream.resume();
  const statuses: unknown[] = [];
  stream.on('response', (headers) => statuses.push(headers['grpc-status']));
  await once(session, 'close');
  expect(statuses).toEqual([String(status.UNAVAILABLE)]);
  expect(calls).toEqual([]);
});
