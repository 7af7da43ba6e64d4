import { once } from 'node:events';
import { createServer } from 'node:http';
import type { RequestListener, Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import { systemClock, systemNetwork } from '@azimuth/common';

import { describeFailure, MessageRefused } from '../../src/notifications/brokers/broker';
import { connectBroker } from '../../src/notifications/brokers/connect';

let server: Server;

async function serve(listener: RequestListener): Promise<string> {
  server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

afterEach(() => {
  server.close();
  server.closeAllConnections();
});

async function outcomeAt(url: string): Promise<string> {
  const broker = await connectBroker(
    { url: new URL(url), topic: '' },
    { network: systemNetwork, clock: systemClock },
  );
  return broker.publish({ id: 'id-1', key: 'k', body: '{}' }).then(
    () => 'delivered',
    (error: unknown) => (error instanceof MessageRefused ? 'refused' : describeFailure(error)),
  );
}

it.each([
  [204, 'delivered'],
  [400, 'refused'],
  [413, 'refused'],
  [401, 'the webhook returned 401'],
  [503, 'the webhook returned 503'],
  [307, 'the webhook returned 307'],
])('the status %d means: %s', async (status, outcome) => {
  const host = await serve((_, response) => response.writeHead(status, { location: '/x' }).end());

  expect(await outcomeAt(`http://${host}/hook`)).toBe(outcome);
});

it.each([
  ['', undefined],
  [':t%40ken@', 'Bearer t@ken'],
  ['user:secret@', `Basic ${btoa('user:secret')}`],
])('"%s" in the URL is the authorization %s', async (credentials, authorization) => {
  const seen: unknown[] = [];
  const host = await serve(({ method, url, headers }, response) => {
    seen.push(method, url, headers['idempotency-key'], headers.authorization);
    response.end();
  });

  await outcomeAt(`http://${credentials}${host}/hook?a=b`);

  expect(seen).toEqual(['POST', '/hook?a=b', 'id-1', authorization]);
});

it('counts the status, however long the response is', async () => {
  const host = await serve((_, response) => response.write(Buffer.alloc(1024 * 1024)));

  expect(await outcomeAt(`http://${host}`)).toBe('delivered');
});

it('says why a webhook cannot be reached', async () => {
  const host = await serve(() => undefined);
  await once(server.close(), 'close');

  expect(await outcomeAt(`http://${host}`)).toBe(`connect ECONNREFUSED ${host}`);
});
