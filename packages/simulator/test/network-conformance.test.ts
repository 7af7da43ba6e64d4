import { once } from 'node:events';
import type { RequestListener, ServerOptions } from 'node:http';
import type { Server, Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';

import { isPortFree, seededRandom, sendHttp } from '@azimuth/common';
import type { NetworkContext } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import { Fabric } from '../src/host/fabric';
import { Scheduler } from '../src/host/scheduler';
import { simulatedNetwork } from '../src/host/simulated-network';

const HOST = '127.0.0.1';
/** A payload larger than a connection's kernel buffers. */
const LARGE = Buffer.alloc(24 << 20, seededRandom(1).bytes(1_009));
const TIMEOUT_MS = 30;
const GET = 'GET / HTTP/1.1\r\nhost: h\r\n\r\n';

function makeFixture({ network, clock }: NetworkContext) {
  const cleanups: (() => unknown)[] = [];
  const own = (socket: Socket): Socket => {
    cleanups.push(() => socket.destroy());
    return socket.on('error', () => undefined);
  };
  const listen = (server: Server): Promise<number> => {
    cleanups.push(() => server.close());
    return network.listen(server.on('connection', own), { host: HOST, port: 0 });
  };
  const connect = (port: number): Socket => own(network.connect({ host: HOST, port }));
  return {
    ...{ network, clock, cleanups, own, listen, connect },
    pair: async (allowHalfOpen = false) => {
      const server = network.createServer({ allowHalfOpen, pauseOnConnect: true });
      const client = connect(await listen(server));
      const [[accepted]] = await Promise.all([
        once(server, 'connection') as Promise<[Socket]>,
        once(client, 'connect'),
      ]);
      return { client, accepted };
    },
    http: async (serve: RequestListener, options: ServerOptions = {}) => {
      const server = network.createHttpServer(options).on('request', serve);
      const port = await listen(server);
      return { server, port, url: new URL(`http://${HOST}:${port}`) };
    },
  };
}

async function errorCodeOf(socket: Socket): Promise<string | undefined> {
  return ((await once(socket, 'error')) as [NodeJS.ErrnoException])[0].code;
}

const RULES: Record<string, (fixture: ReturnType<typeof makeFixture>) => Promise<void>> = {
  async 'a port has one listener, and refuses connections without it'({
    network,
    listen,
    connect,
  }) {
    const server = network.createServer();
    const port = await listen(server);
    const second = network.listen(network.createServer(), { host: '::', port });
    await expect(second).rejects.toMatchObject({ code: 'EADDRINUSE' });
    server.close();
    expect(await isPortFree(network, HOST, port)).toBe(true);
    expect(await errorCodeOf(connect(port))).toBe('ECONNREFUSED');
  },

  async 'a machine listens only on its own addresses'({ network }) {
    expect(network.interfaces().find(({ address }) => address === HOST)?.internal).toBe(true);
    const foreign = network.listen(network.createServer(), { host: '203.0.113.9', port: 0 });
    await expect(foreign).rejects.toMatchObject({ code: 'EADDRNOTAVAIL' });
  },

  async 'both ends agree on their addresses'({ pair }) {
    const { client, accepted } = await pair();
    expect([accepted.remoteAddress, accepted.remotePort]).toEqual([HOST, client.localPort]);
    expect(client.remotePort).toBe(accepted.localPort);
  },

  async 'a writer waits for a slow reader, which gets every byte'({ pair, clock }) {
    const { client, accepted } = await pair();
    client.end(LARGE);
    await clock.sleep(TIMEOUT_MS);
    expect(client.writableLength).toBeGreaterThan(0);
    expect((await buffer(accepted)).equals(LARGE)).toBe(true);
  },

  async 'a buffer may be reused after its write callback'({ pair }) {
    const { client, accepted } = await pair();
    const bytes = Buffer.from('aa');
    client.write(bytes, () => client.end(bytes.fill('b')));
    expect(await text(accepted)).toBe('aabb');
  },

  async 'a half-closed connection still carries the response'({ pair, clock }) {
    const { client, accepted } = await pair(true);
    client.end();
    await once(accepted.resume(), 'end');
    await clock.sleep(1);
    accepted.end('late');
    expect(await text(client)).toBe('late');
  },

  async 'without allowHalfOpen, the end of one side closes both'({ pair }) {
    const { client, accepted } = await pair();
    await Promise.all([once(client.end().resume(), 'close'), once(accepted.resume(), 'close')]);
  },

  async 'closing with unread data fails the blocked writer'({ pair, clock }) {
    const { client, accepted } = await pair();
    const written = new Promise((resolve) => client.write(LARGE, resolve));
    await clock.sleep(TIMEOUT_MS);
    accepted.destroy();
    expect(await errorCodeOf(client)).toMatch(/ECONNRESET|EPIPE/);
    await written;
  },

  async 'only the second write to a closed peer fails'({ pair, clock }) {
    const { client, accepted } = await pair(true);
    client.destroy();
    await once(accepted.resume(), 'end');
    expect(await new Promise((resolve) => accepted.write('a', resolve))).toBeFalsy();
    await clock.sleep(TIMEOUT_MS);
    accepted.write('b');
    expect(await errorCodeOf(accepted)).toBe('EPIPE');
  },

  async 'an in-place reader names each buffer in advance, and can pause'(fixture) {
    const { client, accepted } = await fixture.pair();
    const calls: string[] = [];
    const socket = fixture.network.readInPlace(accepted, {
      buffer() {
        calls.push('buffer');
        return Buffer.alloc(1);
      },
      callback(_count, bytes) {
        calls.push(String(bytes));
        if (String(bytes) === 'b') return true;
        fixture.clock.schedule(TIMEOUT_MS, () => {
          socket.resume();
          calls.push('resumed');
        });
        return false;
      },
    });
    client.end('ab');
    await once(fixture.own(socket), 'end');
    expect(calls).toEqual(['buffer', 'a', 'buffer', 'resumed', 'b', 'buffer']);
  },

  async 'an idle timeout leaves the socket open'({ pair }) {
    const { client } = await pair();
    await once(client.setTimeout(TIMEOUT_MS), 'timeout');
    expect(client.destroyed).toBe(false);
  },

  async 'an agent queues requests for its connections'({ http, network, clock }) {
    const { url } = await http(({ socket }, response) => response.end(String(socket.remotePort)));
    const connection = { agent: network.createAgent(url, { maxSockets: 2 }) };
    const send = async () =>
      String((await sendHttp(url, { network, clock, connection, timeoutMs: 10_000 })).body);
    const ports = [...(await Promise.all([send(), send(), send()])), await send()];
    expect(new Set(ports).size).toBe(2);
  },

  async "a response has the date of the host's clock"({ http, network, clock }) {
    const { url } = await http((_request, response) => response.writeHead(200, { a: 'b' }).end());
    const { headers } = await sendHttp(url, { network, clock, timeoutMs: 10_000 });
    expect(Math.abs(Date.parse(String(headers['date'])) - clock.wallMs())).toBeLessThan(60_000);
  },

  async 'an incomplete request head times out'({ http, connect }) {
    const options = { headersTimeout: TIMEOUT_MS, connectionsCheckingInterval: TIMEOUT_MS };
    const client = connect((await http(() => undefined, options)).port);
    client.write('GET / HT');
    expect(await text(client)).toMatch(/^HTTP\/1.1 408/);
  },

  async 'closing an HTTP server ends only its idle connections'({ http, connect }) {
    const { server, port } = await http(({ url }, response) => url === '/' && response.end());
    const [idle, busy] = [connect(port), connect(port)];
    busy.write(GET.replace('/', '/busy'));
    await once(server, 'request');
    idle.write(GET);
    await once(idle, 'data');
    server.close();
    await once(idle, 'close');
    expect(busy.readableEnded).toBe(false);
    server.closeAllConnections();
    await once(busy, 'close');
  },
};

describe.each(Object.entries(RULES))('%s', (_name, rule) => {
  test('system', async () => {
    const fixture = makeFixture(systemHost);
    try {
      await rule(fixture);
    } finally {
      for (const cleanup of fixture.cleanups) cleanup();
    }
  });

  test.each([1, 2, 3])('simulated, seed %i', async (seed) => {
    const scheduler = new Scheduler();
    const tcp = new Fabric(seededRandom(seed)).attach(scheduler.spawn('test'), '10.0.0.1');
    const fixture = makeFixture({ network: simulatedNetwork(tcp), clock: tcp.process.clock });
    await scheduler.run(rule(fixture));
  });
});
