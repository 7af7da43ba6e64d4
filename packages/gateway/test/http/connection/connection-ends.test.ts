import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { Socket } from 'node:net';

import { formatTimestamp } from '@azimuth/iam';

import type { ServerCertificate } from '../../../src/adapters/https-server';
import { dial, localhostCertificate, SCHEMES } from '../../support/schemes';
import { signHeaders } from '../../support/sigv4-signer';
import {
  ACCESS_KEY,
  codeOf,
  operation,
  REGION,
  SECRET_KEY,
  startTestGateway,
} from '../../support/test-gateway';
import type { TestGateway } from '../../support/test-gateway';

let certificate: ServerCertificate;

beforeAll(async () => {
  certificate = await localhostCertificate();
});

describe.each(SCHEMES)('%s', (scheme) => {
  let gateway: TestGateway;
  /** Lets the waiting operation finish. */
  let release: () => void;
  let isWaiting: Promise<void>;

  beforeEach(async () => {
    let begin = (): void => undefined;
    isWaiting = new Promise((resolve) => (begin = resolve));
    gateway = await startTestGateway({
      ...(scheme === 'HTTPS' ? { certificate } : {}),
      // Node times this with the real clock, so it must outlast a pause of this process.
      headersTimeoutMs: 2_000,
      operations: [
        operation('PutBucketPolicy', 'stream', async ({ body }) => {
          await body.source.readInto(() => undefined);
          await new Promise<void>((resolve) => {
            release = resolve;
            begin();
          });
          return { status: 200 };
        }),
      ],
    });
  });

  afterEach(() => gateway.close());

  function signedPut(target: string, sizeBytes: number): string {
    const options = { accessKeyId: ACCESS_KEY, secretKey: SECRET_KEY, region: REGION };
    const headers = signHeaders(
      { method: 'PUT', target, headers: { host: gateway.host }, payloadHash: 'UNSIGNED-PAYLOAD' },
      { ...options, timestamp: formatTimestamp(Date.now()) },
    );
    const lines = Object.entries({ ...headers, 'content-length': String(sizeBytes) });
    const text = lines.map(([name, value]) => `${name}: ${value}\r\n`).join('');
    return `PUT ${target} HTTP/1.1\r\n${text}\r\n`;
  }

  /**
   * Returns everything that arrives until the server ends its side. Fails when the connection is
   * reset.
   */
  async function readToEnd(socket: Socket): Promise<string> {
    let text = '';
    socket.on('data', (chunk: Buffer) => (text += chunk.toString()));
    socket.resume();
    await once(socket, 'end');
    socket.end();
    return text;
  }

  /** Sends a head that never ends. Its timeout comes after those of all earlier requests. */
  async function headTimesOut(): Promise<void> {
    const socket = await dial(scheme, gateway.port);
    socket.write('GET / HT');
    expect(codeOf(await readToEnd(socket))).toBe('RequestTimeout');
  }

  it.each([
    ['few bytes', 5],
    ['many bytes', 300_000],
  ])('responds to a PUT of %s before the rubbish behind it', async (_what, sizeBytes) => {
    const socket = await dial(scheme, gateway.port);
    socket.write(signedPut('/bucket?policy', sizeBytes));
    socket.write(`${'x'.repeat(sizeBytes)}rubbish\r\n\r\nand more of it\r\n\r\n`);
    await isWaiting;
    const received = readToEnd(socket);
    socket.write('and more');
    await headTimesOut();
    release();
    const text = await received;
    expect(text.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 400']);
    expect(codeOf(text)).toBe('BadRequest');
  });

  it.each([
    [16, 16, 16],
    [17, 17, 0],
    [400, 17, 0],
  ])(
    'of %i requests that wait together, parses %i and serves %i',
    async (count, parsed, expected) => {
      const onRequest = jest.fn();
      subscribe('http.server.request.start', onRequest);
      const socket = await dial(scheme, gateway.port);
      const get = 'GET /bucket HTTP/1.1\r\nhost: x\r\n';
      let text = '';
      socket.on('data', (chunk: Buffer) => (text += chunk.toString())).on('error', () => undefined);
      socket.resume().write(`${`${get}\r\n`.repeat(count - 1)}${get}connection: close\r\n\r\n`);
      await new Promise((resolve) => socket.once('end', resolve).once('close', resolve));
      socket.destroy();
      unsubscribe('http.server.request.start', onRequest);
      expect(onRequest).toHaveBeenCalledTimes(parsed);
      expect(text.split('HTTP/1.1 ')).toHaveLength(expected + 1);
    },
  );

  it('responds to a PUT before the time-out of the head behind it', async () => {
    const socket = await dial(scheme, gateway.port);
    socket.write(`${signedPut('/bucket?policy', 5)}helloGET / HT`);
    await isWaiting;
    const received = readToEnd(socket);
    await headTimesOut();
    release();
    const text = await received;
    expect(text.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 400']);
    expect(codeOf(text)).toBe('RequestTimeout');
  });

  it('responds to a PUT before the broken body of the request behind it', async () => {
    const socket = await dial(scheme, gateway.port);
    const chunked = signedPut('/bucket/k', 0).replace(
      'content-length: 0',
      'transfer-encoding: chunked',
    );
    socket.write(`${signedPut('/bucket?policy', 5)}hello${chunked}no length\r\n`);
    await isWaiting;
    const received = readToEnd(socket);
    release();
    const text = await received;
    expect(text.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 400']);
    expect(gateway.store.objects.size).toBe(0);
  });

  it('lets a client that reads nothing before it has sent all see its refusal', async () => {
    const socket = await dial(scheme, gateway.port);
    socket.pause();
    const sizeBytes = 96 * 1024 * 1024;
    socket.write(`PUT /bucket/k HTTP/1.1\r\nhost: h\r\ncontent-length: ${sizeBytes}\r\n\r\n`);
    const piece = Buffer.alloc(1024 * 1024);
    for (let sent = 0; sent < sizeBytes; sent += piece.length) {
      if (!socket.write(piece)) await once(socket, 'drain');
    }
    const text = await readToEnd(socket);
    expect(text).toMatch(/^HTTP\/1.1 403 /);
    expect(codeOf(text)).toBe('AccessDenied');
  });
});
