import { AssertionError, onAbort, schedulerOf, systemClock, throwDeferred } from '@azimuth/common';
import { Registry } from 'prom-client';

import { ErrorBoundary } from '../../src/http/error-boundary';
import type { Operation } from '../../src/s3/operation';
import { LogLines } from '../support/cluster-gateway';
import { ManualClock } from '../support/manual-clock';
import { operation, sendSigned, startTestGateway } from '../support/test-gateway';
import type { TestGateway } from '../support/test-gateway';

function bug(): never {
  throw new AssertionError('a bug');
}

async function countOf(registry: Registry): Promise<number> {
  const metric = await registry.getSingleMetric('azimuth_gateway_internal_errors_total')!.get();
  return metric.values.reduce((sum, { value }) => sum + value, 0);
}

describe('a bug in a gateway', () => {
  let gateway: TestGateway | undefined;
  afterEach(() => gateway?.close());

  function call(method: string, body = Buffer.alloc(0)): Promise<number | string> {
    return sendSigned(gateway!, method, body).then(
      ({ status }) => status,
      () => 'cut',
    );
  }

  const cases: [string, Parameters<typeof operation>[2], number | string][] = [
    ['a handler', bug, 500],
    ['the sink of a body', ({ body }) => body.source.readInto(bug).then(bug), 500],
    [
      'a response that has begun',
      (): Awaited<ReturnType<Operation['handle']>> => ({
        status: 200,
        body: {
          kind: 'bytes',
          sizeBytes: 100_000,
          write: async (sink) => sink(Buffer.alloc(10)),
        },
      }),
      'cut',
    ],
  ];
  it.each(cases)('in %s ends that request, and is counted', async (_where, handle, outcome) => {
    gateway = await startTestGateway({ operations: [operation('PutObject', 'stream', handle)] });
    expect(await call('PUT', Buffer.from('body'))).toBe(outcome);
    expect(await call('GET')).toBe(404);
    expect(await countOf(gateway.registry)).toBe(1);
    expect(gateway.pipeline.requestsInFlight).toBe(0);
  });

  it('in a listener of a request ends that connection', async () => {
    gateway = await startTestGateway();
    const { pipeline } = gateway;
    const serve = pipeline.serve.bind(pipeline);
    pipeline.serve = (request, response, expectsContinue) => {
      if (request.method !== 'PUT') return serve(request, response, expectsContinue);
      request.on('data', bug);
      return Promise.resolve();
    };
    expect(await call('PUT', Buffer.from('body'))).toBe('cut');
    expect(await call('GET')).toBe(404);
    expect(await countOf(gateway.registry)).toBe(1);
  });

  it('in an abort listener is counted, and the other listeners run', async () => {
    const handle: Parameters<typeof operation>[2] = ({ signal }) =>
      new Promise((_, reject) => {
        const inner = new AbortController();
        onAbort(inner.signal, bug);
        onAbort(inner.signal, () => reject(signal.reason as Error));
        onAbort(signal, () => inner.abort());
        gateway!.pipeline.abortAll();
      });
    gateway = await startTestGateway({ operations: [operation('PutObject', 'stream', handle)] });
    expect(await call('PUT')).toBe(503);
    expect(await countOf(gateway.registry)).toBe(1);
  });

  it('in detached work is contained by its clock, and by no other', async () => {
    const registry = new Registry();
    const clock = { ...systemClock, defer: (callback: () => void) => callback() };
    const error = new AssertionError('a bug');
    throwDeferred(new ErrorBoundary(new LogLines(), registry).guardTimers(clock), error);
    expect(await countOf(registry)).toBe(1);
    expect(() => throwDeferred(clock, error)).toThrow(error);
  });

  it('in a timer is logged with its stack', async () => {
    const [log, registry, clock] = [new LogLines(), new Registry(), new ManualClock()];
    new ErrorBoundary(log, registry).guardTimers(clock).schedule(1, bug);
    clock.advance(1);
    expect(log.lines).toEqual([expect.stringMatching(/^internal error .*a bug.*error-boundary/)]);
    expect(await countOf(registry)).toBe(1);
  });
});

it('schedules the requests of a gateway together with the other work of its thread', () => {
  const clock = new ManualClock();
  const guarded = new ErrorBoundary(new LogLines(), new Registry()).guardTimers(clock);
  expect(schedulerOf(guarded)).toBe(schedulerOf(clock));
});
