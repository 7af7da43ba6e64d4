import { parseServerConfig } from '../src/server-config';

const parse = (flags: object) => parseServerConfig({ flags: { data: '/data', ...flags } });

describe('the settings of a server', () => {
  it.each([
    [{ data: undefined }, '--data'],
    [{ join: 'http://a' }, 'HOST or HOST:PORT'],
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

  it('listen on all addresses only when they name no host', () => {
    expect(parse({}).listenHost).toBe('0.0.0.0');
    expect(parse({ host: '10.0.0.1' }).listenHost).toBe('10.0.0.1');
  });
});
