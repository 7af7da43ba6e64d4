import { systemHost } from '@azimuth/runtime';

import { chooseHost, parseServerConfig } from '../src/server-config';

const parse = (flags: object) =>
  parseServerConfig({ flags: { data: '/data', ...flags } }, systemHost);

describe('the settings of a server', () => {
  it.each([
    [{ data: undefined }, '--data'],
    [{ join: 'http://a' }, 'HOST or HOST:PORT'],
    [{ host: '[::1]:9000' }, 'without port'],
    [{ port: 65_532 }, 'port'],
    [{ profile: '4+0' }, 'from 1+1 up to 32 shards'],
    [{ profile: '30+3' }, 'from 1+1 up to 32 shards'],
    [{ clusterSecret: 'short' }, 'at least 32 random characters'],
    [{ zone: 'a', topologyZone: 'b' }, 'runs on a machine in zone b'],
  ])('refuse %j', (flags, reason) => {
    expect(() => parse(flags)).toThrow(reason);
  });

  it('give the servers of --join the default port', () => {
    expect(parse({ join: 'a,b:7000' }).join).toEqual([
      { host: 'a', port: 9000 },
      { host: 'b', port: 7000 },
    ]);
  });

  it('take IPv6 addresses in any spelling, and keep one', () => {
    expect(parse({ host: '[FD00:A:0::1]', join: 'fd00:a::01,[::1]:7000' })).toMatchObject({
      host: 'fd00:a::1',
      listenHost: 'fd00:a::1',
      join: [
        { host: 'fd00:a::1', port: 9000 },
        { host: '::1', port: 7000 },
      ],
    });
  });

  it.each([
    ['10.0.0.1', 'fd00::1 10.0.0.1', {}],
    ['fd00::1', 'fe80::1 169.254.0.1 fd00::1', {}],
    ['fd00::1', '10.0.0.1 fd00::1', { join: 'fd00::2' }],
    ['fd00::3', '10.0.0.1 fd00::1 fd00::3', { listenHost: 'fd00::3' }],
    ['127.0.0.1', 'fd00::1', { listenHost: '0.0.0.0' }],
    ['127.0.0.1', 'fe80::1', {}],
  ])('advertise %s on a machine with %s, given %j', (expected, addresses, flags) => {
    const interfaces = addresses.split(' ').map((address) => ({ address, internal: false }));
    expect(chooseHost(parse(flags), interfaces)).toBe(expected);
  });

  it('listen on all addresses only when they name no host', () => {
    expect(parse({}).listenHost).toBe('::');
    expect(parse({ host: '10.0.0.1' }).listenHost).toBe('10.0.0.1');
  });
});
