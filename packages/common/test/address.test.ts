import { connect, createServer } from 'node:net';
import { text as readText } from 'node:stream/consumers';

import {
  clientNetworkOf,
  formatAddress,
  NODE_CONFIG_SHAPE,
  parseAddress,
  systemNetwork,
} from '../src/index';

describe('an address', () => {
  it.each([
    ['a.test', 'a.test:9000'],
    ['10.0.0.1:1', '10.0.0.1:1'],
    ['[FD00:0:0::01]:7000', '[fd00::1]:7000'],
    ['[::1]', '[::1]:9000'],
    ['fd00::1:7000', '[fd00::1:7000]:9000'],
    ['::ffff:a00:1', '10.0.0.1:9000'],
  ])('%s is %s', (text, expected) => {
    expect(formatAddress(parseAddress(text, 9000)!)).toBe(expected);
  });

  it.each(['', 'a', '::1', 'a:0', 'a:65536', '[a]:1', '[::1:1', 'a:b:1', '[fe80::1%eth0]:1'])(
    '"%s" is not a host with a port',
    (text) => expect(parseAddress(text)).toBeNull(),
  );

  it('has one spelling in the address map', () => {
    const map = NODE_CONFIG_SHAPE.addressMap.parse({ '[FD00:0::1]:1': '[0::1]:2' });
    expect(map).toEqual({ '[fd00::1]:1': '[::1]:2' });
  });

  it.each([
    ['::ffff:192.0.2.1', '192.0.2.1'],
    ['2001:db8::1', '2001:db8:0:0::/64'],
    ['2001:db8:0:1:a:b:c:d', '2001:db8:0:1::/64'],
  ])('%s counts against the limits of %s', (address, network) => {
    expect(clientNetworkOf(address)).toBe(network);
  });
});

it('a server on all addresses accepts IPv4, with or without IPv6 on the machine', async () => {
  const server = createServer((socket) => socket.end(clientNetworkOf(socket.remoteAddress)));
  const port = await systemNetwork.listen(server, { host: '::', port: 0 });
  try {
    expect(server.address()).toMatchObject({
      address: expect.stringMatching(/^(::|0\.0\.0\.0)$/) as string,
    });
    expect(await readText(connect(port, '127.0.0.1'))).toBe('127.0.0.1');
  } finally {
    server.close();
  }
});
