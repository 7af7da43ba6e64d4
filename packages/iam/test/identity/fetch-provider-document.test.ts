import { X509Certificate } from 'node:crypto';
import { createServer as createHttpServer } from 'node:http';
import type { RequestListener, Server } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';

import { systemClock } from '@azimuth/common';
import { createAuthority, issueServerCertificate } from '@azimuth/rpc';
import type { AuthorityMaterial, TlsMaterial } from '@azimuth/rpc';

import { fetchProviderDocument } from '../../src/identity/adapters/fetch-provider-document';
import type { FetchRules } from '../../src/identity/adapters/fetch-provider-document';
import { isPublicAddress } from '../../src/identity/sts/provider-address';

const TEST_RULES: FetchRules = {
  allowsAddress: () => true,
  allowsLoopbackHttp: true,
  authorities: null,
  thumbprints: [],
};

const requests: string[] = [];
const response: RequestListener = (request, response) => {
  requests.push(request.url ?? '');
  switch (request.url) {
    case '/document':
      response.end('{"a":1}');
      break;
    case '/redirect':
      response.writeHead(302, { location: '/document' }).end();
      break;
    case '/large':
      response.end(JSON.stringify('x'.repeat(256 * 1024)));
      break;
    case '/text':
      response.end('<html>');
      break;
    default:
      response.writeHead(404).end('{}');
  }
};

let http: Server;
let https: Server;
let authority: AuthorityMaterial;
let certificate: Pick<TlsMaterial, 'certPem' | 'keyPem'>;

beforeAll(async () => {
  authority = await createAuthority('c'.repeat(32), systemClock);
  const names = { dnsNames: ['localhost'], addresses: ['127.0.0.1'] };
  certificate = await issueServerCertificate(authority, names, systemClock);
  http = createHttpServer(response);
  https = createHttpsServer({ cert: certificate.certPem, key: certificate.keyPem }, response);
  for (const server of [http, https]) {
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  }
});

afterAll(() => {
  http.close();
  https.close();
});

beforeEach(() => requests.splice(0));

const portOf = (server: Server): number => (server.address() as AddressInfo).port;
const fetched = (url: string, rules: Partial<FetchRules> = {}): Promise<unknown> =>
  fetchProviderDocument(url, { ...TEST_RULES, ...rules }).catch((error: unknown) =>
    typeof error === 'object' && error !== null && 'code' in error ? error.code : error,
  );

it('gets a document, and nothing but a document', async () => {
  const at = (path: string): Promise<unknown> => fetched(`http://127.0.0.1:${portOf(http)}${path}`);

  expect(await at('/document')).toEqual({ a: 1 });
  for (const path of ['/redirect', '/text', '/missing']) {
    expect([path, await at(path)]).toEqual([path, 'UNAVAILABLE']);
  }
  expect(await at('/large')).toBe('OVERLOADED');
  expect(requests).toEqual(['/document', '/redirect', '/text', '/missing', '/large']);
});

it.each<[string, string, Partial<FetchRules>]>([
  ['http: outside of tests', 'http://127.0.0.1:PORT/document', { allowsLoopbackHttp: false }],
  ['a user in the URL', 'http://user:password@127.0.0.1:PORT/document', {}],
  ['another scheme', 'file:///etc/passwd', {}],
  ['a private address', 'https://127.0.0.1:PORT/document', { allowsAddress: isPublicAddress }],
  ['a private address in decimal', 'https://2130706433:PORT/', { allowsAddress: isPublicAddress }],
  ['a name of a private address', 'https://localhost:PORT/', { allowsAddress: isPublicAddress }],
])('sends no request for %s', async (_name, url, rules) => {
  const address = url.replace('PORT', String(portOf(http)));

  expect(await fetched(address, rules)).toBe('INVALID_ARGUMENT');
  expect(requests).toEqual([]);
});

it('trusts a certificate of the given authorities, or with the given thumbprint', async () => {
  const url = `https://localhost:${portOf(https)}/document`;
  const thumbprint = new X509Certificate(certificate.certPem).fingerprint.replaceAll(':', '');

  await expect(fetchProviderDocument(url, TEST_RULES)).rejects.toThrow(/certificate/);
  expect(await fetched(url, { thumbprints: ['0'.repeat(40)] })).toBe('UNAVAILABLE');
  expect(requests).toEqual([]);
  expect(await fetched(url, { authorities: [authority.certPem] })).toEqual({ a: 1 });
  expect(await fetched(url, { thumbprints: [thumbprint.toLowerCase()] })).toEqual({ a: 1 });
});

it.each([
  ['8.8.8.8', true],
  ['2606:4700::1111', true],
  ['10.1.2.3', false],
  ['127.0.0.1', false],
  ['169.254.169.254', false],
  ['172.31.0.1', false],
  ['192.168.1.1', false],
  ['100.64.0.1', false],
  ['0.0.0.0', false],
  ['255.255.255.255', false],
  ['::1', false],
  ['::', false],
  ['::ffff:10.0.0.1', false],
  ['::ffff:a00:1', false],
  ['64:ff9b::a00:1', false],
  ['2002:a00:1::', false],
  ['fd00::1', false],
  ['fe80::1', false],
  ['fe80::1%eth0', false],
  ['ff02::1', false],
])('%s is public: %s', (address, isPublic) => {
  expect(isPublicAddress(address)).toBe(isPublic);
});
