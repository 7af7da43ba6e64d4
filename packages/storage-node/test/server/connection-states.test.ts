import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';

import { StoreError } from '@azimuth/common';
import type { InPlaceReader } from '@azimuth/common';

import { RequestConnection } from '../../src/server/request-connection';
import type { ShardExchange } from '../../src/server/request-connection';
import type { BodySink } from '../../src/store/shard-store';

/** A fake socket that records what the connection does with it. */
class PlayedSocket extends EventEmitter {
  readonly calls: string[] = [];
  /** Completion callbacks of the writes so far. */
  readonly sent: (() => void)[] = [];

  setNoDelay(): void {}

  setKeepAlive(): void {}
  cork(): void {}
  uncork(): void {}

  write(piece: string | Uint8Array, ...rest: unknown[]): void {
    if (typeof piece === 'string') this.calls.push(piece.slice(0, piece.indexOf('\r\n')));
    this.sent.push(rest.at(-1) as () => void);
  }

  pause(): void {
    this.calls.push('pause');
  }

  resume(): void {
    this.calls.push('resume');
  }

  destroySoon(): void {
    this.calls.push('end');
  }

  destroy(): void {
    this.calls.push('destroy');
  }
}

/** A connection at time 0, and a client that sends a byte after the other. */
class Scene implements BodySink {
  nowMs = 0;
  readonly socket = new PlayedSocket();
  readonly exchanges: ShardExchange[] = [];
  /** What became of each body that was received. */
  readonly bodies: string[] = [];
  readonly connection: RequestConnection;
  readonly #writeBuffer = Buffer.alloc(8);
  #filledBytes = 0;
  onFill: (filledBytes: number) => Promise<void> | undefined = () => undefined;
  #reader: InPlaceReader | null = null;

  constructor(isInPlace: boolean) {
    const open = (reader: InPlaceReader): { socket: Socket; isInPlace: boolean } => {
      if (isInPlace) this.#reader = reader;
      return { socket: this.socket as unknown as Socket, isInPlace };
    };
    this.connection = new RequestConnection(open, {
      identity: null,
      nowMs: () => this.nowMs,
      onExchange: (exchange) => this.exchanges.push(exchange),
      onClosed: () => this.socket.calls.push('closed'),
    });
    this.takeCalls();
  }

  /** What the connection did with its socket since the last call. */
  takeCalls(): string[] {
    return this.socket.calls.splice(0);
  }

  send(text: string): void {
    const bytes = Buffer.from(text, 'latin1');
    if (this.#reader === null) {
      this.socket.emit('data', bytes);
      return;
    }
    for (let at = 0; at < bytes.length;) {
      const buffer = this.#reader.buffer();
      const count = Math.min(buffer.length, bytes.length - at);
      buffer.set(bytes.subarray(at, at + count));
      this.#reader.callback(count, buffer);
      at += count;
    }
  }

  request(contentLength: number, more = ''): ShardExchange {
    this.send(`PUT /x HTTP/1.1\r\nhost: n\r\ncontent-length: ${contentLength}\r\n${more}\r\n`);
    const exchange = this.exchanges.at(-1);
    if (exchange === undefined) throw new Error('no exchange');
    return exchange;
  }

  receive(contentLength: number, more = ''): ShardExchange {
    const exchange = this.request(contentLength, more);
    exchange.receive(this).then(
      () => this.bodies.push('whole'),
      (error: unknown) => this.bodies.push(error instanceof StoreError ? error.code : 'bug'),
    );
    return exchange;
  }

  writeBuffer(): Uint8Array {
    return this.#writeBuffer;
  }

  fill(count: number): Promise<void> | undefined {
    this.#filledBytes += count;
    return this.onFill(this.#filledBytes);
  }
}

const MIB = 1024 * 1024;
const NEVER = Number.POSITIVE_INFINITY;
const CLOSE = 'connection: close\r\n';

function failAt(bytes: number): (filledBytes: number) => undefined {
  return (filledBytes) => {
    if (filledBytes >= bytes) throw new StoreError('DISK_FULL');
    return undefined;
  };
}

interface Row {
  readonly state: string;
  readonly reach: (scene: Scene) => unknown;
  readonly deadlineMs: number;
  /** What the next byte of the client does at 10 ms, and the deadline after it. */
  readonly onByte: readonly [calls: readonly string[], deadlineMs: number];
  readonly onExpiry: readonly string[];
}

const CUT = ['destroy', 'closed'];

const STATES: readonly Row[] = [
  {
    state: 'waits for a request',
    reach: () => undefined,
    deadlineMs: 65_000,
    onByte: [[], 30_010],
    onExpiry: CUT,
  },
  {
    state: 'has a part of a head',
    reach: (scene) => scene.send('PUT'),
    deadlineMs: 30_000,
    onByte: [[], 30_000],
    onExpiry: CUT,
  },
  {
    state: 'holds a body that nobody wants yet',
    reach: (scene) => scene.request(10),
    deadlineMs: NEVER,
    onByte: [[], NEVER],
    onExpiry: CUT,
  },
  {
    state: 'receives a body',
    reach: (scene) => scene.receive(10),
    deadlineMs: 1_200_000,
    onByte: [[], 1_200_010],
    onExpiry: CUT,
  },
  {
    state: 'receives the last body',
    reach: (scene) => scene.receive(10, CLOSE),
    deadlineMs: 1_200_000,
    onByte: [[], 1_200_010],
    onExpiry: CUT,
  },
  {
    state: 'waits for the sink of a body',
    reach: (scene) => {
      scene.onFill = () => new Promise(() => undefined);
      scene.receive(10);
      scene.send('.');
    },
    deadlineMs: NEVER,
    onByte: [[], NEVER],
    onExpiry: CUT,
  },
  {
    state: 'skips a body that failed, before the response',
    reach: (scene) => {
      scene.onFill = failAt(1);
      scene.receive(10);
      scene.send('.');
    },
    deadlineMs: 30_000,
    onByte: [[], 30_010],
    onExpiry: CUT,
  },
  {
    state: 'skips a short body after the response',
    reach: (scene) => scene.request(10).respond(409),
    deadlineMs: 30_000,
    onByte: [[], 30_010],
    onExpiry: CUT,
  },
  {
    state: 'reads the rest of a long body after the response',
    reach: (scene) => scene.request(MIB + 1).respond(409),
    deadlineMs: 1000,
    onByte: [[], 1000],
    onExpiry: ['end'],
  },
  {
    state: 'reads what follows a bad head',
    reach: (scene) => scene.send('?\r\n\r\n'),
    deadlineMs: 1000,
    onByte: [[], 1000],
    onExpiry: ['end'],
  },
  {
    state: 'owes a response',
    reach: (scene) => scene.request(0),
    deadlineMs: NEVER,
    onByte: [CUT, NEVER],
    onExpiry: CUT,
  },
  {
    state: 'sends the last response',
    reach: (scene) => scene.request(0, CLOSE).begin(200, {}, [], false),
    deadlineMs: 30_000,
    onByte: [CUT, NEVER],
    onExpiry: CUT,
  },
  {
    state: 'has ended its side',
    reach: (scene) => scene.request(0, CLOSE).respond(200),
    deadlineMs: 30_000,
    onByte: [[], 30_000],
    onExpiry: CUT,
  },
  {
    state: 'is closed',
    reach: (scene) => scene.connection.destroy(),
    deadlineMs: NEVER,
    onByte: [[], NEVER],
    onExpiry: [],
  },
];

describe.each([
  ['in place', true],
  ['by events', false],
])('states of a shard connection, read %s', (_name, isInPlace) => {
  it.each(STATES)('$state', ({ reach, deadlineMs, onByte, onExpiry }) => {
    const scene = new Scene(isInPlace);
    reach(scene);
    scene.takeCalls();
    expect(scene.connection.deadlineMs).toBe(deadlineMs);
    scene.nowMs = 10;
    scene.send('.');
    expect([scene.takeCalls(), scene.connection.deadlineMs]).toEqual(onByte);

    const stalled = new Scene(isInPlace);
    reach(stalled);
    stalled.takeCalls();
    stalled.connection.expire(40_000);
    expect(stalled.takeCalls()).toEqual(onExpiry);
  });

  it.each<[name: string, play: (scene: Scene) => unknown, deadlineMs: number, bodies: string[]]>([
    ['a request without a body', (scene) => scene.request(0).respond(200), 65_000, []],
    [
      'a body',
      (scene) => {
        const exchange = scene.receive(9);
        scene.send('123456789');
        exchange.respond(201);
      },
      65_000,
      ['whole'],
    ],
    [
      'a body whose last byte failed',
      (scene) => {
        scene.onFill = failAt(3);
        const exchange = scene.receive(3);
        scene.send('123');
        exchange.respond(507);
      },
      65_000,
      ['DISK_FULL'],
    ],
    [
      'a failed body that was skipped before the response',
      (scene) => {
        scene.onFill = failAt(1);
        const exchange = scene.receive(3);
        scene.send('1');
        scene.send('23');
        exchange.respond(507);
      },
      65_000,
      ['DISK_FULL'],
    ],
    [
      'a refused body that was skipped after the response',
      (scene) => {
        scene.request(3).respond(409);
        scene.send('123');
      },
      65_000,
      [],
    ],
    [
      'a response in two pieces',
      (scene) => {
        const exchange = scene.request(0);
        void exchange.begin(200, {}, [], false);
        for (const confirm of scene.socket.sent.splice(0)) confirm();
        expect(scene.connection.deadlineMs).toBe(NEVER);
        void exchange.send([Buffer.from('x')], true);
      },
      65_000,
      [],
    ],
  ])('serves the next request after %s', async (_case, play, deadlineMs, bodies) => {
    const scene = new Scene(isInPlace);
    play(scene);
    expect(scene.connection.deadlineMs).toBe(deadlineMs);
    scene.request(0).respond(204);
    expect(scene.takeCalls().at(-1)).toBe('HTTP/1.1 204 No Content');
    expect(scene.connection.isDestroyed).toBe(false);
    await Promise.resolve();
    expect(scene.bodies).toEqual(bodies);
  });

  it('ends its side once the rest of a long body has arrived', () => {
    const scene = new Scene(isInPlace);
    scene.request(MIB + 1).respond(409);
    scene.takeCalls();
    scene.send('.'.repeat(MIB + 1));
    expect([scene.takeCalls(), scene.connection.deadlineMs]).toEqual([['end'], 30_000]);
  });

  it('stays closed when it is closed while a sink takes bytes', async () => {
    const scene = new Scene(isInPlace);
    scene.onFill = () => {
      scene.connection.destroy();
      return undefined;
    };
    const exchange = scene.receive(3);
    scene.takeCalls();
    scene.send('123');
    exchange.respond(201);
    await Promise.resolve();
    expect(scene.takeCalls()).toEqual(CUT);
    expect([scene.bodies, exchange.isCut]).toEqual([['CANCELLED'], true]);
  });
});
