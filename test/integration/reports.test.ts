/** Inventories, logs, events, audits and quotas on a real server, as an operator sets them up. */
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import { json, text } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';

import { eventually, soon } from '../chaos/eventually';
import { SingleServer } from './single-server';

interface Notice {
  readonly Records?: { eventName: string; s3: { object: { key: string } } }[];
}

const REPORTS = 'reports';
let server: SingleServer;
let Bucket: string;
let count = 0;

beforeAll(async () => {
  server = await SingleServer.start({
    AZIMUTH_INDEX_GROUPS: '2',
    AZIMUTH_LOG_INTERVAL_MS: '0',
    AZIMUTH_LIFECYCLE_DAY_SECONDS: '2',
  });
  await server.s3.createBucket({ Bucket: REPORTS });
});
beforeEach(() => server.s3.createBucket({ Bucket: (Bucket = `bucket-${(count += 1)}`) }));
afterAll(() => server.remove());

const put = (Key: string, Body = 'hello') => server.s3.putObject({ Bucket, Key, Body });

async function textUnder(prefix: string): Promise<string> {
  const keys = await server.keys(REPORTS, prefix);
  return Buffer.concat(await Promise.all(keys.map((key) => server.read(REPORTS, key)))).toString();
}

it('I-2: writes an inventory on demand', async () => {
  await Promise.all(['c', 'a', 'b'].map((key) => put(key)));
  const Id = 'weekly';
  await server.s3.putBucketInventoryConfiguration({
    Bucket,
    Id,
    InventoryConfiguration: {
      Id,
      IsEnabled: true,
      IncludedObjectVersions: 'Current',
      Schedule: { Frequency: 'Weekly' },
      Destination: {
        S3BucketDestination: { Bucket: `arn:aws:s3:::${REPORTS}`, Format: 'Parquet' },
      },
    },
  });
  expect(await server.azimuth('inventory', 'run', Bucket, Id)).toMatch(
    /^3 rows .*Z\/manifest.json$/,
  );
  expect(await textUnder(`${Bucket}/${Id}/data/`)).toMatch(/^PAR1[^]*PAR1$/);
  expect(await server.azimuth('inventory', 'status')).toMatch(/weekly +3 +s3:/);
});

it('I-6, I-7: logs requests, refusals, each object of a batch, and lifecycle actions', async () => {
  const { s3 } = server;
  await s3.putBucketLogging({
    Bucket,
    BucketLoggingStatus: {
      LoggingEnabled: {
        TargetBucket: REPORTS,
        TargetPrefix: 'logs/',
        TargetObjectKeyFormat: { PartitionedPrefix: { PartitionDateSource: 'EventTime' } },
      },
    },
  });
  await s3.putBucketLifecycleConfiguration({
    Bucket,
    LifecycleConfiguration: {
      Rules: [{ Status: 'Enabled', Filter: { Prefix: 'old' }, Expiration: { Days: 2 } }],
    },
  });
  await put('a b');
  await s3.copyObject({ Bucket, Key: 'old', CopySource: `${Bucket}/a%20b` });
  await fetch(`http://${server.process.address}/${Bucket}/old`);
  await s3.deleteObjects({ Bucket, Delete: { Objects: [{ Key: 'a b' }] } });
  await soon(30_000, async () => {
    const text = await textUnder('logs/');
    for (const part of [
      'REST.PUT.OBJECT a%20b "PUT /',
      'REST.COPY.OBJECT_GET a%20b',
      'HTTP/1.1" 403 AccessDenied',
      'BATCH.DELETE.OBJECT a%20b "-" 204',
      'S3.EXPIRE.OBJECT old',
    ])
      expect(text).toContain(part);
  });
  expect((await server.keys(REPORTS, 'logs/'))[0]).toMatch(
    /^logs\/\d{12}\/us-east-1\/bucket-\d\/\d{4}\/\d\d\/\d\d\/[\d-]{10}-00-00-00-[0-9A-F]{16}$/,
  );
});

it('Q-5: lets exactly as many parallel writers in as fit, and a recount agrees', async () => {
  await put('before', 'x'.repeat(1_000));
  await server.azimuth('quota', 'set', Bucket, '--size', '10KB');
  await Promise.allSettled(Array.from({ length: 30 }, (_, n) => put(`${n}`, 'x'.repeat(1_000))));
  // On a slow machine, all writers that race for the remaining quota may get SlowDown.
  await soon(30_000, () =>
    expect(put(`more-${(count += 1)}`, 'x'.repeat(1_000))).rejects.toMatchObject({
      name: 'QuotaExceeded',
    }),
  );
  await expect(put('more')).rejects.toMatchObject({ name: 'QuotaExceeded' });
  expect(await server.azimuth('quota', 'recount', Bucket)).toBe(
    '10000 bytes in 10 versions; the counters agree',
  );
  await server.azimuth('quota', 'remove', Bucket);
  await soon(5_000, () => put('more'));
});

it('escapes control characters, also in a pipe; JSON keeps its values', async () => {
  const name = 'a\u009b2J\u202eb';
  await put(name);
  await server.s3.putBucketLifecycleConfiguration({
    Bucket,
    LifecycleConfiguration: {
      Rules: [{ ID: name, Status: 'Enabled', Filter: {}, Expiration: { Days: 1_000 } }],
    },
  });
  const text = await server.azimuth('lifecycle', 'preview', Bucket);
  const documents = await server.azimuth('lifecycle', 'preview', Bucket, '--json');

  expect(text).toContain('a\\u009b2J\\u202eb');
  expect(text + documents).not.toMatch(/[\u009b\u202e]/);
  expect(JSON.parse(documents.split('\n')[0]!)).toMatchObject({ key: name, rule: name });
});

it('audits buckets against a baseline, on the command line and into a bucket', async () => {
  writeFileSync(
    join(server.directory, 'baseline.json'),
    JSON.stringify({ rules: [{ buckets: Bucket, versioning: 'enabled' }] }),
  );
  const drift = 'it has no versioning, but the baseline requires versioning';
  await server.azimuth('audit', 'report', 'set', REPORTS, '--baseline', 'baseline.json');
  await expect(
    server.azimuth('audit', 'buckets', Bucket, '--baseline', 'baseline.json'),
  ).rejects.toThrow(drift);
  await soon(15_000, async () => expect(await textUnder('bucket-audit/')).toContain(drift));
});

it('chains audit events, so that a missing file shows', async () => {
  await server.azimuth('audit', 'trail', 'set', '--bucket', REPORTS, '--data-events', 'writes');
  await server.kms.createKey({});
  await put('audited');
  const copy = join(server.directory, 'trail');
  mkdirSync(copy);
  const keys = await soon(15_000, async () => {
    const found = await server.keys(REPORTS, 'audit-trail/');
    const files = await Promise.all(found.map((key) => server.read(REPORTS, key)));
    for (const [index, key] of found.entries())
      writeFileSync(join(copy, basename(key)), files[index]!);
    expect(gunzipSync(Buffer.concat(files)).toString()).toMatch(
      /"kms.amazonaws.com","eventName":"CreateKey".*"PutObject".*"key":"audited"/,
    );
    expect(gunzipSync(Buffer.concat(files)).toString()).toContain('SetAuditTrail');
    return found;
  });
  expect(await server.azimuth('audit', 'trail', 'verify', copy)).toContain('3 events, 0 problems');
  rmSync(join(copy, basename(keys.at(-1)!)));
  await expect(server.azimuth('audit', 'trail', 'verify', copy)).rejects.toThrow('is missing');
});

it('sends the audit trail to a webhook, whose saved bodies verify', async () => {
  const copy = join(server.directory, 'hooked-trail');
  mkdirSync(copy);
  const bodies: string[] = [];
  const webhook = createServer((request, response) => {
    void text(request).then((body) => {
      writeFileSync(join(copy, `${bodies.push(body)}.json`), body);
      response.end();
    });
  });
  await once(webhook.listen(0, '127.0.0.1').unref(), 'listening');
  const url = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`;
  await server.azimuth('notification', 'target', 'set', 'siem', '--url', url);
  const since = new Date().toISOString();
  await server.azimuth('audit', 'trail', 'set', '--target', 'siem', '--data-events', 'writes');
  await put('hooked');
  await eventually('the event', 15_000, () => bodies.join().includes('"key":"hooked"'));
  const verify = () => server.azimuth('audit', 'trail', 'verify', copy, '--since', since);
  expect(await verify()).toContain(' 0 problems');
  writeFileSync(join(copy, `${bodies.length}.json`), bodies.at(-1)!.replace('hooked', 'forged'));
  await expect(verify()).rejects.toThrow('changed');
  await server.azimuth('audit', 'trail', 'set', '--bucket', REPORTS);
  await server.azimuth('notification', 'target', 'remove', 'siem');
  webhook.close();
});

it('N-5: delivers the events from before a crash in order, and keeps refused ones', async () => {
  const received: string[] = [];
  let status = 200;
  const webhook = createServer((request, response) => {
    json(request).then(
      (body) => {
        const [record] = (body as Notice).Records ?? [];
        if (status === 200)
          received.push(
            record === undefined ? 'test' : `${record.eventName} ${record.s3.object.key}`,
          );
        response.writeHead(status).end();
      },
      () => undefined,
    );
  });
  await once(webhook.listen(0, '127.0.0.1').unref(), 'listening');
  const url = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`;
  const QueueArn = await server.azimuth(
    'notification',
    'target',
    'set',
    'hook',
    '--url',
    url,
    '--dead-letters',
    REPORTS,
  );
  await soon(5_000, () =>
    server.s3.putBucketNotificationConfiguration({
      Bucket,
      NotificationConfiguration: {
        QueueConfigurations: [
          {
            QueueArn,
            Events: ['s3:ObjectCreated:*', 's3:ObjectRemoved:*'],
            Filter: { Key: { FilterRules: [{ Name: 'suffix', Value: '.jpg' }] } },
          },
        ],
      },
    }),
  );

  status = 503;
  const Key = 'a/red flower.jpg';
  await put('notes.txt');
  await put(Key);
  await server.s3.copyObject({ Bucket, Key, CopySource: `${Bucket}/notes.txt` });
  const { UploadId } = await server.s3.createMultipartUpload({ Bucket, Key });
  const { ETag } = await server.s3.uploadPart({ Bucket, Key, UploadId, PartNumber: 1, Body: 'x' });
  await server.s3.completeMultipartUpload({
    Bucket,
    Key,
    UploadId,
    MultipartUpload: { Parts: [{ PartNumber: 1, ETag }] },
  });
  await expect(server.s3.deleteBucket({ Bucket })).rejects.toMatchObject({
    name: 'BucketNotEmpty',
  });
  await server.s3.deleteObject({ Bucket, Key });
  await server.restart({}, 'SIGKILL');
  status = 200;
  const events = [
    'Created:Put',
    'Created:Copy',
    'Created:CompleteMultipartUpload',
    'Removed:Delete',
  ].map((name) => `Object${name} a/red+flower.jpg`);
  await eventually('all events', 30_000, () => received.length > events.length);
  expect(received).toEqual(['test', ...events]);

  status = 422;
  await put('refused.jpg');
  await soon(15_000, async () =>
    expect(await textUnder('hook/')).toMatch(/returned 422.*refused.jpg/),
  );
  webhook.close();
});
