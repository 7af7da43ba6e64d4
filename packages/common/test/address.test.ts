import {
  clientNetworkOf,
  formatAddress,
  listenDualStack,
  NODE_CONFIG_SHAPE,
  parseAddress,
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

it.each([
  ['::', 'EAFNOSUPPORT', '0.0.0.0'],
  ['::', 'EADDRINUSE', 'an error'],
  ['::1', 'EAFNOSUPPORT', 'an error'],
])('listening on %s with %s ends in %s', async (wanted, code, expected) => {
  const bound = listenDualStack(wanted, (host) =>
    host === wanted ? Promise.reject(new Error(`listen ${code}`)) : Promise.resolve(host),
  );
  expect(await bound.catch(() => 'an error')).toBe(expected);
});
