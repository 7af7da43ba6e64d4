import { setImmediate } from 'node:timers/promises';

import {
  CopyObjectCommand,
  CreateBucketCommand,
  GetObjectCommand,
  PutObjectCommand,
} from '@aws-sdk/client-s3';
import { GetCallerIdentityCommand } from '@aws-sdk/client-sts';
import { Documents } from '@azimuth/cluster-client';
import type { Siblings } from '@azimuth/common';
import { ANONYMOUS } from '@azimuth/iam';
import type { Principal } from '@azimuth/iam';
import type { BucketRecord } from '@azimuth/records';
import { ACCOUNT_RATE_LIMITS } from '@azimuth/s3-protocol';
import type { RateLimit } from '@azimuth/s3-protocol';
import { makeSiblings } from '@azimuth/testkit';
import { Registry } from 'prom-client';

import { AdmissionControl, AdmissionTicket } from '../../../src/http/limits/admission';
import { Congestion } from '../../../src/http/limits/congestion';
import { RateLimits } from '../../../src/http/limits/rate-limits';
import type { Charges } from '../../../src/http/limits/rate-limits';
import { OWNER, STRANGER } from '../../s3/harness';
import { ClusterGateway, refusalOf, ROOT } from '../../support/cluster-gateway';
import { ManualClock } from '../../support/manual-clock';

const { signal } = new AbortController();

function open(
  scope: 'account' | 'bucket' | 'none',
  limit: RateLimit = {},
  clock = new ManualClock(0),
  siblings?: Siblings,
) {
  const configurations = scope === 'bucket' ? { 'rate-limit': JSON.stringify(limit) } : {};
  const bucket = {
    name: 'b',
    bucketId: 'b',
    owner: OWNER.canonicalId,
    configurations,
  } as BucketRecord;
  const limits = new RateLimits({
    ofAccounts: { all: () => new Map(scope === 'account' ? [[OWNER.canonicalId, limit]] : []) },
    accounts: { byCanonicalId: () => null },
    clock,
    registry: new Registry(),
    siblings,
  });
  const admit = (sender: Principal): Charges | null => {
    const charges: Charges = new Map();
    try {
      limits.admit(sender, null, charges);
      limits.admit(sender, bucket, charges);
      return charges;
    } catch (error) {
      expect(error).toMatchObject({ code: 'OVERLOADED' });
      return null;
    }
  };
  return { clock, bucket, limits, admit };
}

describe.each(['account', 'bucket'] as const)('the rate limit of one %s', (scope) => {
  it.each([
    ['its owner', OWNER],
    ['another account', STRANGER],
    ['anonymous senders', ANONYMOUS],
  ])('L1: holds for %s', (_who, sender) => {
    const { clock, admit } = open(scope, { requestsPerSecond: 20 });
    let admitted = 0;
    for (let tick = 0; tick < 1_000; tick += 1) {
      if (admit(sender)) admitted += 1;
      clock.advance(10);
    }
    expect(admitted).toBeGreaterThanOrEqual(200);
    expect(admitted).toBeLessThanOrEqual(221);
  });

  it.each([
    ['uses one of four workers', [OWNER, null, null, null]],
    ['uses all of them', [OWNER, OWNER, OWNER, OWNER]],
    ['uses one, while others flood the rest', [OWNER, ANONYMOUS, ANONYMOUS, STRANGER]],
  ])('L4: is the same for an owner who %s', (_how, senders) => {
    const clock = new ManualClock(0);
    const workers = makeSiblings(4).map((each) =>
      open(scope, { requestsPerSecond: 20 }, clock, each),
    );
    let admitted = 0;
    for (let tick = 0; tick < 1_000; tick += 1) {
      for (const [at, sender] of senders.entries())
        if (sender && workers[at]!.admit(sender) && sender === OWNER) admitted += 1;
      clock.advance(10);
    }
    expect(admitted).toBeGreaterThanOrEqual(200);
    expect(admitted).toBeLessThanOrEqual(230);
  });

  it('L2, L3: is not used up by the requests and downloads of others', async () => {
    const limit = { requestsPerSecond: 20, bytesPerSecond: 1_000 };
    const { clock, limits, admit } = open(scope, limit);
    for (const sender of [ANONYMOUS, STRANGER]) void limits.transfer(1e9, admit(sender)!, signal);
    for (let tick = 0; tick < 100; tick += 1) {
      for (const sender of [ANONYMOUS, STRANGER]) while (admit(sender));
      await limits.transfer(50, admit(OWNER)!, signal);
      clock.advance(50);
    }
  });

  it('L3: slows a transfer that has begun, and refuses new requests meanwhile', async () => {
    const { clock, limits, admit } = open(scope, { bytesPerSecond: 1_000 });
    const transfer = { isDone: false };
    void limits.transfer(10_000, admit(OWNER)!, signal).then(() => (transfer.isDone = true));
    while (!transfer.isDone) {
      expect(admit(OWNER)).toBeNull();
      clock.advance(250);
      await setImmediate();
    }
    expect(clock.monotonicMs()).toBe(7_750);
    clock.advance(1_250);
    expect(admit(OWNER)).not.toBeNull();
  });
});

describe('a gateway with rate limits', () => {
  it('returns SlowDown to S3, also for the source of a copy, and Throttling to STS', async () => {
    const gateway = await ClusterGateway.start();
    const { metadata } = gateway;
    const s3 = gateway.s3();
    try {
      for (const Bucket of ['slow', 'free']) await s3.send(new CreateBucketCommand({ Bucket }));
      await s3.send(new PutObjectCommand({ Bucket: 'slow', Key: 'k', Body: 'x' }));
      const { bucketId, owner } = metadata.view.knownBucket('slow')!;
      // At this rate, one request uses up the tokens for hours.
      const limit = { requestsPerSecond: 1e-4 };
      const setting = { configuration: 'rate-limit', document: JSON.stringify(limit) };
      await metadata.root('SetBucketConfiguration', { name: 'slow', bucketId, ...setting });
      const get = (Bucket: string) =>
        refusalOf(s3.send(new GetObjectCommand({ Bucket, Key: 'k' })));
      const copy = new CopyObjectCommand({ Bucket: 'free', Key: 'k', CopySource: 'slow/k' });
      expect((await fetch(`${gateway.url}/slow/k`)).status).toBe(403);
      expect([await get('slow'), await get('slow')]).toEqual(['it was allowed', 'SlowDown']);
      expect([await refusalOf(s3.send(copy)), await get('free')]).toEqual([
        'SlowDown',
        'NoSuchKey',
      ]);

      const access = { metadata, view: metadata.view };
      await new Documents(access, ACCOUNT_RATE_LIMITS).update(owner, () => limit);
      const ask = (keys = ROOT) =>
        refusalOf(gateway.sts(keys).send(new GetCallerIdentityCommand()));
      expect(await ask({ ...ROOT, secretAccessKey: 'forged' })).toBe('SignatureDoesNotMatch');
      expect([await ask(), await ask()]).toEqual(['it was allowed', 'Throttling']);
      expect([await get('free'), await get('free')]).toEqual(['NoSuchKey', 'SlowDown']);
    } finally {
      await gateway.close();
    }
  });
});

describe('CPU permits at a gateway', () => {
  it.each([
    ['a busy one with two accounts', true, true, 4],
    ['a busy one with one account', true, false, 100],
    ['one with time to spare', false, true, 100],
  ])(
    '%s lets a greedy account start only what it should',
    async (_what, isBusy, hasOther, count) => {
      const { clock, limits } = open('none');
      const congestion = new Congestion(clock, () => (isBusy ? 0 : clock.monotonicMs()));
      const admission = new AdmissionControl({
        requestsInFlightMax: 1024,
        downloadsMax: 1024,
        rateLimits: limits,
        congestion,
        clock,
      });
      const started: Principal[] = [];
      const begin = async (principal: Principal): Promise<AdmissionTicket> => {
        const ticket = new AdmissionTicket(admission, signal);
        ticket.admit(principal);
        await ticket.acquireCpu();
        started.push(principal);
        return ticket;
      };
      if (hasOther) await begin(OWNER);
      clock.advance(1_000);
      for (let sent = 0; sent < 100; sent += 1) void begin(STRANGER);
      await setImmediate();
      expect(started.filter((each) => each === STRANGER)).toHaveLength(count);
      (await begin(OWNER)).release();
    },
  );
});

it('L5: a user that exhausts the rate limit cannot keep the root from the control plane', () => {
  const { limits, admit } = open('account', { requestsPerSecond: 5 });
  const user: Principal = { ...OWNER, kind: 'user', userId: 'AIDATHIEF' };
  while (admit(user) !== null);
  expect(() => {
    for (let count = 0; count < 10; count += 1) limits.admitControl(user);
  }).toThrow('OVERLOADED');
  expect(() => limits.admitControl(OWNER)).not.toThrow();
});

it('L5: nor can it starve another user of its account there', () => {
  const { limits, clock } = open('account', { requestsPerSecond: 20 });
  const call = (userId: string) => limits.admitControl({ ...OWNER, kind: 'user', userId });
  for (let step = 1; step <= 100; step += 1) {
    expect(() => {
      for (let count = 0; count < 99; count += 1) call('AIDATHIEF');
    }).toThrow('OVERLOADED');
    if (step % 10 === 0) call('AIDAOPERATOR');
    clock.advance(25);
  }
});
