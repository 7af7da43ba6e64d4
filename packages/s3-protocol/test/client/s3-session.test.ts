import { createServer } from 'node:http';
import type { RequestListener, Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import { systemNetwork } from '@azimuth/common';
import type { ByteSource, StoreError } from '@azimuth/common';
import { encodeKey, S3Session } from '@azimuth/s3-protocol';
import type { S3Call } from '@azimuth/s3-protocol';
import { VirtualClock } from '@azimuth/testkit';

const servers: Server[] = [];
const sessions: S3Session[] = [];

const IDLE_TIMEOUT_MS = 1_000;

async function serve(listener: RequestListener, clock = new VirtualClock()): Promise<S3Session> {
  const server = createServer(listener);
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const credentials = { region: 'us-east-1', accessKey: 'key', secretKey: 'secret' };
  const session = new S3Session(
    { url, ...credentials },
    { network: systemNetwork, clock },
    {
      idleTimeoutMs: IDLE_TIMEOUT_MS,
    },
  );
  sessions.push(session);
  return session;
}

afterEach(() => {
  for (const session of sessions.splice(0)) session.close();
  for (const server of servers.splice(0)) {
    server.close();
    server.closeAllConnections();
  }
});

const PIECE = Buffer.alloc(64 * 1024, 7);

/** Returns a source that reuses its chunk buffer, as the data path does. */
function pieces(count: number): ByteSource {
  return {
    async readInto(sink) {
      const shared = Buffer.alloc(PIECE.length);
      for (let index = 0; index < count; index += 1) {
        PIECE.copy(shared);
        await sink(shared);
        shared.fill(0);
      }
    },
  };
}

function put(count: number, source = pieces(count)): S3Call {
  return { method: 'PUT', path: '/b/k', body: { sizeBytes: count * PIECE.length, source } };
}

describe('a session with an S3 server', () => {
  it('streams a body whose memory is used again', async () => {
    const received: Buffer[] = [];
    const session = await serve((request, response) => {
      request.on('data', (chunk: Buffer) => received.push(chunk));
      request.on('end', () => response.end(request.headers['content-length']));
    });
    const response = await session.send(put(50));
    expect(response.body.toString()).toBe(String(50 * PIECE.length));
    expect(Buffer.concat(received).equals(Buffer.alloc(50 * PIECE.length, 7))).toBe(true);
  });

  it('returns a refusal that comes before the end of the body, and stops the source', async () => {
    const session = await serve((_, response) => {
      response.writeHead(403).end('<Code>AccessDenied</Code>');
    });
    let isStopped = false;
    const endless: ByteSource = {
      async readInto(sink) {
        try {
          for (;;) await sink(PIECE);
        } finally {
          isStopped = true;
        }
      },
    };
    const response = await session.send(put(1_000_000, endless));
    expect(response).toMatchObject({ status: 403 });
    expect(isStopped).toBe(true);
  });

  it.each<[string, S3Call]>([
    ['takes no more of the body', put(1_000)],
    ['does not respond', { method: 'GET', path: '/b/k' }],
  ])('notices a frozen peer that %s', async (_, call) => {
    const clock = new VirtualClock();
    const session = await serve(() => undefined, clock);
    const outcome = { code: '' };
    const sent = session.send(call).catch((error: unknown) => {
      outcome.code = (error as StoreError).code;
    });
    while (outcome.code === '') {
      await clock.runUntil(clock.monotonicMs() + 1);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await sent;
    expect(outcome.code).toBe('TIMEOUT');
    expect(clock.monotonicMs()).toBeGreaterThanOrEqual(IDLE_TIMEOUT_MS);
  });

  it('waits for a slow source', async () => {
    const clock = new VirtualClock();
    const session = await serve((request, response) => {
      request.on('end', () => response.end()).resume();
    }, clock);
    const slow: ByteSource = {
      async readInto(sink) {
        await sink(PIECE.subarray(1));
        await clock.runUntil(10 * IDLE_TIMEOUT_MS);
        await sink(PIECE.subarray(0, 1));
      },
    };
    await expect(session.send(put(1, slow))).resolves.toMatchObject({ status: 200 });
  });

  it('follows no redirect', async () => {
    const session = await serve((_, response) => {
      response.writeHead(307, { location: 'http://127.0.0.1:1/' }).end();
    });
    const response = await session.send({ method: 'GET', path: '/' });
    expect(response.status).toBe(307);
  });

  it('throws the errors of the source, of the connection and of the signal', async () => {
    const session = await serve((request) => request.socket.destroy());
    const broken: ByteSource = { readInto: () => Promise.reject(new Error('no shards')) };
    await expect(session.send(put(1, broken))).rejects.toThrow('no shards');
    const short = put(2, pieces(1));
    await expect(session.send(short)).rejects.toThrow();
    await expect(session.send(put(1))).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    const signal = AbortSignal.abort();
    await expect(session.send(put(1), signal)).rejects.toMatchObject({ code: 'CANCELLED' });
  });

  it('encodes keys as the signature needs them', () => {
    expect(encodeKey("a b/c'(1)!*~ü+")).toBe('a%20b/c%27%281%29%21%2A~%C3%BC%2B');
  });
});
