import { seededRandom, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import { decodeRecord, encodeRecord } from '@azimuth/records';
import type { SessionRequest, SessionResponse } from '@azimuth/records';

import { SessionMetadataClient } from '../src/metadata/session-metadata-client';
import type { MetadataSession } from '../src/metadata/session-table';

type Outcome = SessionResponse | StoreError | 'silence';
type Propose = Extract<SessionRequest, { kind: 'propose' }>;

/** A clock that advances only in sleeps and timeouts. */
class StepClock implements Clock {
  readonly defer: Clock['defer'] = (callback) => void setImmediate(callback);
  readonly idleMs = (): number => this.monotonicMs();
  nowMs = 1_800_000_000_000;
  wallMs = () => this.nowMs;
  monotonicMs = () => this.nowMs;
  schedule = () => () => undefined;
  sleep = (delayMs: number): Promise<void> => {
    this.nowMs += Math.max(1, delayMs);
    return Promise.resolve();
  };
}

/** A metadata node that responds through a function, and records its requests. */
class FakeNode implements MetadataSession {
  readonly requests: SessionRequest[] = [];
  readonly #response: (request: SessionRequest) => Outcome;

  constructor(response: (request: SessionRequest) => Outcome) {
    this.#response = response;
  }

  call(body: Buffer): Promise<Buffer> {
    const request = decodeRecord(body) as SessionRequest;
    this.requests.push(request);
    const response = this.#response(request);
    if (response === 'silence') return new Promise(() => undefined);
    if (response instanceof StoreError) return Promise.reject(response);
    return Promise.resolve(encodeRecord(response));
  }

  close(): void {
    // A fake node has nothing to close.
  }
}

const OK: Outcome = { ok: true, result: null };
const failure = (code: string, detail = {}): Outcome => ({ ok: false, code, detail });
const gone = (sent: boolean): Outcome => new StoreError('UNAVAILABLE', { sent });
const notLeader = (leader: string): Outcome => failure('NOT_LEADER', { leader });

function connect(responses: Readonly<Record<string, (request: SessionRequest) => Outcome>>) {
  const clock = new StepClock();
  const nodes = new Map(
    Object.entries(responses).map(([id, response]) => [id, new FakeNode(response)]),
  );
  const client = new SessionMetadataClient(nodes, { clock, random: seededRandom(7) });
  const proposed = (): Propose[] =>
    [...nodes.values()]
      .flatMap(({ requests }) => requests)
      .filter(({ kind }) => kind === 'propose') as Propose[];
  return { clock, client, nodes, proposed };
}

const fence = (client: SessionMetadataClient) =>
  client.index(
    'index-0',
    'FenceBucket',
    { bucketId: 'b', isFenced: true, mark: 1 },
    { timeoutMs: 10_000 },
  );

describe('SessionMetadataClient', () => {
  it('follows the hint of NOT_LEADER and remembers the leader', async () => {
    const { client, nodes } = connect({ a: () => notLeader('c'), b: () => OK, c: () => OK });
    await fence(client);
    await fence(client);
    expect(nodes.get('a')?.requests).toHaveLength(1);
    expect(nodes.get('b')?.requests).toHaveLength(0);
    expect(nodes.get('c')?.requests).toHaveLength(2);
  });

  it('gets the response of an overloaded leader that needs 4 s for each attempt', async () => {
    const clock = new StepClock();
    const call = async (_body: Buffer, timeoutMs: number): Promise<Buffer> => {
      await clock.sleep(Math.min(timeoutMs, 4_000));
      if (timeoutMs < 4_000) throw new StoreError('TIMEOUT');
      return encodeRecord(OK);
    };
    const sessions = new Map([['a', { call, close: () => undefined }]]);
    const client = new SessionMetadataClient(sessions, { clock, random: seededRandom(7) });
    await expect(fence(client)).resolves.toBeNull();
  });

  it.each([
    ['responds to others', true, 40_000],
    ['is silent', false, 10_000],
  ])('bounds the wait for a group that %s', async (_state, isResponding, waitMs) => {
    const clock = new StepClock();
    const startMs = clock.nowMs;
    const call = async (body: Buffer, timeoutMs: number): Promise<Buffer> => {
      if ((decodeRecord(body) as SessionRequest).kind === 'query') return encodeRecord(OK);
      await clock.sleep(timeoutMs);
      if (isResponding) await client.queryRoot('GetRepair', {});
      throw new StoreError('TIMEOUT');
    };
    const sessions = new Map([['a', { call, close: () => undefined }]]);
    const client = new SessionMetadataClient(sessions, { clock, random: seededRandom(7) });
    await expect(client.root('AcceptClock', { wallMs: 0 })).rejects.toThrow('OUTCOME_UNKNOWN');
    expect(clock.nowMs - startMs).toBeCloseTo(waitMs, -2);
  });

  it('asks the recorded hosts of a group first, and in the end the others', async () => {
    const { client, nodes } = connect({ a: () => OK, b: () => failure('NOT_LEADER') });
    const node = {
      zone: 'z',
      host: 'h',
      port: 1,
      incarnation: 'i',
      state: 'host',
      mayLead: true,
    } as const;
    client.follow([
      { ...node, nodeId: 'a', groups: [] },
      { ...node, nodeId: 'b', groups: ['index-0'] },
    ]);
    await fence(client);
    expect(nodes.get('b')?.requests.length).toBeGreaterThan(10);
    expect(nodes.get('a')?.requests).toHaveLength(1);
  });

  it('lets no request wait for an index group that has just proved to have no leader', async () => {
    let response: Outcome = failure('NOT_LEADER');
    const { client, clock, proposed } = connect({ a: () => gone(false), b: () => response });
    const waitedMs = async (): Promise<number> => {
      const startMs = clock.nowMs;
      await expect(fence(client)).rejects.toMatchObject({ code: 'UNAVAILABLE' });
      return Math.round(clock.nowMs - startMs);
    };
    expect(await waitedMs()).toBeGreaterThan(9_000);
    const asked = proposed().length;
    expect([await waitedMs(), proposed().length - asked]).toEqual([0, 2]);
    // Once a leader returns or the outage record expires, requests wait out elections again.
    response = OK;
    await fence(client);
    response = failure('NOT_LEADER');
    expect(await waitedMs()).toBeGreaterThan(9_000);
    clock.nowMs += 60_000;
    expect(await waitedMs()).toBeGreaterThan(9_000);
  });

  it('F1: keeps the command id over a lost leader and an election (pitfall 26)', async () => {
    let attempts = 0;
    const { client, proposed } = connect({
      a: () => gone(true),
      b: () => ((attempts += 1) > 3 ? OK : notLeader('a')),
      c: () => notLeader('a'),
    });
    await fence(client);
    expect(proposed().length).toBeGreaterThan(4);
    expect(new Set(proposed().map(({ command }) => command.commandId)).size).toBe(1);
  });

  it('F2: a command that may have been applied ends as OUTCOME_UNKNOWN at the deadline', async () => {
    const { client, clock } = connect({ a: () => gone(true), b: () => gone(false) });
    const startedMs = clock.nowMs;
    await expect(fence(client)).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    expect(clock.nowMs - startedMs).toBeGreaterThanOrEqual(10_000);
  });

  it('F2: giving up a command that may be applied is OUTCOME_UNKNOWN, all else CANCELLED', async () => {
    const args = { bucketId: 'b', isFenced: true, mark: 1 };
    const giveUp = new AbortController();
    const options = { signal: giveUp.signal };
    const { client } = connect({ a: () => 'silence' });
    const command = client.index('index-0', 'FenceBucket', args, options);
    const query = client.queryRoot('GetBucket', { name: 'x' }, options);
    const beforeAny = connect({ a: () => notLeader('b'), b: () => notLeader('a') });
    beforeAny.clock.sleep = () => new Promise(() => undefined);
    const refused = beforeAny.client.index('index-0', 'FenceBucket', args, options);
    const outcomes = Promise.allSettled([command, query, refused]);
    await new Promise((resolve) => setImmediate(resolve));
    giveUp.abort();
    expect(await outcomes).toMatchObject([
      { reason: { code: 'OUTCOME_UNKNOWN' } },
      { reason: { code: 'CANCELLED' } },
      { reason: { code: 'CANCELLED' } },
    ]);
  });

  it('a command that never left, and any query, end as UNAVAILABLE', async () => {
    const { client } = connect({ a: () => gone(false), b: () => notLeader('a') });
    await expect(fence(client)).rejects.toMatchObject({ code: 'UNAVAILABLE' });
    const other = connect({ a: () => gone(true) });
    await expect(other.client.queryRoot('GetBucket', { name: 'x' })).rejects.toMatchObject({
      code: 'UNAVAILABLE',
    });
  });

  it.each([
    ['as long as the node gives it', Infinity, 'the metadata is stale'],
    ['until that node is gone too', 1, 'no quorum of the metadata nodes answers'],
  ])('names the reason of a node that does not serve, %s', async (_, count, reason) => {
    let asked = 0;
    const stale = failure('UNAVAILABLE', { reason: 'the metadata is stale' });
    const { client } = connect({
      a: () => ((asked += 1) <= count ? stale : gone(false)),
      b: () => gone(false),
    });
    await expect(fence(client)).rejects.toMatchObject({ detail: { reason } });
  });

  it('reports refusals at once', async () => {
    const { client, proposed } = connect({ a: () => failure('BUCKET_FENCED') });
    await expect(fence(client)).rejects.toMatchObject({ code: 'BUCKET_FENCED' });
    expect(proposed()).toHaveLength(1);
  });

  it('tells at which index a result holds, but not after an attempt that may have been applied', async () => {
    const told: (number | null)[] = [];
    const options = { timeoutMs: 10_000, onLogIndex: (index: number | null) => told.push(index) };
    const args = { bucketId: 'b', isFenced: true, mark: 1 };
    const response: Outcome = { ok: true, result: null, logIndex: 12 };
    const refusal: Outcome = { ok: false, code: 'BUCKET_FENCED', detail: {}, logIndex: 13 };
    const { client, proposed } = connect({ a: () => response });
    await client.index('index-0', 'FenceBucket', args, options);
    expect(proposed()[0]?.wantsIndex).toBe(true);
    const refused = connect({ a: () => refusal }).client;
    await expect(refused.index('index-0', 'FenceBucket', args, options)).rejects.toThrow();
    // A retried command may return its deduplicated result, which belongs to another log index.
    const retried = connect({ a: () => gone(true), b: () => response }).client;
    await retried.index('index-0', 'FenceBucket', args, options);
    await fence(client);
    expect(told).toEqual([12, 13, null]);
  });

  it('F3: issues a refused command again in the time of the cluster, under another id', async () => {
    const nowMs = 1_900_000_000_000;
    const { client, proposed } = connect({
      a: (request) =>
        (request as Propose).command.issuedMs < nowMs ? failure('COMMAND_EXPIRED', { nowMs }) : OK,
    });
    await fence(client);
    await fence(client);
    const [first, second, third] = proposed().map(({ command }) => command);
    expect(first!.commandId).not.toBe(second!.commandId);
    expect(second!.issuedMs).toBe(nowMs);
    expect(third!.issuedMs).toBeGreaterThanOrEqual(nowMs);
  });

  it('F3: follows a time of the cluster that steps between two attempts', async () => {
    const refusals = [1, 2].map((nowMs) => failure('COMMAND_EXPIRED', { nowMs }));
    const { client, proposed } = connect({ a: () => refusals.shift() ?? OK });
    await fence(client);
    expect(proposed()).toHaveLength(3);
  });

  it('F3: never issues again what may have been applied', async () => {
    let attempts = 0;
    const { client, proposed } = connect({
      a: () => ((attempts += 1) === 1 ? gone(true) : failure('COMMAND_EXPIRED', { nowMs: 1 })),
    });
    await expect(fence(client)).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    expect(new Set(proposed().map(({ command }) => command.commandId)).size).toBe(1);
  });

  it('witnesses: every node is asked for itself, and an unresponsive one does not count', async () => {
    const witness = (nodeId: string) => ({ nodeId, appliedMs: 1, isReferenced: [true] });
    const { client, nodes } = connect({
      m1: () => ({ ok: true, result: witness('m1') }),
      m2: () => failure('UNAVAILABLE'),
      m3: () => gone(true),
    });
    expect(await client.witnessBlobs('index-0', ['b'])).toEqual({
      nodeCount: 3,
      witnesses: [witness('m1')],
    });
    const asked = [...nodes.values()].map(({ requests }) => requests);
    const request = { kind: 'witness', group: 'index-0', blobIds: ['b'] };
    expect(asked).toEqual([[request], [request], [request]]);
  });
});

describe('a watch', () => {
  it('waits only in its first attempt, so that a failover does not make the view older', async () => {
    const unchanged: Outcome = { ok: true, result: { kind: 'unchanged', version: 1 } };
    const { client, nodes } = connect({ a: () => gone(true), b: () => unchanged });
    await client.watch({ since: 1, waitMs: 2_000, withIdentities: false });
    const requests = [...nodes.values()].flatMap((node) => node.requests);
    expect(requests).toMatchObject([{ waitMs: 2_000 }, { waitMs: 0 }]);
  });
});

describe('asking who leads', () => {
  it('reports each response separately, and of a refusal that the node is there', async () => {
    const groups = [{ group: 'root', term: 3, leader: 'a', wallMs: 0 }];
    const { client, nodes } = connect({
      a: () => ({ ok: true, result: groups }),
      b: () => failure('OVERLOADED'),
      c: () => gone(false),
      d: () => 'silence',
    });
    const told: [string, unknown][] = [];
    const asked = client.queryLeaders((nodeId, said) => told.push([nodeId, said]));
    expect(asked).toEqual(['a', 'b', 'c', 'd']);
    for (let turn = 0; turn < 10; turn += 1) await Promise.resolve();
    expect(told).toEqual([
      ['a', groups],
      ['b', null],
    ]);
    expect(nodes.get('d')?.requests).toEqual([{ kind: 'leaders', isBusy: false }]);
  });
});
