import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { systemClock, systemNetwork } from '@azimuth/common';

import { AdminClient } from '../src/api/admin-client';

it.each([
  [502, '<html>Bad Gateway</html>', 'UNAVAILABLE'],
  [503, '{"message":"no healthy upstream"}', 'UNAVAILABLE'],
  [504, '', 'UNAVAILABLE'],
  [501, '<Error><Code>NotImplemented</Code></Error>', 'INVALID_ARGUMENT'],
  [404, 'not found', 'INVALID_ARGUMENT'],
])('tells an outage from a wrong endpoint: %i %s is %s', async (status, body, code) => {
  const server = createServer((_, response) => response.writeHead(status).end(body));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const endpoint = { url, region: 'us-east-1', accessKey: 'key', secretKey: 'secret' };
  const client = new AdminClient(endpoint, { network: systemNetwork, clock: systemClock });
  const error = await client.call('ListJobs', {}).catch((thrown: unknown) => thrown);
  client.close();
  server.close();
  expect(error).toMatchObject({ code });
});
