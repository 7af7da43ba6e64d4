/** The rules of "Listeners" in docs/operations/bucket-events.md. */
import { createInterface } from 'node:readline';

import { ANONYMOUS, Authenticator, singleCredentialStore } from '@azimuth/iam';
import type { Principal } from '@azimuth/iam';
import { parseRequestHead } from '@azimuth/s3-protocol';
import type { S3Error } from '@azimuth/s3-protocol';

import { policyText } from '../../iam/test/access/policy/policy-fixture';
import { AccountGateway, BOB_ARN, OWNER } from '../../iam/test/api/access/account-gateway';
import type { Caller } from '../../iam/test/api/access/account-gateway';
import { Listeners } from '../src/http/limits/listeners';
import { requireSameAccess } from '../src/http/request-access';
import type { OperationContext } from '../src/s3/operation';
import { presign, sha256, signHeaders } from './support/sigv4-signer';

const LISTEN = '/photos?events=s3:ObjectCreated:*&events=s3:ObjectAccessed:*';
const ACTION = { Action: 's3:ListenBucketNotification', Resource: 'arn:aws:s3:::photos' };
const MAY_LISTEN = { Effect: 'Allow', ...ACTION };

let gateway: AccountGateway;

beforeEach(async () => {
  gateway = await AccountGateway.start({ drainMs: 600_000 });
  await gateway.arrange('PUT', '/photos');
  await gateway.allow('alice', policyText(MAY_LISTEN));
});
afterEach(() => gateway.close());

/** Returns the function that reads the next line; null at the regular end of the response. */
async function listen(caller: Caller, target = LISTEN): Promise<() => Promise<unknown>> {
  const lines = createInterface(await gateway.open(caller, target))[Symbol.asyncIterator]();
  const next = async (): Promise<unknown> =>
    JSON.parse(((await lines.next()).value as string | undefined) ?? 'null');
  expect(await next()).toEqual({ Records: null });
  return next;
}

const record = (name: string, key: string) => ({
  Records: [
    { eventName: `s3:${name}`, userIdentity: { principalId: '' }, s3: { object: { key } } },
  ],
});
const codeOf = async (caller: Caller, target: string) =>
  (await gateway.call(caller, { method: 'GET', target })).code;

it('sends the events that pass its filter, with their names and plain keys', async () => {
  const next = await listen('alice', `${LISTEN}&prefix=a%2B&suffix=.jpg`);
  for (const key of ['b.jpg', 'a%2B.png', 'a%2B%20%C3%BC.jpg'])
    await gateway.arrange('PUT', `/photos/${key}`, 'x');
  await gateway.arrange('DELETE', '/photos/a%2B%20%C3%BC.jpg');
  await gateway.arrange('PUT', '/photos/a%2B.jpg', '', { 'x-amz-copy-source': '/photos/b.jpg' });
  expect([await next(), await next()]).toMatchObject([
    record('ObjectCreated:Put', 'a+ ü.jpg'),
    record('ObjectCreated:Copy', 'a+.jpg'),
  ]);
});

it.each([
  ['/photos?events=s3:ObjectAccessed:*', 'InvalidArgument'],
  [`${LISTEN}&events=s3:Future:*`, 'InvalidArgument'],
  [`${LISTEN}&ping=0`, 'InvalidArgument'],
  [`${LISTEN}&acl`, 'InvalidArgument'],
  ['/missing?events=s3:ObjectCreated:*', 'NoSuchBucket'],
  ['/?events=s3:ObjectCreated:*', 'NotImplemented'],
])('%s is refused with %s', async (target, code) => {
  expect(await codeOf('owner', target)).toBe(code);
});

it('a bucket policy can grant it, for one prefix', async () => {
  const Condition = { StringLike: { 's3:prefix': 'bob/*' } };
  const policy = policyText({ ...MAY_LISTEN, Principal: { AWS: BOB_ARN }, Condition });
  await gateway.arrange('PUT', '/photos?policy', policy);
  await gateway.allow('bob', policyText(MAY_LISTEN));
  expect(await codeOf('bob', LISTEN)).toBe('AccessDenied');
  await listen('bob', `${LISTEN}&prefix=bob/`);
});

it.each([
  ['its right', () => gateway.allow('alice', policyText({ Effect: 'Deny', ...ACTION }))],
  [
    'its key',
    () => gateway.commit([{ kind: 'access-key', name: 'ALICEKEY00000001', record: null }]),
  ],
])('a listener that loses %s gets no further event', async (_what, withdraw) => {
  const next = await listen('alice');
  await withdraw();
  await gateway.arrange('PUT', '/photos/secret', 'x');
  expect(await next()).toBeNull();
});

it('a listener does not go on in a new bucket with the same name', async () => {
  const next = await listen('owner', `${LISTEN}&ping=1`);
  await gateway.arrange('DELETE', '/photos');
  await gateway.arrange('PUT', '/photos');
  expect(await next()).toBeNull();
});

it('an account gets a quarter of the permits, and a stop waits for none', async () => {
  await gateway.call('other', { method: 'PUT', target: '/others' });
  const listeners = await Promise.all(Array.from({ length: 64 }, () => listen('alice')));
  expect(await codeOf('owner', LISTEN)).toBe('SlowDown');
  await listen('other', LISTEN.replace('photos', 'others'));
  await gateway.close();
  for (const next of listeners) expect(await next()).toBeNull();
});

it('a stop breaks the connection of a client that does not read', async () => {
  const listeners = new Listeners();
  const { body } = listeners.guard(
    { status: 200, body: { kind: 'stream', write: async (sink) => sink(Buffer.from('x')) } },
    { sender: 'alice', abort: new AbortController(), requireAccess: () => Promise.resolve() },
  );
  const stopAndHang = () => new Promise<void>(() => listeners.close());
  await expect(body?.kind === 'stream' && body.write(stopAndHang)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
  });
});

describe('the signature of a listener', () => {
  const NOW_MS = Date.parse('2026-01-02T03:04:05Z');
  const KEY = { accessKeyId: 'KEY', secretKey: 'secret' };
  const SIGNER = { ...KEY, region: 'here', timestamp: '20260102T030405Z' };
  const authenticatorOf = (principal: Principal) =>
    new Authenticator(singleCredentialStore({ ...KEY, principal }), 'here');
  const outcomeOf = (call: Promise<unknown>) =>
    call.then(
      () => 'accepted',
      (error: unknown) => (error as S3Error).code,
    );

  function signedHead(request: string, sent = (url: string) => url) {
    const [method = '', target = ''] = request.split(' ');
    const unsigned = { method, target, headers: { host: 'h' }, payloadHash: sha256('') };
    const headers = signHeaders(unsigned, { ...SIGNER, isUnsorted: true });
    const rawHeaders = Object.entries(headers).flat();
    return parseRequestHead({ method, url: sent(target), rawHeaders }, []);
  }

  it.each([
    ['GET /photos?events=b&events=a&prefix=', 'accepted'],
    ['GET /photos?prefix=&events=b&events=a', 'SignatureDoesNotMatch'],
    ['GET /photos?events=a&prefix=b&prefix=a', 'SignatureDoesNotMatch'],
    ['GET /photos/key?events=b&events=a', 'SignatureDoesNotMatch'],
    ['PUT /photos?events=b&events=a', 'SignatureDoesNotMatch'],
  ])('G-19: %s, signed in that order: %s', async (request, outcome) => {
    const call = authenticatorOf(OWNER).authenticate(signedHead(request), NOW_MS);
    expect(await outcomeOf(call)).toBe(outcome);
  });

  it('G-19: covers each event', async () => {
    const head = signedHead('GET /photos?events=b&events=a', (url) => `${url}&events=c`);
    const call = authenticatorOf(OWNER).authenticate(head, NOW_MS);
    expect(await outcomeOf(call)).toBe('SignatureDoesNotMatch');
  });

  const url = presign({ method: 'GET', target: LISTEN, headers: { host: 'h' } }, 60, SIGNER);
  const presigned = parseRequestHead({ method: 'GET', url, rawHeaders: ['host', 'h'] }, []);
  const inHeader = signedHead('GET /photos?events=a');
  const ofSession = { ...OWNER, session: { expiresMs: NOW_MS + 60_000 } } as Principal;

  it.each([
    ['a header', inHeader, OWNER, 'accepted'],
    ['a presigned URL', presigned, OWNER, 'AccessDenied'],
    ['a session', inHeader, ofSession, 'ExpiredToken'],
  ])('in %s, an hour later', async (_where, head, principal, outcome) => {
    const authenticator = authenticatorOf(principal);
    const { signature } = await authenticator.authenticate(head, NOW_MS);
    const { view } = gateway.metadata;
    const facts = { ...head, nowMs: NOW_MS, signature, sourceIp: '', isSecure: false } as never;
    const { signal } = new AbortController();
    const operation = 'ListenBucketNotification';
    const attempt = { operation, head, principal: ANONYMOUS, facts, signal };
    const context = { view, clock: { wallMs: () => NOW_MS + 3_600_000 } } as OperationContext;
    const parts = { authenticator, authorizer: { isAllowed: () => true }, context };
    const call = requireSameAccess(attempt, view.knownBucket('photos'), parts);
    expect(await outcomeOf(call)).toBe(outcome);
  });
});
