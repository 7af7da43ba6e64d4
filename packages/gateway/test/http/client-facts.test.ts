import type { IncomingMessage } from 'node:http';

import { IpRanges } from '@azimuth/iam';

import { AccountGateway } from '../../../iam/test/api/access/account-gateway';
import { gatewayConfigSchema } from '../../src/gateway-config';
import { clientFacts } from '../../src/http/client-facts';

const PROXIES = new IpRanges(['10.0.0.0/8', '2001:db8::/32']);

function factsOf(
  remoteAddress: string,
  headers: Readonly<Record<string, string>>,
  socket: object = {},
): ReturnType<typeof clientFacts> {
  const request = { socket: { remoteAddress, ...socket } } as unknown as IncomingMessage;
  return clientFacts(request, new Map(Object.entries(headers)), PROXIES);
}

describe('where a request comes from (P-9)', () => {
  it.each([
    ['198.51.100.7', undefined, '198.51.100.7'],
    ['::ffff:198.51.100.7', undefined, '198.51.100.7'],
    // The headers of a peer that is not a trusted proxy do not count.
    ['198.51.100.7', '203.0.113.1', '198.51.100.7'],
    ['10.0.0.1', undefined, '10.0.0.1'],
    ['10.0.0.1', '203.0.113.1', '203.0.113.1'],
    // The client's own entries are to the left of the proxy's entry.
    ['10.0.0.1', '192.0.2.66, 203.0.113.1', '203.0.113.1'],
    ['10.0.0.1', '192.0.2.66, 203.0.113.1, 10.9.9.9', '203.0.113.1'],
    ['10.0.0.1', '10.1.1.1,10.2.2.2', '10.1.1.1'],
    ['2001:db8::1', '::ffff:203.0.113.1', '203.0.113.1'],
    // The form of Azure Application Gateway.
    ['10.0.0.1', '203.0.113.9:4711', '203.0.113.9'],
    ['10.0.0.1', '[3fff::9]:4711, 10.2.2.2:80', '3fff::9'],
    ['10.0.0.1', '[3fff::9]', '3fff::9'],
    // An entry that is not an address never stands for a proxy, or for an entry left of it.
    ['10.0.0.1', '203.0.113.1, unknown', 'unknown'],
    ['10.0.0.1', '203.0.113.1, , 10.2.2.2', 'unknown'],
    ['10.0.0.1', '203.0.113.0/24', 'unknown'],
    ['10.0.0.1', 'client.example.com:80', 'unknown'],
    ['10.0.0.1', '', 'unknown'],
  ])('peer %s, X-Forwarded-For %j: %s', (peer, forwarded, expected) => {
    const headers = forwarded === undefined ? {} : { 'x-forwarded-for': forwarded };
    expect(factsOf(peer, headers).sourceIp).toBe(expected);
  });

  it.each([
    ['198.51.100.7', 'https', {}, false],
    ['198.51.100.7', undefined, { encrypted: true, getProtocol: () => 'TLSv1.3' }, true],
    ['10.0.0.1', 'https', {}, true],
    ['10.0.0.1', 'http, https', {}, true],
    ['10.0.0.1', 'https, http', { encrypted: true }, false],
    ['10.0.0.1', undefined, { encrypted: true }, true],
  ])('P-10: peer %s, X-Forwarded-Proto %j, socket %j: secure %s', (peer, scheme, socket, is) => {
    const headers = scheme === undefined ? {} : { 'x-forwarded-proto': scheme };
    expect(factsOf(peer, headers, socket).isSecure).toBe(is);
  });

  it('knows the version of TLS where it ends here', () => {
    const socket = { encrypted: true, getProtocol: () => 'TLSv1.3' };
    expect(factsOf('198.51.100.7', {}, socket).tlsVersion).toBe('1.3');
    expect(factsOf('198.51.100.7', {})).not.toHaveProperty('tlsVersion');
  });
});

describe('the setting trustedProxies', () => {
  const parse = (trustedProxies: unknown): unknown =>
    gatewayConfigSchema.shape.trustedProxies.safeParse(trustedProxies);

  it('is a list, or a text with commas', () => {
    const wanted = { success: true, data: ['10.0.0.0/8', '2001:db8::1'] };
    expect(parse(['10.0.0.0/8', '2001:db8::1'])).toMatchObject(wanted);
    expect(parse('10.0.0.0/8,2001:db8::1')).toMatchObject(wanted);
    expect(parse(undefined)).toMatchObject({ data: [] });
  });

  it.each(['10.0.0.0/33', 'proxy.example.com', '*', '10.0.0.0/8 192.0.2.1'])(
    'is not %j',
    (text) => {
      expect(parse(text)).toMatchObject({ success: false });
    },
  );
});

describe('P-9: a condition on an unknown source address fails closed', () => {
  let gateway: AccountGateway;

  beforeAll(async () => {
    gateway = await AccountGateway.start({ trustedProxies: '127.0.0.0/8' });
  });
  afterAll(() => gateway.close());

  it.each([
    ['Allow', 'IpAddress', '127.0.0.9:1'],
    ['Allow', 'IpAddressIfExists', '127.0.0.9:1'],
    ['Allow', 'NotIpAddress', '203.0.113.9:1'],
    ['Deny', 'IpAddress', '203.0.113.9:1'],
    ['Deny', 'NotIpAddress', '127.0.0.9:1'],
  ])('%s with %s admits only %s', async (Effect, operator, admitted) => {
    const all = { Effect: 'Allow', Action: 's3:*', Resource: '*' };
    const Condition = { [operator]: { 'aws:SourceIp': '127.0.0.0/8' } };
    const Statement = [{ ...all, Effect, Condition }, ...(Effect === 'Deny' ? [all] : [])];
    await gateway.allow('alice', JSON.stringify({ Version: '2012-10-17', Statement }));
    for (const client of ['127.0.0.9:1', '203.0.113.9:1', '_hidden']) {
      const call = { method: 'GET', target: '/', headers: { 'x-forwarded-for': client } };
      expect((await gateway.call('alice', call)).status).toBe(client === admitted ? 200 : 403);
    }
  });
});
