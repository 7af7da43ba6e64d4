import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { silentLogger } from '@azimuth/common';

import { startRpcServer, systemRpc } from '../src';
import { CLUSTER_ID, makeAuthority, makeTls } from './fixtures';

it('a closed server keeps no connection whose handshake could end later', async () => {
  const tls = await makeTls(await makeAuthority(), 'storage');
  const options = {
    tls,
    rpc: systemRpc,
    clusterId: CLUSTER_ID,
    host: '127.0.0.1',
    port: 0,
    logger: silentLogger,
  };
  const server = await startRpcServer(options, []);
  const early = connect(server.port, '127.0.0.1');
  await once(early, 'connect');
  // The server accepts connections in order, so it has accepted the first one too.
  const later = connectTls({ port: server.port, host: '127.0.0.1', rejectUnauthorized: false });
  later.on('error', () => undefined);
  await once(later, 'secureConnect');
  await Promise.all([once(early.resume(), 'close'), server.close()]);
  expect(early.readableEnded).toBe(true);
});
