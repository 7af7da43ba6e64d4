import { once } from 'node:events';
import { createServer } from 'node:http';
import type { RequestListener, Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import { systemClock } from '../src/adapters/system-clock';
import { systemNetwork } from '../src/adapters/system-network';
import { sendHttp } from '../src/http/send-http';

/** Default limits. Streamed bodies and idle timeouts are tested with the S3 client. */
const LIMITS = { network: systemNetwork, clock: systemClock, timeoutMs: 60_000 };
let server: Server;

async function serve(listener: RequestListener): Promise<string> {
  server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

afterEach(() => {
  server.close();
  server.closeAllConnections();
});

it('sends the path of the URL, or a given path as it is', async () => {
  const url = await serve((request, response) => response.end(request.url));

  expect(String((await sendHttp(`${url}/a?b=c`, LIMITS)).body)).toBe('/a?b=c');
  expect(String((await sendHttp(url, { ...LIMITS, path: '/a/../b' })).body)).toBe('/a/../b');
});

it('takes a response up to its limit, and no longer one', async () => {
  const url = await serve((_, response) => response.end('12345'));

  expect((await sendHttp(url, { ...LIMITS, responseBytesMax: 5 })).body).toHaveLength(5);
  await expect(sendHttp(url, { ...LIMITS, responseBytesMax: 4 })).rejects.toThrow('OVERLOADED');
});

it('ends at the deadline, although the peer keeps sending', async () => {
  const url = await serve((_, response) => response.write('more'));
  let [nowMs, onTimer] = [0, (): void => undefined];
  const clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    schedule(_delayMs: number, callback: () => void) {
      onTimer = callback;
      return () => undefined;
    },
  };
  const isClosed = new Promise((resolve) => {
    server.once('connection', (socket) => socket.once('close', resolve));
  });
  const response = sendHttp(url, { ...LIMITS, timeoutMs: 1_000, ignoresResponseBody: true, clock });
  nowMs = 999;
  expect((await response).status).toBe(200);

  nowMs = 1_000;
  onTimer();

  await isClosed;
});

it('says why a connection has failed', async () => {
  const url = await serve(() => undefined);
  await once(server.close(), 'close');

  await expect(sendHttp(url, LIMITS)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    cause: { code: 'ECONNREFUSED' },
  });
});
