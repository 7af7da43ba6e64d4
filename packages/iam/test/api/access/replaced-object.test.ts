import { createHash } from 'node:crypto';

import type { CallOptions } from '@azimuth/cluster-client';
import type { IndexQueries, IndexQueryName } from '@azimuth/records';

import { send } from '../../../../gateway/test/support/test-gateway';
import type { TestResponse } from '../../../../gateway/test/support/test-gateway';
import { OTHER_ACCOUNT, OWNER } from './account-gateway';
import type { Call, Caller } from './account-gateway';
import { BUCKET, GuardedBucket } from './guarded-bucket';

/**
 * The owner of an object replaces it while the gateway serves another caller: after the first
 * lookup of the request, after the second, and so on. Callers must not see or change an object that
 * is closed to them.
 */
const OBJECT = `/${BUCKET}/replaced`;
const FREE = `/${BUCKET}/free`;
const COPIED = { 'x-amz-copy-source': OBJECT };
const SECRET = 'a secret of many bytes';
const SECRET_ETAG = createHash('md5').update(SECRET).digest('hex');
const TAGGING =
  '<Tagging><TagSet><Tag><Key>state</Key><Value>open</Value></Tag></TagSet></Tagging>';
const FORM =
  '--b\r\nContent-Disposition: form-data; name="key"\r\n\r\nreplaced\r\n' +
  '--b\r\nContent-Disposition: form-data; name="file"\r\n\r\nnew\r\n--b--\r\n';

let bucket: GuardedBucket;
let uploadId: string;
let partEtag: string;

beforeAll(async () => {
  bucket = await GuardedBucket.start({ websitePort: 0 });
});

beforeEach(() => bucket.reset());

afterAll(() => bucket.gateway.close());

/** The object as the owner writes it. */
interface State {
  readonly body: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** An object that is closed to others. Its subresource contains `text` until it is changed. */
interface ClosedState extends State {
  readonly subresource: 'tagging' | 'acl';
  readonly text: string;
}

type Row = readonly [name: string, call: () => Call, caller?: Caller | 'visitor'];

const DELETED = '<Delete><Object><Key>replaced</Key></Object></Delete>';
const DELETED_IF = '<Delete><Object><Key>replaced</Key><Size>4</Size></Object></Delete>';

const READS: readonly Row[] = [
  ['GetObject', () => ({ method: 'GET', target: OBJECT })],
  ['GetObject of a version', () => ({ method: 'GET', target: `${OBJECT}?versionId=null` })],
  [
    'GetObject of a range',
    () => ({ method: 'GET', target: OBJECT, headers: { range: 'bytes=1-' } }),
  ],
  ['HeadObject', () => ({ method: 'HEAD', target: OBJECT })],
  ['HeadObject of a part', () => ({ method: 'HEAD', target: `${OBJECT}?partNumber=1` })],
  ['GetObjectAcl', () => ({ method: 'GET', target: `${OBJECT}?acl` })],
  ['CopyObject', () => ({ method: 'PUT', target: FREE, headers: COPIED })],
  [
    'UploadPartCopy',
    () => ({ method: 'PUT', target: `${FREE}?partNumber=1&uploadId=${uploadId}`, headers: COPIED }),
  ],
];

const TAGGED: readonly Row[] = [
  ...READS,
  [
    'GetObjectAttributes',
    () => ({
      method: 'GET',
      target: `${OBJECT}?attributes`,
      headers: { 'x-amz-object-attributes': 'ETag,ObjectSize' },
    }),
  ],
  ['GetObjectTagging', () => ({ method: 'GET', target: `${OBJECT}?tagging` })],
  ['a page of a website', () => ({ method: 'GET', target: OBJECT }), 'visitor'],
  ['PutObject', () => ({ method: 'PUT', target: OBJECT, body: 'new' })],
  [
    'PutObject with a condition',
    () => ({ method: 'PUT', target: OBJECT, body: 'new', headers: { 'if-match': '*' } }),
  ],
  [
    'CopyObject onto it',
    () => ({ method: 'PUT', target: OBJECT, headers: { 'x-amz-copy-source': `/${BUCKET}/key` } }),
  ],
  [
    'PostObject',
    () => ({
      method: 'POST',
      target: `/${BUCKET}`,
      body: FORM,
      headers: { 'content-type': 'multipart/form-data; boundary=b' },
    }),
    'nobody',
  ],
  ['PutObjectTagging', () => ({ method: 'PUT', target: `${OBJECT}?tagging`, body: TAGGING })],
  ['DeleteObjectTagging', () => ({ method: 'DELETE', target: `${OBJECT}?tagging` })],
  ['DeleteObject', () => ({ method: 'DELETE', target: OBJECT })],
  ['DeleteObject of a version', () => ({ method: 'DELETE', target: `${OBJECT}?versionId=null` })],
  ['DeleteObjects', () => ({ method: 'POST', target: `/${BUCKET}?delete`, body: DELETED })],
  [
    'DeleteObjects with a condition',
    () => ({ method: 'POST', target: `/${BUCKET}?delete`, body: DELETED_IF }),
  ],
];

const COMPLETION: Row = [
  'CompleteMultipartUpload',
  () => ({
    method: 'POST',
    target: `${OBJECT}?uploadId=${uploadId}`,
    body:
      `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${partEtag}</ETag></Part>` +
      '</CompleteMultipartUpload>',
  }),
];

const GRANTED: readonly Row[] = [
  ...READS,
  [
    'PutObjectAcl',
    () => ({ method: 'PUT', target: `${OBJECT}?acl`, headers: { 'x-amz-acl': 'private' } }),
  ],
];

/** Writes the object in the given state, and begins an upload for the key `uploadAt`. */
async function arrange({ body, headers }: State, uploadAt: string): Promise<void> {
  const { gateway } = bucket;
  await gateway.arrange('PUT', OBJECT, body, headers);
  const created = await gateway.arrange('POST', `${uploadAt}?uploads`);
  uploadId = /<UploadId>([^<]+)/.exec(created.body.toString())![1]!;
  const target = `${uploadAt}?partNumber=1&uploadId=${uploadId}`;
  partEtag = (await gateway.arrange('PUT', target, 'part')).headers.etag!;
}

/** Runs a request. The owner replaces the object directly after the request's n-th lookup of it. */
async function callWhile(
  run: () => Promise<TestResponse>,
  lookUps: number,
  replace: () => Promise<unknown>,
): Promise<{ readonly response: TestResponse; readonly isReplaced: boolean }> {
  const { metadata } = bucket.gateway;
  const queryIndex = metadata.queryIndex.bind(metadata);
  let left = lookUps;
  metadata.queryIndex = async <Name extends IndexQueryName>(
    group: string,
    name: Name,
    args: IndexQueries[Name]['args'],
    options?: CallOptions,
  ) => {
    const found = await queryIndex(group, name, args, options);
    if (name !== 'GetVersion' || !('key' in args) || args.key !== 'replaced') return found;
    left -= 1;
    if (left === 0) await replace();
    return found;
  };
  try {
    return { response: await run(), isReplaced: left <= 0 };
  } finally {
    metadata.queryIndex = queryIndex;
  }
}

function request([, call, caller = 'alice']: Row): Promise<TestResponse> {
  if (caller !== 'visitor') return bucket.gateway.call(caller, call());
  const port = bucket.gateway.websitePort;
  const { method, target } = call();
  return send({ port }, { method, target, headers: { host: `127.0.0.1:${port}` } });
}

/** True when the request fully succeeded. DeleteObjects reports errors in its body. */
function isServed({ status, body }: TestResponse): boolean {
  return status < 300 && !body.toString().includes('<Error>');
}

/** @returns the number of lookups that the request makes when nobody replaces the object. */
async function serveWhileClosing(row: Row, open: State, closed: ClosedState): Promise<number> {
  const { gateway } = bucket;
  const uploadAt = row[0] === COMPLETION[0] ? OBJECT : FREE;
  const [, , caller = 'alice'] = row;
  const reader = caller === 'visitor' ? 'nobody' : caller;
  for (let lookUps = 1; ; lookUps += 1) {
    await arrange(open, uploadAt);
    await gateway.arrange('PUT', FREE, 'free');
    const close = (): Promise<unknown> =>
      gateway.arrange('PUT', OBJECT, closed.body, closed.headers);
    const { response, isReplaced } = await callWhile(() => request(row), lookUps, close);
    if (!isReplaced) {
      expect([row[0], response.status, isServed(response)]).toEqual([
        row[0],
        response.status,
        true,
      ]);
      return lookUps - 1;
    }
    const shown = `${JSON.stringify(response.headers)} ${response.body.toString()}`;
    for (const secret of [SECRET, SECRET_ETAG, closed.text]) expect(shown).not.toContain(secret);
    expect((await gateway.arrange('GET', OBJECT)).body.toString()).toBe(SECRET);
    const kept = await gateway.arrange('GET', `${OBJECT}?${closed.subresource}`);
    expect(kept.body.toString()).toContain(closed.text);
    const copied = await gateway.call(reader, { method: 'GET', target: FREE });
    expect(copied.body.toString()).not.toBe(SECRET);
  }
}

function named(rows: readonly Row[]): readonly { readonly name: string; readonly row: Row }[] {
  return rows.map((row) => ({ name: row[0], row }));
}

/** Everybody may use the object while its tag says `open`, and everything else at any time. */
async function guardByTag(): Promise<void> {
  const anybody = { Effect: 'Allow', Principal: '*', Action: 's3:*' };
  const arn = `arn:aws:s3:::${BUCKET}`;
  const isOpen = { StringEquals: { 's3:ExistingObjectTag/state': 'open' } };
  await bucket.setPolicy(
    { ...anybody, Resource: `${arn}/replaced`, Condition: isOpen },
    { ...anybody, Resource: [arn, `${arn}/free`, `${arn}/key`] },
  );
  const pages = { redirectAll: null, indexSuffix: 'index.html', errorKey: null, routingRules: [] };
  await bucket.gateway.configure(BUCKET, 'website', pages);
}

describe('P-13: an object that is replaced while somebody is let in', () => {
  const open: State = { body: 'open', headers: { 'x-amz-tagging': 'state=open' } };

  it.each(named([...TAGGED, COMPLETION]))('is hidden from $name by its tags', async ({ row }) => {
    await guardByTag();
    const headers = { 'x-amz-meta-note': SECRET, 'x-amz-tagging': 'state=closed' };
    const closed = { body: SECRET, headers, subresource: 'tagging', text: 'closed' } as const;
    expect(await serveWhileClosing(row, open, closed)).toBeGreaterThan(0);
  });

  it.each(named(GRANTED))('is hidden from $name by its ACL', async ({ row: [name, call] }) => {
    await bucket.gateway.configure(BUCKET, 'ownership', 'ObjectWriter');
    const free = { Effect: 'Allow', Action: 's3:*', Resource: `arn:aws:s3:::${BUCKET}/free` };
    await bucket.setPolicy({ ...free, Principal: { AWS: OTHER_ACCOUNT.accountId } });
    const granted = { 'x-amz-grant-full-control': `id=${OTHER_ACCOUNT.canonicalId}` };
    const headers = { 'x-amz-meta-note': SECRET, 'x-amz-grant-read': `id=${OWNER.canonicalId}` };
    const text = '<Permission>READ<';
    const closed = { body: SECRET, headers, subresource: 'acl', text } as const;
    const row: Row = [name, call, 'other'];
    const lookUps = await serveWhileClosing(row, { body: 'open', headers: granted }, closed);
    expect(lookUps).toBeGreaterThan(0);
  });

  it.each(named([...TAGGED, COMPLETION]))('is served by $name if open too', async ({ row }) => {
    await guardByTag();
    await arrange(open, row[0] === COMPLETION[0] ? OBJECT : FREE);
    const headers = { 'x-amz-tagging': 'state=open&colour=red' };
    const replace = (): Promise<unknown> => bucket.gateway.arrange('PUT', OBJECT, 'open', headers);
    const { response, isReplaced } = await callWhile(() => request(row), 1, replace);
    expect([isReplaced, isServed(response)]).toEqual([true, true]);
  });
});
