import { Duplex } from 'node:stream';

import type { AdminCaller } from '@azimuth/admin';
import { silentLogger, startAdminServer, StoreError } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import { VirtualClock } from '@azimuth/testkit';
import { Registry } from 'prom-client';

import type { AdminSettings } from '../src/admin-settings';
import { AdminTunnels } from '../src/admin/admin-tunnels';
import { connectAdmin } from '../src/admin/connect-admin';
import { EncryptedPipe } from '../src/admin/encrypted-pipe';
import { openTunnel } from '../src/admin/open-tunnel';

const [KEY, OTHER_KEY] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];

describe('the admin API on the admin port', () => {
  type Options = NonNullable<Parameters<AdminCaller['call']>[2]>;
  const stops: (() => Promise<void>)[] = [];
  afterEach(() => Promise.all(stops.splice(0).map((stop) => stop())));

  async function serve(operation: (options: Options) => unknown) {
    let close = (): void => undefined;
    const closed = new Promise<void>((resolve) => (close = resolve));
    const call = (_name: string, _input: unknown, options: Options) => operation(options);
    const tunnels = new AdminTunnels({
      adminKey: KEY,
      identity: () => ({ clusterId: 'c', name: 's', isReady: true }),
      openSession: () => Promise.resolve({ call, close } as AdminCaller),
      clock: systemHost.clock,
      logger: silentLogger,
    });
    const endpoints = {
      registry: new Registry(),
      whyNotReady: () => null,
      onConnect: tunnels.accept,
    };
    const host = '127.0.0.1';
    const server = await startAdminServer(endpoints, { host, port: 0 }, systemHost);
    stops.push(() => tunnels.close().then(() => server.close()));
    const address = { host, port: server.port };
    return { closed, address, open: (key = KEY) => openTunnel(address, key, systemHost) };
  }

  it('admits only a client that has the secret among its own', async () => {
    const { open } = await serve(() => 'result');
    await expect(open(OTHER_KEY)).rejects.toThrow('UNAUTHENTICATED');
    const admin = await open(Buffer.concat([OTHER_KEY, KEY]));
    expect(await admin.call('ListJobs', {})).toBe('result');
  });

  it.each([
    [
      new StoreError('NOT_FOUND', { hint: 'look' }),
      { code: 'NOT_FOUND', detail: { hint: 'look' } },
    ],
    [new TypeError('a bug'), { code: 'INTERNAL' }],
  ])('passes on %s', async (error, expected) => {
    const { open } = await serve(() => Promise.reject(error));
    await expect((await open()).call('ListJobs', {})).rejects.toMatchObject(expected);
  });

  it('does not go past a step that the caller could not print', async () => {
    const commit = jest.fn();
    const { open } = await serve(async ({ onProgress }) => {
      await onProgress?.([]);
      commit();
    });
    const onProgress = () => Promise.reject(new Error('EPIPE'));
    await expect((await open()).call('ListJobs', {}, { onProgress })).rejects.toThrow('EPIPE');
    expect(commit).not.toHaveBeenCalled();
  });

  it('tells a client when it has no capacity for its session', async () => {
    const { open } = await serve(() => 'result');
    let [admin, sessionCount] = [await open(), 0];
    for (; !admin.isFull; admin = await open()) {
      await admin.call('ListJobs', {});
      sessionCount += 1;
    }
    expect(sessionCount).toBe(64);
    await expect(admin.call('ListJobs', {})).rejects.toThrow('OVERLOADED');
  });

  it('passes over a server without capacity for the next candidate', async () => {
    const [full, free] = [await serve(() => 'full'), await serve(() => 'free')];
    for (let count = 0; count < 64; count += 1) await (await full.open()).call('ListJobs', {});
    const candidates = [full, free].map(
      ({ address }) =>
        ({ clusterId: 'c', server: { name: 's', address, adminKey: KEY } }) as AdminSettings,
    );
    expect(await (await connectAdmin(candidates, systemHost)).call('ListJobs', {})).toBe('free');
  });

  it('closes the session of a caller that leaves', async () => {
    const { open, closed } = await serve(({ onProgress }) => onProgress?.([]));
    const admin = await open();
    const call = admin.call('ListJobs', {}, { onProgress: () => admin.close() });
    await expect(call).rejects.toThrow('UNAVAILABLE');
    await closed;
  });
});

describe('an encrypted pipe', () => {
  function open(side: 'client' | 'server', key = KEY) {
    const [frames, messages, clock]: [Buffer[], unknown[], VirtualClock] = [
      [],
      [],
      new VirtualClock(),
    ];
    const socket = new Duplex({
      read: () => undefined,
      write(frame: Buffer, _encoding, done) {
        frames.push(frame);
        done();
      },
    });
    const pipe = new EncryptedPipe(socket, { key, side, clock });
    pipe.onMessage((message) => messages.push(message));
    for (const text of ['one', 'two']) pipe.send([text]);
    return { socket, frames, messages, clock };
  }
  const sent = (...order: number[]) => order.map((at) => open('client').frames[at]!);

  it.each([
    ['all frames in order', sent(0, 1, 2), ['one', 'two'], false],
    ['a replay', sent(0, 1, 1), ['one'], true],
    ['a gap', sent(0, 2), [], true],
    ['its own frames', open('server').frames, [], true],
    ['another session', open('client', OTHER_KEY).frames, [], true],
    ['the length of a large first frame', [Buffer.of(0, 1, 0, 0)], [], true],
  ])('receives %s', (_, frames, expected, isDestroyed) => {
    const { socket, messages } = open('server');
    for (const byte of Buffer.concat(frames)) socket.emit('data', Buffer.of(byte));
    expect([messages.flat(), socket.destroyed]).toEqual([expected, isDestroyed]);
  });

  it('drops an unresponsive peer', async () => {
    const { socket, clock } = open('server');
    await clock.runUntil(29_000);
    expect(socket.destroyed).toBe(false);
    await clock.runUntil(31_000);
    expect(socket.destroyed).toBe(true);
  });
});
