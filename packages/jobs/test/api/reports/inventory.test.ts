import { inventoriesOf, writeInventory } from '@azimuth/jobs';
import { S3Error } from '@azimuth/s3-protocol';

import { BUCKET, OWNER, STRANGER } from '../../../../gateway/test/s3/harness';
import { openReports, signal, TARGET } from './report-harness';

const DOCUMENT = `<InventoryConfiguration><Id>i</Id><IsEnabled>true</IsEnabled>
<Destination><S3BucketDestination><Bucket>arn:aws:s3:::${TARGET}</Bucket>
<Format>CSV</Format><Prefix>to</Prefix></S3BucketDestination></Destination>
<IncludedObjectVersions>Current</IncludedObjectVersions>
<OptionalFields><Field>EncryptionStatus</Field><Field>Size</Field></OptionalFields>
<Schedule><Frequency>Daily</Frequency></Schedule></InventoryConfiguration>`;
const PUT = 'PutBucketInventoryConfiguration';
const query = { id: 'i' };

let at: Awaited<ReturnType<typeof openReports>>;
beforeEach(async () => (at = await openReports()));

it('stores the configuration as the reports read it', async () => {
  await at.succeed(PUT, { query, body: DOCUMENT });
  await writeInventory(inventoriesOf(at.bucket())[0]!, at.reports.context, signal);
  expect([...(await at.delivered()).keys()]).toContain(
    `to/${BUCKET}/i/2026-01-02T03-04Z/manifest.json`,
  );
});

it('I-5: the destination cannot be a bucket that is closed to the user who configures it', async () => {
  const access = {
    isAllowed: () => Promise.resolve(false),
    require: () => Promise.reject(new S3Error('AccessDenied')),
  };
  expect(
    (
      await at.s3.send(PUT, {
        query,
        body: DOCUMENT,
        access,
        principal: { ...OWNER, kind: 'user' },
      })
    ).code,
  ).toBe('AccessDenied');
});

it.each([
  ['CSV', 'ORC', 'NotImplemented'],
  ['CSV', 'JSON', 'MalformedXML'],
  ['Size', 'Colour', 'MalformedXML'],
  ['arn:aws:s3:::', '', 'InvalidS3DestinationBucket'],
])('refuses %s as "%s" with %s', async (from, to, code) => {
  expect((await at.s3.send(PUT, { query, body: DOCUMENT.replace(from, to) })).code).toBe(code);
  expect(inventoriesOf(at.bucket())).toEqual([]);
});

it('does not go to a stranger who has taken the former name of its bucket', async () => {
  const Statement = { Effect: 'Allow', Principal: '*', Action: 's3:*', Resource: '*' };
  await at.s3.metadata.root('CreateBucket', {
    name: 'taken',
    bucketId: 'e'.repeat(32),
    owner: STRANGER.canonicalId,
    versioning: 'unversioned',
    configurations: { policy: JSON.stringify(JSON.stringify({ Statement })) },
  });
  await at.succeed(PUT, { query, body: DOCUMENT.replace(TARGET, 'taken') });
  const write = (firstName: string) =>
    writeInventory(inventoriesOf({ ...at.bucket(), firstName })[0]!, at.reports.context, signal);
  await write('other');
  await expect(write('taken')).rejects.toMatchObject({ code: 'AccessDenied' });
});
