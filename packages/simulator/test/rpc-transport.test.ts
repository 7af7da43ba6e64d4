import { seededRandom, silentLogger, StoreError, systemClock } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import {
  fetchIdentity,
  MESSAGE_BYTES_MAX,
  RpcClient,
  startRpcServer,
  systemRpc,
  unaryHandler,
} from '@azimuth/rpc';
import type { Handler, PeerAddress, Role, RpcTransport, ServerCall } from '@azimuth/rpc';

import { Fabric } from '../src/host/fabric';
import { simulatedRpc } from '../src/host/rpc/simulated-rpc';
import { Scheduler } from '../src/host/scheduler';

const clusterId = 'a'.repeat(32);
const [CLIENT, SERVER] = ['10.0.0.1', '10.0.0.2'];
const IN_TIME = { timeoutMs: 20_000 };
const HELLO = Buffer.from('hello');
const MALFORMED = Buffer.from('malformed');

const encode = (bytes: Buffer): Buffer => bytes;
const decode = (bytes: Buffer): Buffer => {
  if (bytes.equals(MALFORMED)) throw new Error('malformed');
  return bytes;
};
const codec = {
  requestSerialize: encode,
  requestDeserialize: decode,
  responseSerialize: encode,
  responseDeserialize: decode,
};
const service = {
  Run: { ...codec, path: '/test/Run' },
  Unknown: { ...codec, path: '/test/Unknown' },
};
const echo = unaryHandler((request: Buffer) => Promise.resolve(request));

interface Machines {
  readonly client: RpcTransport;
  readonly server: RpcTransport;
  readonly host: string;
  readonly clock: Clock;
  run(story: Promise<void>): Promise<void>;
}

function real(): Machines {
  return {
    client: systemRpc,
    server: systemRpc,
    host: '127.0.0.1',
    clock: systemClock,
    run: (story) => story,
  };
}

function simulated() {
  const scheduler = new Scheduler();
  const fabric = new Fabric(seededRandom(1));
  const [clientProcess, serverProcess] = [scheduler.spawn('client'), scheduler.spawn('server')];
  return {
    scheduler,
    fabric,
    serverProcess,
    client: simulatedRpc(fabric.attach(clientProcess, CLIENT)),
    server: simulatedRpc(fabric.attach(serverProcess, SERVER)),
    host: SERVER,
    clock: clientProcess.clock,
    run: (story: Promise<void>) => scheduler.run(story),
  };
}

function makeWorld({ client, server, host, clock }: Machines) {
  const opened: { close(): unknown }[] = [];
  const tlsOf = async (role: Role, seed = 1, issuerClock = clock) => {
    const authority = await client.deriveAuthority(Buffer.alloc(32, seed), clock);
    const identity = { clusterId, zone: 'a', role, nodeId: role };
    return client.issueCertificate(authority, { identity, addresses: [] }, issuerClock);
  };
  return {
    opened,
    tlsOf,
    serve: async (Run: Handler<Buffer, Buffer>, port = 0, logger = silentLogger) => {
      const options = { rpc: server, tls: await tlsOf('storage'), clusterId, logger };
      const started = await startRpcServer({ ...options, host, port }, [
        { service: { Run: service.Run }, implementation: { Run }, allow: { Run: ['admin'] } },
      ]);
      opened.unshift(started);
      return started;
    },
    connect: async ({ port }: { port: number }, overrides: Partial<PeerAddress> = {}) => {
      const peer = { rpc: client, tls: await tlsOf('admin'), clusterId, host, port };
      const stub = new RpcClient(service, { ...peer, expectedRole: 'storage', ...overrides });
      opened.unshift(stub);
      return stub;
    },
    identify: async ({ port }: { port: number }, seed = 1) =>
      fetchIdentity({ host, port }, { rpc: client, tls: await tlsOf('admin', seed) }),
    until: async (isDone: () => boolean | Promise<boolean>) => {
      while (!(await isDone())) await clock.sleep(2);
    },
  };
}

function storyOn<On extends Machines>(create: () => On) {
  return (tell: (world: On & ReturnType<typeof makeWorld>) => Promise<void>) => () => {
    const machines = create();
    const world = makeWorld(machines);
    return machines.run(
      tell({ ...machines, ...world }).finally(async () => {
        for (const each of world.opened) await each.close();
      }),
    );
  };
}

/** A handler that records its events, and leaves the response to the test. */
function makeRecorder() {
  const calls: ServerCall<Buffer>[] = [];
  const events: string[] = [];
  const handler: Handler<Buffer, Buffer> = (call) => {
    calls.push(call);
    return {
      onMessage: (message) => events.push(message.toString('utf8', 0, 5)),
      onHalfClose: () => events.push('half-close'),
      onClose: () => events.push('close'),
    };
  };
  return { calls, events, handler };
}

const codeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'OK',
    (error: unknown) => (error as StoreError).code,
  );
const run = (stub: RpcClient<typeof service>, request = HELLO): Promise<string> =>
  codeOf(stub.call('Run', request, IN_TIME));

describe.each([
  ['gRPC', real],
  ['simulated', simulated],
])('the %s transport', (_name, create) => {
  const story = storyOn<Machines>(create);

  it(
    'returns a response, or an error with its detail',
    story(async ({ serve, connect }) => {
      expect(await (await connect(await serve(echo))).call('Run', HELLO, IN_TIME)).toEqual(HELLO);
      const server = await serve(
        unaryHandler((_request, { role }) =>
          Promise.reject(new StoreError('NOT_LEADER', { role })),
        ),
      );
      await expect((await connect(server)).call('Run', HELLO, IN_TIME)).rejects.toMatchObject({
        code: 'NOT_LEADER',
        detail: { role: 'admin' },
      });
    }),
  );

  it(
    'logs an unexpected error of a handler, and tells the caller nothing of it',
    story(async ({ serve, connect }) => {
      const [error, logged] = [new Error('a secret path'), jest.fn()];
      const failing = unaryHandler<Buffer, Buffer>(() => Promise.reject(error));
      const stub = await connect(await serve(failing, 0, { ...silentLogger, error: logged }));
      await expect(stub.call('Run', HELLO, IN_TIME)).rejects.toThrow(/^INTERNAL {}$/);
      expect(logged).toHaveBeenCalledWith(expect.objectContaining({ error }), 'RPC handler failed');
    }),
  );

  it(
    'fails only the call that is unknown, malformed or too large',
    story(async ({ serve, connect }) => {
      const stub = await connect(await serve(echo));
      const large = Buffer.alloc(MESSAGE_BYTES_MAX + 1);
      expect(await codeOf(stub.call('Unknown', HELLO, IN_TIME))).toBe('INTERNAL');
      expect(await run(stub, MALFORMED)).toBe('INTERNAL');
      expect(await run(stub, large)).toBe('OVERLOADED');
      expect(await run(stub)).toBe('OK');
      const responses = [MALFORMED, large];
      const other = await connect(
        await serve(unaryHandler(() => Promise.resolve(responses.shift()!))),
      );
      expect([await run(other), await run(other)]).toEqual(['INTERNAL', 'OVERLOADED']);
    }),
  );

  it(
    'authenticates both sides',
    story(async ({ serve, connect, tlsOf, clock }) => {
      const server = await serve(echo);
      const runAs = async (peer: Partial<PeerAddress>) => run(await connect(server, peer));
      const [own, foreign] = [await tlsOf('admin'), await tlsOf('admin', 2)];
      const expired = await tlsOf('admin', 1, { ...clock, wallMs: () => 1e12 });
      const both = Buffer.from([foreign.caPem, own.caPem].join('\n'));
      expect(await runAs({ tls: { ...own, caPem: both } })).toBe('OK');
      expect(await runAs({ tls: { ...foreign, caPem: both } })).toBe('UNAVAILABLE');
      expect(await runAs({ tls: { ...own, caPem: foreign.caPem } })).toBe('UNAVAILABLE');
      expect(await runAs({ tls: expired })).toBe('UNAVAILABLE');
      expect(await runAs({ expectedNodeId: 'other' })).toBe('UNAVAILABLE');
      expect(await runAs({ tls: await tlsOf('gateway') })).toBe('PERMISSION_DENIED');
    }),
  );

  it(
    'tells a foreign server from an absent one',
    story(async ({ serve, identify }) => {
      const server = await serve(echo);
      expect(await identify(server)).toMatchObject({ clusterId, role: 'storage' });
      expect(await codeOf(identify(server, 2))).toBe('UNAUTHENTICATED');
      await server.close();
      expect(await codeOf(identify(server))).toBe('UNAVAILABLE');
    }),
  );

  it(
    'ends a call at both ends when it is cancelled or times out',
    story(async ({ serve, connect, until }) => {
      const { handler, events, calls } = makeRecorder();
      const stub = await connect(await serve(handler));
      const abort = new AbortController();
      const cancelled = codeOf(stub.call('Run', HELLO, { ...IN_TIME, signal: abort.signal }));
      await until(() => events.includes('half-close'));
      abort.abort();
      expect(await cancelled).toBe('CANCELLED');
      expect(await codeOf(stub.call('Run', HELLO, { timeoutMs: 50 }))).toBe('TIMEOUT');
      await until(() => events.filter((event) => event === 'close').length === calls.length);
    }),
  );

  it(
    'streams in order: headers, messages, status',
    story(async ({ serve, connect, until }) => {
      const { handler, events, calls } = makeRecorder();
      const received: unknown[] = [];
      const stream = (await connect(await serve(handler))).stream('Run', {
        headers: { 'test-bin': HELLO },
        onMessage: (message) => received.push(String(message)),
        onEnd: (error) => received.push(error),
      });
      for (const text of 'ab')
        await new Promise<void>((done) => stream.write(Buffer.from(text), done));
      stream.halfClose();
      await until(() => events.includes('half-close'));
      const call = calls[0]!;
      for (const text of 'cd')
        await new Promise<void>((done) => call.write(Buffer.from(text), done));
      call.end();
      await until(() => received.length === 3 && events.length === 4);
      expect(call.headers['test-bin']).toEqual(HELLO);
      expect([...events, ...received]).toEqual(['a', 'b', 'half-close', 'close', 'c', 'd', null]);
    }),
  );

  it(
    'applies backpressure while the server does not read',
    story(async ({ serve, connect, until }) => {
      const { handler, events, calls } = makeRecorder();
      const stub = await connect(
        await serve((call) => (calls.length === 0 ? handler : echo)(call)),
      );
      const stream = stub.stream('Run', { onEnd: () => undefined });
      await until(() => calls.length === 1);
      calls[0]!.pause();
      let writeCount = 0;
      const write = (): void => {
        if ((writeCount += 1) <= 64) stream.write(Buffer.alloc(256 * 1024), write);
      };
      write();
      // Each round trip gives the writer time to continue.
      for (let round = 0; round < 70; round += 1) await run(stub);
      expect(events).toEqual([]);
      expect(writeCount).toBeLessThan(64);
      calls[0]!.resume();
      await until(() => events.length === 64);
      stream.cancel();
    }),
  );

  it(
    'lets a call finish after its client is closed',
    story(async ({ serve, connect, until }) => {
      const { handler, calls } = makeRecorder();
      const stub = await connect(await serve(handler));
      const outcome = run(stub);
      await until(() => calls.length === 1);
      stub.close();
      expect(await run(stub)).toBe('UNAVAILABLE');
      calls[0]!.write(HELLO, () => calls[0]!.end());
      expect(await outcome).toBe('OK');
    }),
  );

  it(
    'fails the calls of a closed server, and reconnects to its successor',
    story(async ({ serve, connect, until }) => {
      const { handler, events } = makeRecorder();
      const server = await serve(handler);
      expect(await codeOf(serve(echo, server.port))).toBe('UNAVAILABLE');
      const stub = await connect(server);
      const outcome = run(stub);
      await until(() => events.includes('half-close'));
      await server.close();
      expect(await outcome).toBe('UNAVAILABLE');
      await until(() => events.includes('close'));
      expect(await run(stub)).toBe('UNAVAILABLE');
      expect(await codeOf(stub.connect(IN_TIME.timeoutMs))).toBe('UNAVAILABLE');
      await serve(echo, server.port);
      await until(async () => (await run(stub)) === 'OK');
    }),
  );
});

describe('the simulated transport under faults', () => {
  const story = storyOn(simulated);

  describe.each(['stall', 'lost requests', 'lost responses'])('%s', (fault) => {
    it(
      'an idle stream costs no events, and keepalive still ends it in time',
      story(async ({ serve, connect, clock, scheduler, fabric, serverProcess }) => {
        const { handler, events } = makeRecorder();
        const stub = await connect(await serve(handler));
        const ended = new Promise((onEnd) => stub.stream('Run', { onEnd }));
        await clock.sleep(3_600_000);
        expect(scheduler.eventCount).toBeLessThan(20);
        const startedMs = scheduler.nowMs;
        if (fault === 'stall') serverProcess.stall();
        else if (fault === 'lost requests') fabric.partition(CLIENT, SERVER);
        else fabric.partition(SERVER, CLIENT);
        expect(await ended).toMatchObject({ code: 'UNAVAILABLE' });
        serverProcess.resume();
        expect(scheduler.nowMs - startedMs).toBeGreaterThanOrEqual(1_500);
        expect(scheduler.nowMs - startedMs).toBeLessThan(2_201);
        await clock.sleep(30_001);
        expect(events).toEqual(['close']);
      }),
    );
  });

  it(
    'a handshake with a frozen server times out',
    story(async ({ serve, connect, identify, scheduler, serverProcess }) => {
      const server = await serve(echo);
      serverProcess.stall();
      expect(await run(await connect(server))).toBe('UNAVAILABLE');
      expect(scheduler.nowMs).toBeCloseTo(2_000, -2);
      await expect(identify(server)).rejects.toMatchObject({ detail: { isFrozen: true } });
      serverProcess.resume();
    }),
  );

  it(
    'a client reconnects within seconds after a long partition',
    story(async ({ serve, connect, until, scheduler, fabric, clock }) => {
      const stub = await connect(await serve(echo));
      clock.schedule(65_000, fabric.partition(CLIENT, SERVER));
      await until(async () => (await run(stub)) === 'OK');
      expect(scheduler.nowMs).toBeLessThan(65_000 + 8_000);
    }),
  );
});
