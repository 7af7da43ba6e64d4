import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';

import { AdmissionControl, AdmissionTicket } from '../../../src/http/limits/admission';
import { watchWrite } from '../../../src/http/response-writer';
import { ManualClock } from '../../support/manual-clock';
import { codeOf, operation, send, sendSigned, startTestGateway } from '../../support/test-gateway';
import type { TestGateway } from '../../support/test-gateway';

/** Behaves like `PostObject` until the sender is known. */
const takeForm = operation('PostObject', 'stream', async ({ body, authenticateForm }) => {
  await body.source.readInto(() => undefined);
  authenticateForm({ signed: null, headers: new Map() });
  return { status: 204 };
});

describe('admission of requests in flight', () => {
  let gateway: TestGateway;
  let sockets: Socket[];

  beforeEach(async () => {
    sockets = [];
    gateway = await startTestGateway({ requestsInFlightMax: 4, operations: [takeForm] });
  });

  afterEach(async () => {
    for (const socket of sockets) socket.destroy();
    await gateway.close();
  });

  /** Begins a request whose body never ends. */
  async function begin(method: string, target: string): Promise<Socket> {
    const socket = connect(gateway.port, '127.0.0.1').on('error', () => undefined);
    sockets.push(socket);
    const head = 'host: h\r\ncontent-type: multipart/form-data; boundary=b\r\n';
    socket.write(`${method} ${target} HTTP/1.1\r\n${head}content-length: 200000\r\n\r\n--b\r\n`);
    await once(socket, 'connect');
    return socket;
  }

  it('are free again when a refusal is out, however slowly its body comes', async () => {
    for (let count = 0; count < 12; count += 1) {
      const socket = await begin('PUT', '/bucket/key');
      const [response] = (await once(socket, 'data')) as [Buffer];
      expect(response.toString()).toMatch(/^HTTP\/1.1 403 /);
    }
    expect(gateway.pipeline.requestsInFlight).toBe(0);
    expect((await sendSigned(gateway, 'GET')).status).toBe(404);
  });

  it('of the control plane are not displaced by rejected uploads from the same address', async () => {
    const control = await begin('POST', '/');
    const response = once(control, 'data');
    for (let count = 0; count < 140; count += 1)
      await once(await begin('PUT', '/bucket/k'), 'data');
    control.write(Buffer.alloc(150_000));
    expect(String(await response)).toMatch(/^HTTP.1.1 413 /);
  });

  it('are not taken by forms whose sender nobody knows yet', async () => {
    const first = await begin('POST', '/bucket');
    const ended = once(first, 'data') as Promise<[Buffer]>;
    for (let count = 0; count < 140; count += 1) await begin('POST', '/bucket');
    const headers = { 'content-type': 'multipart/form-data; boundary=b' };
    const form = { method: 'POST', target: '/bucket', headers, body: Buffer.from('--b--\r\n') };
    expect((await send(gateway, form)).status).toBe(204);
    expect((await sendSigned(gateway, 'GET')).status).toBe(404);
    // The request that had waited longest lost its ticket.
    const [response] = await ended;
    expect(codeOf(response.toString())).toBe('RequestTimeout');
  });
});

it.each([
  ['an idle', 'GetObject', 8],
  ['an idle', 'ListObjectsV2', 4],
  ['a congested', 'GetObject', 4],
  ['a congested', 'ListParts', 1],
])('%s gateway works on %s of one sender %d at a time', async (state, operation, expected) => {
  const clock = new ManualClock();
  const admission = new AdmissionControl({
    requestsInFlightMax: 100,
    downloadsMax: 100,
    rateLimits: {} as never,
    congestion: { meets: () => state === 'a congested' } as never,
    clock,
  });
  let working = 0;
  for (let count = 0; count < 8; count += 1) {
    const ticket = new AdmissionTicket(admission, new AbortController().signal);
    void Promise.resolve(ticket.acquireCpu(operation)).then(() => (working += 1));
  }
  await new Promise(setImmediate);
  expect(working).toBe(expected);
});

it.each([
  ['a contended', 8],
  ['an idle', 20],
])('%s gateway begins %d metadata calls of one sender in a round', async (state, expected) => {
  const admission = new AdmissionControl({
    requestsInFlightMax: 100,
    downloadsMax: 100,
    rateLimits: {} as never,
    congestion: { isContended: () => state === 'a contended' } as never,
    clock: new ManualClock(),
  });
  let calls = 0;
  const index = () => Promise.resolve((calls += 1));
  const ticket = new AdmissionTicket(admission, new AbortController().signal);
  const { metadata } = ticket.meter({ metadata: { index } } as never);
  const firstRound = new Promise((resolve) => setImmediate(() => resolve(calls)));
  const sent = Array.from({ length: 20 }, () => metadata.index('g', 'DeleteVersion', {} as never));
  expect(await firstRound).toBe(expected);
  await Promise.all(sent);
  expect(calls).toBe(20);
});

it('admits a download once for all its parts, and lets the next one wait for its end', async () => {
  const clock = new ManualClock();
  const admission = new AdmissionControl({
    requestsInFlightMax: 100,
    downloadsMax: 1,
    rateLimits: {} as never,
    congestion: {} as never,
    clock,
  });
  const begin = () => new AdmissionTicket(admission, new AbortController().signal);
  const read = (ticket: AdmissionTicket, to = 1_000_000) =>
    ticket
      .meter({ metadata: {}, dataPath: { read: () => Promise.resolve() } } as never)
      .dataPath.read({} as never, { from: 0, to }, () => undefined);
  const first = begin();
  await read(first);
  expect(first.isBlockingOthers).toBe(false);
  const [second, third] = [read(begin()), read(begin())];
  await read(first);
  await read(begin(), 1_000);
  expect(first.isBlockingOthers).toBe(true);
  clock.advance(49_000);
  first.release();
  await second;
  clock.advance(50_000);
  await expect(third).rejects.toMatchObject({ code: 'OVERLOADED' });
});

it.each([
  [40, 'others wait for its admission', true],
  [600, 'nobody waits', false],
])('disconnects a stalled download after %i s while %s', (seconds, _when, isBlockingOthers) => {
  const [clock, disconnect] = [new ManualClock(), jest.fn()];
  watchWrite({ clock, ticket: { isBlockingOthers } }, disconnect);
  for (let second = 1; second < seconds; second += 1) clock.advance(1_000);
  expect(disconnect).not.toHaveBeenCalled();
  clock.advance(1_000);
  expect(disconnect).toHaveBeenCalledTimes(1);
});
