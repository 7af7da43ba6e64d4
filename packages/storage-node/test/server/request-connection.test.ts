import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';

import { StoreError, systemNetwork } from '@azimuth/common';
import fc from 'fast-check';

import { readInPlace } from '../../src/server/in-place-socket';
import { RequestConnection } from '../../src/server/request-connection';
import type { ShardExchange } from '../../src/server/request-connection';
import type { BodySink } from '../../src/store/shard-store';

const KIB = 1024;
const BODY = Buffer.from(Array.from({ length: 3 * KIB }, (_, index) => index % 251));

/** A sink with small buffers, so that bodies span several. It applies backpressure on demand. */
class SmallBuffers implements BodySink {
  readonly buffers: Buffer[] = [];
  readonly received: Buffer[] = [];
  readonly #bufferBytes: number;
  onFill: () => Promise<void> | undefined = () => undefined;

  constructor(bufferBytes: number) {
    this.#bufferBytes = bufferBytes;
  }

  get bytes(): Buffer {
    return Buffer.concat(this.received);
  }

  writeBuffer(): Uint8Array {
    const writeBuffer = Buffer.alloc(this.#bufferBytes);
    this.buffers.push(writeBuffer);
    return writeBuffer;
  }

  fill(count: number): Promise<void> | undefined {
    const writeBuffer = this.buffers.at(-1) ?? Buffer.alloc(0);
    this.received.push(Buffer.from(writeBuffer.subarray(0, count)));
    return this.onFill();
  }
}

interface Peer {
  readonly server: Server;
  readonly accepted: RequestConnection[];
  readonly client: Socket;
  readonly isInPlace: boolean[];
  /** All bytes received from the server. */
  response: string;
  nowMs: number;
}

const peers: Peer[] = [];

afterEach(async () => {
  for (const peer of peers.splice(0)) {
    peer.client.destroy();
    for (const connection of peer.accepted) connection.destroy();
    await new Promise((resolve) => peer.server.close(resolve));
  }
});

async function openPeer(
  canReadInPlace: boolean,
  onExchange: (exchange: ShardExchange) => void,
): Promise<Peer> {
  const accepted: RequestConnection[] = [];
  const isInPlace: boolean[] = [];
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    accepted.push(
      new RequestConnection(
        (reader) => {
          const opened = canReadInPlace
            ? readInPlace(systemNetwork, socket, reader)
            : { socket, isInPlace: false };
          isInPlace.push(opened.isInPlace);
          return opened;
        },
        { identity: null, nowMs: () => peer.nowMs, onExchange, onClosed: () => undefined },
      ),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  client.setNoDelay(true);
  const peer: Peer = { server, accepted, client, isInPlace, response: '', nowMs: 0 };
  client.on('data', (bytes: Buffer) => (peer.response += bytes.toString('latin1')));
  client.on('error', () => undefined);
  peers.push(peer);
  await once(client, 'connect');
  return peer;
}

function putHead(contentLength: number, more = ''): string {
  return `PUT /x HTTP/1.1\r\nhost: n\r\ncontent-length: ${contentLength}\r\n${more}\r\n`;
}

/** Resolves once the server has sent `text` `count` times, or the connection has closed. */
async function responded(peer: Peer, text: string, count = 1): Promise<number> {
  const seen = (): number => peer.response.split(text).length - 1;
  while (seen() < count && !peer.client.closed) {
    await Promise.race([once(peer.client, 'data'), once(peer.client, 'close')]);
  }
  return seen();
}

describe.each([
  ['in place', true],
  ['by events', false],
])('connection of the shard server, read %s', (_name, canReadInPlace) => {
  it('C1 puts any split of requests into the buffer of their sinks', async () => {
    const split = fc.uniqueArray(fc.nat({ max: BODY.length + 60 }), { maxLength: 6 });
    await fc.assert(
      fc.asyncProperty(split, fc.integer({ min: 1, max: 4 * KIB }), async (cuts, bufferBytes) => {
        const sinks: SmallBuffers[] = [];
        const peer = await openPeer(canReadInPlace, (exchange) => {
          const sink = new SmallBuffers(bufferBytes);
          // Every other fill applies backpressure for one event loop iteration.
          sink.onFill = () =>
            sink.received.length % 2 === 0 ? new Promise((r) => setImmediate(r)) : undefined;
          sinks.push(sink);
          void exchange.receive(sink).then(() => exchange.respond(201));
        });
        const wire = Buffer.concat([Buffer.from(putHead(BODY.length)), BODY]);
        for (const round of [1, 2]) {
          let from = 0;
          for (const to of [...cuts.sort((a, b) => a - b), wire.length]) {
            peer.client.write(wire.subarray(from, to));
            await new Promise((resolve) => setImmediate(resolve));
            from = to;
          }
          expect(await responded(peer, 'HTTP/1.1 201', round)).toBe(round);
        }
        expect(sinks.map(({ bytes }) => bytes.equals(BODY))).toEqual([true, true]);
        expect(peer.isInPlace).toEqual([canReadInPlace]);
        peer.client.destroy();
      }),
      { numRuns: 15 },
    );
  });

  it('C2 writes nothing into the buffer of a sink that failed while the sender waited', async () => {
    const sink = new SmallBuffers(4 * KIB);
    const waiting: (() => void)[] = [];
    sink.onFill = () => {
      if (waiting.length > 0) throw new StoreError('DISK_FULL');
      return new Promise((resolve) => waiting.push(resolve));
    };
    const peer = await openPeer(canReadInPlace, (exchange) => {
      if (exchange.head.contentLength === 0) exchange.respond(200);
      else exchange.receive(sink).catch(() => exchange.respond(507));
    });
    peer.client.write(putHead(100 * KIB));
    peer.client.write(Buffer.alloc(8 * KIB, 1));
    while (waiting.length === 0) await new Promise((resolve) => setImmediate(resolve));
    waiting[0]?.();
    expect(await responded(peer, 'HTTP/1.1 507')).toBe(1);
    const before = Buffer.concat(sink.buffers);
    // The rest of the short body is skipped, and the connection serves on.
    peer.client.write(Buffer.alloc(92 * KIB, 2));
    peer.client.write(putHead(0));
    expect(await responded(peer, 'HTTP/1.1 200')).toBe(1);
    expect(Buffer.concat(sink.buffers).equals(before)).toBe(true);
  });

  it('skips a short body that was refused, and serves on', async () => {
    const peer = await openPeer(canReadInPlace, (exchange) => exchange.respond(409));
    const body = Buffer.alloc(300 * KIB);
    for (const round of [1, 2, 3]) {
      peer.client.write(Buffer.concat([Buffer.from(putHead(body.length)), body]));
      expect(await responded(peer, 'HTTP/1.1 409', round)).toBe(round);
    }
    expect(peer.response).not.toContain('connection: close');
  });

  it('responds before the end of a long body, and closes', async () => {
    const peer = await openPeer(canReadInPlace, (exchange) => exchange.respond(409));
    peer.client.write(putHead(100 * KIB * KIB));
    peer.client.write(Buffer.alloc(600 * KIB));
    expect(await responded(peer, 'connection: close')).toBe(1);
    const [connection] = peer.accepted;
    expect(connection?.deadlineMs).toBe(1000);
    connection?.expire(1001);
    peer.client.resume();
    await once(peer.client, 'close');
  });

  it('ends with a request that nobody understands', async () => {
    let count = 0;
    const peer = await openPeer(canReadInPlace, () => (count += 1));
    peer.client.write('GET / HTTP/1.1\r\nhost: n\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n');
    expect(await responded(peer, 'HTTP/1.1 400')).toBe(1);
    expect(peer.response).toContain('connection: close');
    peer.accepted[0]?.expire(2000);
    await once(peer.client, 'close');
    expect(count).toBe(0);
  });

  it('refuses a head above 16 KiB', async () => {
    const peer = await openPeer(canReadInPlace, () => undefined);
    peer.client.write(`GET / HTTP/1.1\r\nx-a: ${'a'.repeat(17 * KIB)}`);
    expect(await responded(peer, 'HTTP/1.1 400')).toBe(1);
  });

  it('cuts the connection for bytes behind a request that has no response yet', async () => {
    const peer = await openPeer(canReadInPlace, () => undefined);
    peer.client.write(`${putHead(0)}GET`);
    await once(peer.client, 'close');
    expect(peer.response).toBe('');
  });

  it('closes behind the response when the peer asked for it', async () => {
    const peer = await openPeer(canReadInPlace, (exchange) => exchange.respond(200));
    peer.client.write(putHead(0, 'connection: close\r\n'));
    expect(await responded(peer, 'connection: close')).toBe(1);
    if (!peer.client.closed) await once(peer.client, 'close');
  });

  it('says that a body was cut off, and that nobody reads the response', async () => {
    const seen: string[] = [];
    const isDone = new Promise<ShardExchange>((resolve) => {
      void openPeer(canReadInPlace, (exchange) => {
        exchange.receive(new SmallBuffers(KIB)).catch((error: unknown) => {
          seen.push(error instanceof StoreError ? error.code : '');
          resolve(exchange);
        });
      }).then((peer) => {
        peer.client.write(putHead(2 * KIB));
        peer.client.write(Buffer.alloc(KIB), () => peer.client.destroy());
      });
    });
    const exchange = await isDone;
    expect([seen, exchange.isCut]).toEqual([['CANCELLED'], true]);
    // Sending on a closed connection does not throw, so handlers need not check.
    await exchange.begin(200, {}, [Buffer.from('x')], true);
  });

  it('has a deadline for the peer, and none while the server must act', async () => {
    let backpressure: () => void = () => undefined;
    const sink = new SmallBuffers(64 * KIB);
    sink.onFill = () => new Promise((resolve) => (backpressure = resolve));
    const exchanges: ShardExchange[] = [];
    const peer = await openPeer(canReadInPlace, (exchange) => exchanges.push(exchange));
    const deadline = (): number | undefined => peer.accepted[0]?.deadlineMs;
    const tick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
    while (peer.accepted.length === 0) await tick();
    expect(deadline()).toBe(65_000);
    peer.nowMs = 10;
    peer.client.write('PUT /x HTTP/1.1\r\n');
    while (deadline() !== 30_010) await tick();
    // A request head that trickles in does not extend its deadline.
    peer.nowMs = 20;
    peer.client.write(putHead(2 * KIB).slice('PUT /x HTTP/1.1\r\n'.length));
    while (exchanges.length === 0) await tick();
    expect(deadline()).toBe(Number.POSITIVE_INFINITY);
    peer.nowMs = 30;
    const received = exchanges[0]?.receive(sink);
    expect(deadline()).toBe(1_200_030);
    peer.client.write(Buffer.alloc(KIB));
    while (sink.received.length === 0) await tick();
    expect(deadline()).toBe(Number.POSITIVE_INFINITY);
    peer.nowMs = 40;
    backpressure();
    while (deadline() !== 1_200_040) await tick();
    peer.client.write(Buffer.alloc(KIB));
    await received;
    expect(deadline()).toBe(Number.POSITIVE_INFINITY);
    exchanges[0]?.respond(201);
    expect(deadline()).toBe(65_040);
  });
});
