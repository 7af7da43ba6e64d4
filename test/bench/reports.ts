/**
 * `npm run bench reports [-- --keys N]` compares inventories with a client that lists the same
 * bucket, while another client writes. Then it audits 1,000 buckets with planted faults.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { InventoryOptionalField } from '@aws-sdk/client-s3';
import { mapLimited } from '@azimuth/common';

import { pause } from '../chaos/eventually';
import { ROOT_KEYS, SingleServer } from '../integration/single-server';
import { wholeNumberOption } from '../options/number-option';
import { markdownTable } from './report';
import { BenchClient } from './s3-client';
import { memoryBytesOf } from './server-usage';
import { fill, listRate } from './workload';

const { values } = parseArgs({ options: { keys: { type: 'string', default: '1000000' } } });
const keys = wholeNumberOption('keys', values.keys, 1);
const BUCKETS = 1_000;
const FIELDS: Readonly<Record<string, InventoryOptionalField[]>> = {
  'the fields of LIST': ['Size', 'LastModifiedDate', 'ETag', 'StorageClass'],
  'all fields': Object.values(InventoryOptionalField),
};

async function measureInventories(server: SingleServer): Promise<string> {
  const [Bucket, Id] = ['listed', 'daily'];
  const client = new BenchClient(
    { ...ROOT_KEYS, endpoints: [`http://${server.process.address}`] },
    128,
  );
  const run = {
    client,
    bucket: Bucket,
    processes: () => [],
    written: new Map(),
    secondsPerCell: 0,
    warmUpSeconds: 0,
  };
  for (const name of [Bucket, 'reports']) await server.s3.createBucket({ Bucket: name });
  await fill(run, { sizeBytes: 0, keys }, () => undefined);
  const underLoad = async (work: Promise<number>) => {
    const seen = { rate: 0, slowestMs: 0, memoryBytes: 0 };
    void work.then((rate) => (seen.rate = rate));
    while (seen.rate === 0) {
      const startMs = performance.now();
      await client.succeed({ method: 'PUT', path: `/${Bucket}/busy`, body: Buffer.alloc(100) });
      seen.slowestMs = Math.max(seen.slowestMs, performance.now() - startMs);
      seen.memoryBytes = Math.max(
        seen.memoryBytes,
        memoryBytesOf([{ role: 'server', pid: server.process.pid! }]),
      );
      await pause(50);
    }
    return seen;
  };
  const rows = [];
  await listRate(run, keys);
  for (const Format of ['CSV', 'Parquet'] as const) {
    for (const [name, OptionalFields] of Object.entries(FIELDS)) {
      const listed = await underLoad(listRate(run, keys));
      await server.s3.putBucketInventoryConfiguration({
        Bucket,
        Id,
        InventoryConfiguration: {
          Id,
          IsEnabled: true,
          IncludedObjectVersions: 'Current',
          Schedule: { Frequency: 'Daily' },
          OptionalFields,
          Destination: { S3BucketDestination: { Bucket: 'arn:aws:s3:::reports', Format } },
        },
      });
      const { rate, slowestMs, memoryBytes } = await underLoad(
        server
          .azimuth('inventory', 'run', Bucket, Id)
          .then((text) => (1_000 * parseInt(text)) / Number(/(\d+) ms/.exec(text)?.[1])),
      );
      rows.push([
        `${Format}, ${name}`,
        rate.toFixed(0),
        (rate / listed.rate).toFixed(2),
        slowestMs.toFixed(0),
        ((memoryBytes - listed.memoryBytes) / 2 ** 20).toFixed(0),
      ]);
    }
  }
  await client.close();
  return markdownTable(
    ['inventory', 'rows/s', 'to LIST', 'slowest PUT, ms', 'MiB more than in LIST'],
    rows,
  );
}

async function measureAudit(server: SingleServer): Promise<string> {
  const { s3 } = server;
  const open = async (Bucket: string): Promise<unknown> => {
    await s3.deletePublicAccessBlock({ Bucket });
    return s3.putBucketPolicy({
      Bucket,
      Policy: JSON.stringify({
        Statement: {
          Effect: 'Allow',
          Principal: '*',
          Action: 's3:GetObject',
          Resource: `arn:aws:s3:::${Bucket}/*`,
        },
      }),
    });
  };
  const faults = Object.entries<(Bucket: string) => Promise<unknown>>({
    public: open,
    versioning: (Bucket) =>
      s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Suspended' } }),
    acls: (Bucket) =>
      s3.putBucketOwnershipControls({
        Bucket,
        OwnershipControls: { Rules: [{ ObjectOwnership: 'ObjectWriter' }] },
      }),
    'kms-key': (Bucket) =>
      s3.putBucketEncryption({
        Bucket,
        ServerSideEncryptionConfiguration: {
          Rules: [
            {
              ApplyServerSideEncryptionByDefault: {
                SSEAlgorithm: 'aws:kms',
                KMSMasterKeyID: 'alias/gone',
              },
            },
          ],
        },
      }),
    'notification-target': (Bucket) =>
      s3.putBucketNotificationConfiguration({
        Bucket,
        NotificationConfiguration: { EventBridgeConfiguration: {} },
      }),
  });
  const planted = new Set<string>();
  await mapLimited([...Array(BUCKETS).keys()], 16, async (n) => {
    const Bucket = `audited-${n}`;
    await s3.createBucket({ Bucket });
    await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
    if (n % 10 !== 0) return;
    const [check, plant] = faults[(n / 10) % faults.length]!;
    await plant(Bucket);
    planted.add(`${Bucket} ${check}`);
  });
  const rules = [
    { buckets: '*', accept: ['durability'] },
    { buckets: 'audited-*', versioning: 'enabled', acls: false },
  ];
  writeFileSync(join(server.directory, 'baseline.json'), JSON.stringify({ rules }));
  const startMs = performance.now();
  const output = await server
    .azimuth('audit', 'buckets', '--baseline', 'baseline.json')
    .catch(String);
  const seconds = (performance.now() - startMs) / 1_000;
  const found = Array.from(
    output.matchAll(/^(?:high|critical) +([\w-]+): .*\[(.*)\]$/gm),
    ([, bucket, check]) => `${bucket} ${check}`,
  );
  const hits = found.filter((each) => planted.has(each)).length;
  if (hits !== planted.size || hits !== found.length) process.exitCode = 1;
  return `audit of ${BUCKETS} buckets: ${seconds.toFixed(1)} s, ${hits} of ${planted.size} faults found, ${found.length - hits} false findings`;
}

void SingleServer.start().then(async (server) => {
  try {
    for (const measure of [measureInventories, measureAudit]) console.log(await measure(server));
  } finally {
    await server.remove();
  }
});
