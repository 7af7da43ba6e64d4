import { createServer, get } from 'node:http';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import { findFreePorts, systemClock, systemRandom } from '@azimuth/common';

import { openFailoverProxy, RegionChoice } from '../../src/dev-cluster/failover-proxy';
import type { RegionHealth } from '../../src/dev-cluster/failover-proxy';
import type { TcpProxy } from '../../src/dev-cluster/tcp-proxy';

const HOST = '127.0.0.1';

describe('the region that clients should use', () => {
  const after = (...rounds: readonly (readonly RegionHealth[])[]): number => {
    const choice = new RegionChoice();
    for (const seen of rounds) choice.note(seen);
    return choice.current;
  };
  const times = (count: number, ...seen: RegionHealth[]) =>
    Array.from({ length: count }, () => seen);

  it('follows a failover at once, and stays when the old region returns and takes writes', () => {
    expect(after(['passive', 'active'])).toBe(1);
    expect(after(['passive', 'active'], ['active', 'active'])).toBe(1);
  });

  it('leaves a lost region, but not during an election, and never for a passive one', () => {
    expect(after(...times(5, 'unresponsive', 'active'), ['active', 'active'])).toBe(0);
    expect(after(...times(9, 'unresponsive', 'active'))).toBe(1);
    expect(after(...times(9, 'unresponsive', 'passive'))).toBe(0);
    expect(after(['passive', 'passive'])).toBe(0);
  });
});

describe('the failover endpoint', () => {
  const servers: Server[] = [];
  let proxy: TcpProxy | null = null;

  afterEach(() => {
    proxy?.close();
    for (const server of servers.splice(0)) {
      server.closeAllConnections();
      server.close();
    }
  });

  /** A fake region whose load balancer and gateway are one HTTP server. */
  async function regionOf(name: string, isActive: () => boolean) {
    const server = createServer(({ url }, response) => {
      response.writeHead(url === '/active' && !isActive() ? 503 : 200).end(name);
    });
    servers.push(server);
    await new Promise<void>((resolve) => server.listen(0, HOST, () => resolve()));
    const { port } = server.address() as AddressInfo;
    return { host: HOST, port, gateways: () => [`http://${HOST}:${port}`] };
  }

  function request(port: number): Promise<string> {
    return new Promise((resolve, reject) => {
      get({ host: HOST, port, path: '/', agent: false }, (response) => {
        response.setEncoding('utf8').on('data', resolve);
      }).on('error', reject);
    });
  }

  it('leads to the region that takes writes', async () => {
    let active = 'two';
    const regions = await Promise.all(
      ['one', 'two'].map((name) => regionOf(name, () => active === name)),
    );
    const reserved = new Set<number>();
    const [port = 0] = await findFreePorts(1, { host: HOST, reserved, random: systemRandom });
    proxy = await openFailoverProxy({ host: HOST, port }, regions, systemClock);
    expect(await request(port)).toBe('two');
    active = 'one';
    while ((await request(port).catch(() => 'cut')) !== 'one');
  });
});
