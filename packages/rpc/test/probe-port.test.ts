import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';

import { systemClock, systemNetwork } from '@azimuth/common';

import { probePort } from '../src/probe-port';

async function listen(allowHalfOpen = false) {
  const server = createServer({ allowHalfOpen }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { server, address: { host: '127.0.0.1', port: (server.address() as AddressInfo).port } };
}

describe('a probe of a port', () => {
  it('tells a running process from one that has ended', async () => {
    const { server, address } = await listen();
    expect(await probePort(address, 60_000, { network: systemNetwork, clock: systemClock })).toBe(
      'responds',
    );
    await once(server.close(), 'close');
    expect(await probePort(address, 60_000, { network: systemNetwork, clock: systemClock })).toBe(
      'refuses',
    );
  });

  it('does not take an accepted connection for a response', async () => {
    const { server, address } = await listen(true);
    const state = probePort(address, 200, { network: systemNetwork, clock: systemClock });
    const [socket] = (await once(server, 'connection')) as [Socket];
    await once(socket, 'end');
    expect(await state).toBe('silent');
    socket.destroy();
    server.close();
  });
});
