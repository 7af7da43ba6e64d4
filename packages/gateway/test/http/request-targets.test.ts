import { once } from 'node:events';
import { METHODS } from 'node:http';
import type { Socket } from 'node:net';

import { canonicalPercent } from '@azimuth/s3-protocol';

import type { ServerCertificate } from '../../src/adapters/https-server';
import { repairedRequest } from '../../src/http/connections/raw-target';
import { dial, localhostCertificate, SCHEMES } from '../support/schemes';
import { sha256, signHeaders } from '../support/sigv4-signer';
import { ACCESS_KEY, REGION, SECRET_KEY, startTestGateway } from '../support/test-gateway';
import type { TestGateway, TestGatewayOptions } from '../support/test-gateway';

const SIGNER = { accessKeyId: ACCESS_KEY, secretKey: SECRET_KEY, region: REGION };

describe.each(SCHEMES)('targets as few clients send them, over %s', (scheme) => {
  const sockets: Socket[] = [];
  let gateway: TestGateway;
  let tls: { readonly certificate?: ServerCertificate } = {};

  beforeAll(async () => {
    if (scheme === 'HTTPS') tls = { certificate: await localhostCertificate() };
  });

  beforeEach(async () => {
    gateway = await startTestGateway(tls);
  });

  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    await gateway.close();
  });

  async function connect(): Promise<Socket> {
    const socket = await dial(scheme, gateway.port);
    sockets.push(socket);
    return socket;
  }

  /** Starts the gateway of a test again, with other settings. */
  async function restart(settings: TestGatewayOptions): Promise<void> {
    await gateway.close();
    gateway = await startTestGateway({ ...tls, ...settings });
  }

  /** Signs the escaped path at `host`, but sends `target`. */
  function request(
    path: string,
    target = path,
    { host = gateway.host, body = 'body' }: { host?: string; body?: string } = {},
  ): string {
    const timestamp = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');
    const signed = signHeaders(
      {
        method: 'PUT',
        target: canonicalPercent(Buffer.from(path).toString('latin1'), true),
        headers: { host },
        payloadHash: sha256(body),
      },
      { ...SIGNER, timestamp },
    );
    const length = String(Buffer.byteLength(body));
    const lines = Object.entries({ ...signed, host: gateway.host, 'content-length': length });
    const headers = lines.map(([name, value]) => `${name}: ${value}\r\n`).join('');
    return `PUT ${target} HTTP/1.1\r\n${headers}\r\n${body}`;
  }

  /** Sends each piece in a packet of its own, on one connection, and reads `count` responses. */
  async function statusesOf(
    pieces: readonly (string | Buffer)[],
    count: number,
  ): Promise<number[]> {
    const socket = await connect();
    let text = '';
    const received = new Promise<number[]>((resolve, reject) => {
      const statuses = (): number[] =>
        (text.match(/HTTP\/1\.1 \d+/g) ?? []).map((line) => Number(line.slice(-3)));
      socket.on('error', reject);
      socket.on('end', () => resolve(statuses()));
      socket.on('data', (bytes: Buffer) => {
        text += bytes.toString('latin1');
        if (statuses().length === count) resolve(statuses());
      });
    });
    for (const piece of pieces) {
      socket.write(piece);
      for (let turn = 0; turn < 3; turn += 1) await new Promise((next) => setImmediate(next));
    }
    return received;
  }

  it.each([
    ['raw UTF-8', '/bucket/é 🚀', '/bucket/é%20🚀', 'é 🚀'],
    ['an absolute target', '/bucket/absolute', 'http://HOST/bucket/absolute', 'absolute'],
    ['both', '/bucket/ü', 'http://HOST/bucket/ü', 'ü'],
  ])('%s', async (_what, path, target, key) => {
    const sent = request(path, target.replace('HOST', gateway.host));
    expect(await statusesOf([sent], 1)).toEqual([200]);
    expect(gateway.store.objects.get(`bucket/${key}`)?.toString()).toBe('body');
  });

  it('a connection serves raw UTF-8 and other requests for as long as it is used', async () => {
    await restart({ headersTimeoutMs: 1_000 });
    const keys = ['é', 'plain', 'ü', 'ö', 'last'];
    const socket = await connect();
    for (const key of keys) {
      socket.write(request(`/bucket/${key}`));
      const [response] = (await once(socket, 'data')) as [Buffer];
      expect(response.toString()).toMatch(/^HTTP\/1\.1 200 /);
      if (key !== 'é') continue;
      // Let a later head time out. The parser that refused `é` must not end this connection then.
      expect(await statusesOf(['GET / HT'], 1)).toEqual([400]);
    }
    expect([...gateway.store.objects.keys()]).toEqual(keys.map((key) => `bucket/${key}`));
  });

  it('a gateway that stops closes such a connection when it is idle', async () => {
    await restart({ drainMs: 60_000 });
    const socket = await connect();
    socket.write(request('/bucket/é'));
    const [response] = (await once(socket, 'data')) as [Buffer];
    expect(response.toString()).toMatch(/^HTTP\/1\.1 200 /);
    socket.once('end', () => socket.end());
    await gateway.close();
  });

  it('a large body comes after raw UTF-8', async () => {
    const body = 'x'.repeat(1_000_000);
    expect(await statusesOf([request('/bucket/é', '/bucket/é', { body })], 1)).toEqual([200]);
    expect(gateway.store.objects.get('bucket/é')?.toString()).toBe(body);
  });

  it('requests behind pending ones', async () => {
    const keys = ['a', 'é', 'b', 'ü', 'ö'];
    const all = keys.map((key) => request(`/bucket/${key}`)).join('');
    expect(await statusesOf([all], keys.length)).toEqual(keys.map(() => 200));
    expect([...gateway.store.objects.keys()]).toEqual(keys.map((key) => `bucket/${key}`));
  });

  it('a target in several packets', async () => {
    const sent = Buffer.from(request('/bucket/aé/bü'));
    const firstRaw = sent.indexOf('é');
    // Only plain HTTP connections buffer the packets before the first raw UTF-8 byte.
    for (let cut = scheme === 'HTTP' ? 1 : firstRaw + 1; cut < firstRaw + 10; cut += 1) {
      gateway.store.objects.clear();
      const pieces = [sent.subarray(0, cut), sent.subarray(cut)];
      expect([cut, await statusesOf(pieces, 1)]).toEqual([cut, [200]]);
      expect([...gateway.store.objects.keys()]).toEqual(['bucket/aé/bü']);
    }
  });

  it('the host of the target is the one that is signed', async () => {
    const target = 'http://bucket.localhost/host';
    expect(await statusesOf([request('/host', target)], 1)).toEqual([403]);
    const host = 'bucket.localhost';
    expect(await statusesOf([request('/host', target, { host })], 1)).toEqual([200]);
    expect(gateway.store.objects.has('bucket/host')).toBe(true);
  });

  it('what is no UTF-8 and what is no target are refused', async () => {
    const invalid = Buffer.from(request('/bucket/a', '/bucket/\u00ff'), 'latin1');
    expect(await statusesOf([invalid], 1)).toEqual([400]);
    expect(await statusesOf([request('/bucket/a', '/bucket/é\u0001')], 1)).toEqual([400]);
  });
});

describe('the repair of a refused request', () => {
  function repaired(packet: string, earlier: string | null = null): string | undefined {
    const rawPacket = Buffer.from(packet);
    const bytesParsed = Math.max(
      rawPacket.findIndex((byte) => byte > 127),
      0,
    );
    const error = { name: '', message: '', code: 'HPE_INVALID_URL', rawPacket, bytesParsed };
    return repairedRequest(error, earlier === null ? null : Buffer.from(earlier))?.toString();
  }

  it('changes only the request line', () => {
    const rest = ' HTTP/1.1\r\nx-amz-meta-a: é\r\n\r\né';
    const fixed = `GET /%C3%A9?%C3%BC=%C3%B6${rest}`;
    expect(repaired(`GET /é?ü=ö${rest}`)).toBe(fixed);
    expect(repaired(`T /é?ü=ö${rest}`, 'GE')).toBe(fixed);
  });

  it('drops what was parsed before, and nothing else', () => {
    const earlier = 'PUT /a HTTP/1.1\r\ncontent-length: 8\r\n\r\nGET / XY';
    expect(repaired(`${earlier}DELETE  /é HTTP/1.1\r\n`)).toBe('DELETE  /%C3%A9 HTTP/1.1\r\n');
  });

  it.each(['GET /e HTTP/1.1\r\na: é', 'é HTTP/1.1\r\n', '/é HTTP/1.1\r\n', ''])(
    'leaves %j alone',
    (packet) => expect(repaired(packet)).toBeUndefined(),
  );

  it('finds the one method that can stand there', () => {
    const known = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE', 'OPTIONS'];
    const endings = METHODS.filter((method) => known.some((each) => method.endsWith(each)));
    expect(endings.toSorted()).toEqual(known.toSorted());
  });
});
