import { EventEmitter, once } from 'node:events';
import { IncomingMessage, ServerResponse } from 'node:http';
import { connect, Socket } from 'node:net';

import { silentLogger } from '@azimuth/common';
import { IpRanges } from '@azimuth/iam';

import { OpenConnections } from '../../../src/http/connections/open-connections';
import type { OpenConnection } from '../../../src/http/connections/open-connections';
import { startTestGateway } from '../../support/test-gateway';

let port = 1;

/** The part of a socket that the tested code uses. */
class FakeSocket extends EventEmitter {
  readonly remoteAddress: string;
  readonly remotePort = (port += 1);
  destroyed = false;

  constructor(remoteAddress: string) {
    super();
    this.remoteAddress = remoteAddress;
  }

  destroy(): void {
    this.destroyed = true;
    this.emit('close');
  }
}

function openConnections(connectionsPerAddressMax = 2): {
  readonly enter: (address: string) => FakeSocket | null;
  readonly work: (socket: FakeSocket) => () => void;
} {
  const open = new OpenConnections({
    connectionsMax: 5,
    connectionsPerAddressMax,
    trustedProxies: new IpRanges(['10.0.0.0/8', 'fd00::1']),
    logger: silentLogger,
  });
  const connectionOf = (socket: FakeSocket): OpenConnection => open.of(socket)!;
  return {
    enter(address) {
      const socket = new FakeSocket(address);
      return open.admit(socket as unknown as Socket) ? socket : null;
    },
    work(socket) {
      const response = new ServerResponse(new IncomingMessage(new Socket()));
      open.beginResponse(connectionOf(socket), response);
      return () => open.endResponse(connectionOf(socket), response);
    },
  };
}

describe('connections of a server', () => {
  it('beyond the limit of an address evict its longest idle one', () => {
    const { enter, work } = openConnections();
    const other = enter('192.0.2.9')!;
    const [first, second] = [enter('192.0.2.1')!, enter('192.0.2.1')!];
    // The first connection is used again, so the second one has been idle for longer.
    work(first)();
    const third = enter('192.0.2.1');
    expect([other, first, second, third].map((socket) => socket?.destroyed)).toEqual([
      false,
      false,
      true,
      false,
    ]);
  });

  it('are refused where all of the address are at work, until one is gone', () => {
    const { enter, work } = openConnections();
    const sockets = [enter('192.0.2.1')!, enter('192.0.2.1')!];
    sockets.forEach(work);
    expect(enter('192.0.2.1')).toBeNull();
    expect(enter('192.0.2.2')).not.toBeNull();
    sockets[0]!.destroy();
    expect(enter('192.0.2.1')).not.toBeNull();
  });

  it.each([
    ['an address and the same one written for IPv6', '192.0.2.1', '::ffff:192.0.2.1', true],
    ['two addresses of IPv4', '192.0.2.1', '192.0.2.2', false],
    ['addresses of one network of 64 bits', '2001:db8:0:1::1', '2001:db8:0:1:ffff::2', true],
    ['addresses of one network that ends in zeros', '2001:db8::1', '2001:db8::5:6:7:8', true],
    ['addresses of two such networks', '2001:db8:0:1::1', '2001:db8:0:2::1', false],
  ])('count together or not: %s', (_what, one, another, isSame) => {
    const { enter, work } = openConnections();
    [enter(one)!, enter(one)!].forEach(work);
    expect(enter(another) === null).toBe(isSame);
  });

  it('of a busy flood give way to a newcomer, and do not displace its idle one', () => {
    const { enter, work } = openConnections(100);
    for (let count = 0; count < 5; count += 1) work(enter('192.0.2.1')!);
    const newcomer = enter('192.0.2.2');
    expect(enter('192.0.2.1')).toBeNull();
    expect(newcomer?.destroyed).toBe(false);
  });

  it.each(['10.1.2.3', 'fd00::1'])('of the trusted proxy %s have only the total limit', (proxy) => {
    const { enter, work } = openConnections();
    for (let count = 0; count < 5; count += 1) work(enter(proxy)!);
    expect(enter(proxy)).toBeNull();
  });

  it('are served beside a flood of idle ones from the same address', async () => {
    const gateway = await startTestGateway({ connectionsPerAddressMax: 4 });
    const idle: Socket[] = [];
    for (let count = 0; count < 12; count += 1) {
      const socket = connect(gateway.port, '127.0.0.1').on('error', () => undefined);
      await once(socket, 'connect');
      idle.push(socket);
    }
    const client = connect(gateway.port, '127.0.0.1');
    client.write('GET / HTTP/1.1\r\nhost: localhost\r\n\r\n');
    const [response] = (await once(client, 'data')) as [Buffer];
    expect(response.toString()).toMatch(/^HTTP\/1.1 403 /);
    for (const socket of [client, ...idle]) socket.destroy();
    await gateway.close();
  });
});
