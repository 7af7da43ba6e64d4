import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';

import { listEventConsumers } from '@azimuth/cluster-client';
import { encryptText, silentLogger, throwUncaught } from '@azimuth/common';
import { Dispatcher, Notifier, targetPurpose } from '@azimuth/jobs';
import type { TargetRecord } from '@azimuth/jobs';
import { TEST_ROOT_KEY } from '@azimuth/testkit';

import { attributedMetadata } from '../../../../gateway/src/http/witnessed-metadata';
import { BUCKET, documentOf, OWNER, STRANGER, text } from '../../../../gateway/test/s3/harness';
import type { Call, Reply } from '../../../../gateway/test/s3/harness';
import { openReports, signal, TARGET } from './report-harness';

const PUT = 'PutBucketNotificationConfiguration';
const rule = (event = 'ObjectCreated:*', name = 'Prefix', value = '', target = 'queue'): string =>
  `<QueueConfiguration><Queue>arn:aws:sqs:::${target}</Queue><Event>s3:${event}</Event><Filter><S3Key><FilterRule><Name>${name}</Name><Value>${value}</Value></FilterRule></S3Key></Filter></QueueConfiguration>`;
const having = (...rules: string[]) => ({
  body: `<NotificationConfiguration>${rules.join('')}</NotificationConfiguration>`,
});

let at: Awaited<ReturnType<typeof openReports>>;
let dispatcher: Dispatcher;
let received: string[];
let deadLetters: string[];
let refuses: (body: string) => boolean;

const setTarget = (change: Partial<TargetRecord> = {}, name = 'queue') =>
  at.s3.context.targets.records.update(name, (): TargetRecord => ({
    sealedUrl: encryptText(TEST_ROOT_KEY, targetPurpose(name), 'http://hook'),
    shownUrl: '',
    topic: '',
    format: 's3',
    accounts: [OWNER.accountId],
    ...change,
  }));

beforeEach(async () => {
  at = await openReports();
  [received, deadLetters, refuses] = [[], [], () => false];
  at.s3.publish = (body) =>
    refuses(body) ? Promise.reject(new Error('away')) : Promise.resolve(void received.push(body));
  const parts = { ...at.s3.context, logger: silentLogger };
  const notifier = new Notifier({
    ...parts,
    count: () => undefined,
    writeDeadLetter: (_bucket, _key, body) => Promise.resolve(void deadLetters.push(body)),
  });
  dispatcher = new Dispatcher({
    onBug: throwUncaught,
    onBehind: () => undefined,
    ...parts,
    subscriptions: () =>
      [...parts.view.buckets()].flatMap((bucket) => {
        const { accountId } = bucket.owner === OWNER.canonicalId ? OWNER : STRANGER;
        return notifier.subscriptionsOf({ bucket, accountId, region: 'here' });
      }),
  });
  await setTarget();
});

async function pass(seconds: number): Promise<void> {
  for (let n = 0; n < seconds; n += 1) {
    await dispatcher.dispatch(() => true, signal);
    await setImmediate();
    at.s3.clock.advance(1_000);
  }
}

it('N-2, N-4, N-6, N-7: sends a test event, and then the events that match', async () => {
  await at.s3.put('a/before', '');
  await at.s3.setVersioning('enabled');
  await at.succeed(PUT, having(rule('ObjectCreated:Put', 'prefix', 'a/')));
  const versionId = (await at.s3.put('a/red flower', 'hello')).headers['x-amz-version-id'];
  await at.s3.put('b/other', '');
  await at.s3.send('DeleteObject', { key: 'a/red flower', query: { versionId: versionId! } });
  await pass(10);
  expect(received.map((body) => JSON.parse(body) as unknown)).toMatchObject([
    { Event: 's3:TestEvent', Bucket: BUCKET },
    {
      Records: [
        {
          eventVersion: '2.1',
          eventName: 'ObjectCreated:Put',
          s3: { object: { key: 'a/red+flower', size: 5, versionId } },
        },
      ],
    },
  ]);
  expect(received[1]).toMatch(/"sequencer":"[\dA-F]{18}"/);
});

describe('N-8', () => {
  /** Sends a request as the pipeline does, which tells the log its operation. */
  async function send(operation: string, call: Call): Promise<Reply> {
    const origin = { operation, requestId: 'R', principalId: 'P', sourceIp: '::1' };
    const metadata = attributedMetadata(at.s3.metadata, () => origin);
    Object.assign(at.s3.context, { metadata });
    const reply = await at.s3.send(operation, call);
    expect(reply.code).toBeNull();
    return reply;
  }
  const withMd5 = (body: string): Call => ({
    body,
    headers: { 'content-md5': createHash('md5').update(body).digest('base64') },
  });
  async function records(): Promise<unknown[]> {
    await pass(10);
    return received.slice(1).flatMap((body) => (JSON.parse(body) as { Records: [] }).Records);
  }

  it('DeleteObjects tells of a key that did not exist, and DeleteObject does not', async () => {
    await at.succeed(PUT, having(rule('ObjectRemoved:*')));
    await send('DeleteObject', { key: 'alone' });
    await send('DeleteObjects', withMd5('<Delete><Object><Key>listed</Key></Object></Delete>'));
    const object = { key: 'listed', sequencer: expect.any(String) as string };
    expect(await records()).toEqual([
      expect.objectContaining({
        eventName: 'ObjectRemoved:Delete',
        s3: expect.objectContaining({ object }) as object,
      }),
    ]);
  });

  it('parts and aborts have events', async () => {
    await at.s3.put('source', 'copied');
    await at.succeed(PUT, having(rule('MultipartUpload:*')));
    const created = await send('CreateMultipartUpload', { key: 'k' });
    const uploadId = text(documentOf(created), 'UploadId')!;
    await send('UploadPart', { key: 'k', query: { uploadId, partNumber: '1' }, body: 'sent' });
    const headers = { 'x-amz-copy-source': `${BUCKET}/source` };
    await send('UploadPartCopy', { key: 'k', query: { uploadId, partNumber: '2' }, headers });
    await send('AbortMultipartUpload', { key: 'k', query: { uploadId } });
    const event = (name: string, object: object, part: object) => ({
      eventName: `MultipartUpload:${name}`,
      s3: { object: { key: 'k', ...object } },
      multipartUploadEventData: { uploadId, ...part },
    });
    expect(await records()).toMatchObject([
      event('PartUploaded', { size: 4 }, { partNumber: 1 }),
      event('PartCopied', { size: 6 }, { partNumber: 2 }),
      event('Aborted', {}, {}),
    ]);
  });

  // The fields are those of ObjectRetentionEventData in the AWS SDK for Java.
  it('a retention has an event, and a legal hold has none', async () => {
    await at.s3.setVersioning('enabled');
    const enabled = '<ObjectLockEnabled>Enabled</ObjectLockEnabled>';
    const lock = `<ObjectLockConfiguration>${enabled}</ObjectLockConfiguration>`;
    await send('PutObjectLockConfiguration', withMd5(lock));
    await at.s3.put('k', '');
    await at.succeed(PUT, having(rule('ObjectRetention:Put')));
    const retainUntilDate = '2030-01-01T00:00:00.000Z';
    const retention = `<Mode>GOVERNANCE</Mode><RetainUntilDate>${retainUntilDate}</RetainUntilDate>`;
    await send('PutObjectRetention', {
      key: 'k',
      ...withMd5(`<Retention>${retention}</Retention>`),
    });
    const hold = withMd5('<LegalHold><Status>ON</Status></LegalHold>');
    await send('PutObjectLegalHold', { key: 'k', ...hold });
    expect(await records()).toMatchObject([
      {
        eventName: 'ObjectRetention:Put',
        objectRetentionEventData: { mode: 'GOVERNANCE', retainUntilDate },
      },
    ]);
  });
});

it('N-5: keeps the order of each key while half of the attempts fail', async () => {
  await at.succeed(PUT, having(rule()));
  refuses = () => at.s3.random.bytes(1)[0]! < 128;
  const sizes = [...Array(20).keys()];
  for (const size of sizes) for (const key of 'abcd') await at.s3.put(key, 'x'.repeat(size));
  await pass(200);
  for (const key of 'abcd')
    expect(
      Array.from(
        received.join().matchAll(new RegExp(`"key":"${key}","size":(\\d+)`, 'g')),
        ([, size]) => Number(size),
      ),
    ).toEqual(sizes);
});

it('turns old events into dead letters, while another target goes on', async () => {
  await setTarget({ deadLetters: { ...at.bucket(TARGET), afterMs: 60_000 } });
  await setTarget({}, 'eventbridge');
  await at.succeed(PUT, having(rule(), '<EventBridgeConfiguration/>'));
  refuses = (body) => body.includes('Records');
  await at.s3.put('k', '');
  await pass(50);
  expect(JSON.parse(received[1]!)).toMatchObject({
    source: 'aws.s3',
    'detail-type': 'Object Created',
    detail: { object: { key: 'k' } },
  });
  expect(deadLetters).toEqual([]);
  await pass(30);
  expect(deadLetters).toEqual([expect.stringContaining('"reason":"away"')]);
  expect([...dispatcher.backlog.values()]).toEqual([0, 0]);
});

it('sends nothing to the target of another account, even without validation', async () => {
  await setTarget({ accounts: [STRANGER.accountId] });
  expect((await at.s3.send(PUT, having(rule()))).code).toBe('InvalidArgument');
  await at.succeed(PUT, {
    ...having(rule()),
    headers: { 'x-amz-skip-destination-validation': 'true' },
  });
  await at.s3.put('k', '');
  await pass(10);
  expect(received).toEqual([]);
});

it.each([
  ['that they may not use', [OWNER.accountId]],
  ['that refuses their events', ['*']],
])('serves an account while 40 buckets of another name a target %s', async (_, accounts) => {
  await setTarget({ accounts });
  refuses = (body) => body.includes('hostile');
  const headers = { 'x-amz-skip-destination-validation': 'true' };
  for (let n = 0; n < 40; n += 1) {
    const call = { bucket: `hostile-${n}`, principal: STRANGER };
    await at.succeed('CreateBucket', call);
    await at.succeed(PUT, { ...call, ...having(rule()), headers });
    await at.s3.put('k', '', call);
  }
  await pass(2);
  await at.succeed(PUT, { ...having(rule()), headers });
  await at.s3.put('k', '');
  await pass(2);
  expect(received).toEqual([expect.stringContaining('ObjectCreated:Put')]);
});

it.each([
  ['idle', () => true, false],
  ['blocked', () => false, true],
  ['stuck or blocked', (name: string) => name === 't0', true],
])('reads no logs of 600 %s subscriptions between surveys', async (_, allowed, hasEvents) => {
  const names = [...Array(15).keys()].map((n) => `t${n}`);
  for (const name of names) await setTarget({ accounts: allowed(name) ? ['*'] : [] }, name);
  refuses = (body) => body.includes('hostile');
  const headers = { 'x-amz-skip-destination-validation': 'true' };
  const rules = having(...names.map((name) => rule(undefined, 'prefix', `${name}/`, name)));
  for (let n = 0; n < 40; n += 1) {
    const call = { bucket: `hostile-${n}`, principal: STRANGER };
    await at.succeed('CreateBucket', call);
    await at.succeed(PUT, { ...call, ...rules, headers });
    if (hasEvents) await at.s3.put('t0/k', '', call);
  }
  await at.succeed(PUT, { ...having(rule()), headers });
  // Every second dispatch round is a full scan.
  await pass(1);
  await at.s3.put('k', '');
  const queries = jest.spyOn(at.s3.context.metadata, 'queryIndex');
  await pass(1);
  const responses = await Promise.all(
    queries.mock.results
      .filter((_result, n) => queries.mock.calls[n]![1] === 'ListEventLogs')
      .map(({ value }) => value as Promise<unknown>),
  );
  expect(responses.flat()).toMatchObject([{ bucketId: at.bucket().bucketId }]);
  expect(received).toEqual([expect.stringContaining('ObjectCreated:Put')]);
  const query = { after: null, limit: 10, consumerPrefix: 'replication:' };
  expect(await at.s3.metadata.queryIndex('index-0', 'ListEventLogs', query)).toEqual([]);
});

it('sends the waiting events when the account gets the right to use the target', async () => {
  await at.succeed(PUT, having(rule()));
  await setTarget({ accounts: [] });
  await at.s3.put('k', '');
  await pass(2);
  expect([...dispatcher.backlog]).toEqual([[expect.stringMatching(/:blocked$/), 1]]);
  await setTarget();
  await pass(2);
  expect(received.at(-1)).toContain('ObjectCreated:Put');
});

it('N-3: returns a document that can be put again, and an empty one ends the event log', async () => {
  await at.succeed(
    PUT,
    having(rule(undefined, 'suffix', '.jpg'), rule(undefined, 'suffix', '.png')),
  );
  const before = at.bucket();
  await at.succeed(PUT, { body: (await at.s3.send('GetBucketNotificationConfiguration')).bytes });
  expect(at.bucket()).toEqual(before);
  await at.succeed(PUT, having());
  expect(await listEventConsumers(at.s3.metadata, { ...before, indexGroups: ['index-0'] })).toEqual(
    [],
  );
});

it.each([
  ['Configurations overlap', [rule(), rule('ObjectCreated:Copy', 'suffix', '.jpg')]],
  ['overlapping prefixes', [rule(), rule().replace('aws:sqs:::queue', 'minio:sqs::_:webhook')]],
  ['access logs have the reads', [rule('ObjectAccessed:*')]],
  ['The event is not supported', [rule('ObjectCreated:*</Event><Event>s3:BucketCreated:*')]],
  ['either prefix or suffix', [rule(undefined, 'infix')]],
  ['The ARN could not be parsed', [rule(undefined, 'prefix', '', 'a b')]],
  ['Unable to validate', [rule()]],
])('N-3, N-4: %s', async (message, rules) => {
  refuses = () => true;
  expect((await at.s3.send(PUT, having(...rules))).message).toContain(message);
  expect(at.bucket().configurations).not.toHaveProperty('notification');
});

it('N-9: keeps the read events that stand beside others', async () => {
  const events = 'ObjectCreated:*</Event><Event>s3:ObjectAccessed:*';
  expect((await at.s3.send(PUT, having(rule(events)))).status).toBe(200);
  const reply = await at.s3.send('GetBucketNotificationConfiguration');
  expect(JSON.stringify(documentOf(reply))).toContain('s3:ObjectAccessed:*');
});
