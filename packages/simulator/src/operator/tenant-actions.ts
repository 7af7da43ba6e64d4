/** Simulated operator actions that combine admin commands with S3 requests. */
import { hash } from 'node:crypto';

import { textOf } from '@azimuth/s3-protocol';

import { procedure, task } from './procedure';
import { retryS3, OWN_BUCKET } from './stored-objects';

const WINDOW_BUCKET = 'operator-window';
const INVENTORY = `<InventoryConfiguration><Id>all</Id><IsEnabled>true</IsEnabled>
  <Destination><S3BucketDestination><Bucket>arn:aws:s3:::${OWN_BUCKET}</Bucket><Format>CSV</Format>
  </S3BucketDestination></Destination><Schedule><Frequency>Weekly</Frequency></Schedule>
  <IncludedObjectVersions>All</IncludedObjectVersions></InventoryConfiguration>`;

export const TENANT_ACTIONS = [
  procedure({
    name: 'purge',
    weight: 0.5,
    operations: ['PurgeKey'],
    async run(admin) {
      const [bucket, path] = [WINDOW_BUCKET, `/${WINDOW_BUCKET}/personal`];
      await retryS3(admin, { method: 'PUT', path: `/${bucket}` });
      await admin.change('SetRecoveryWindow', { bucket, days: 1 });
      await admin.s3({ method: 'PUT', path, body: Buffer.alloc(10_000) });
      await admin.s3({ method: 'DELETE', path });
      await admin.command(admin.nextServer(), 'bucket', 'purge', bucket, 'personal');
    },
  }),
  task({
    name: 'run-inventory',
    weight: 0.5,
    operations: ['RunInventory'],
    async run(admin) {
      const body = Buffer.from(INVENTORY);
      await admin.s3({ method: 'PUT', path: `/${OWN_BUCKET}`, query: 'id=all&inventory=', body });
      await admin.change('RunInventory', { bucket: OWN_BUCKET, id: 'all' });
    },
  }),
  task({
    name: 'follow-bucket',
    weight: 0.5,
    operations: ['FollowBucket', 'RemoveBucketConsumer'],
    async run(admin, random) {
      const [bucket, consumer] = ['versioned', 'operator'];
      const follow = ['bucket', 'follow', bucket, consumer, '--once'];
      await admin.command(admin.nextServer(), ...follow);
      await admin.pause(random.below(30_000));
      await admin.command(admin.nextServer(), ...follow);
      await admin.change('RemoveBucketConsumer', { bucket, consumer });
    },
  }),
  procedure({
    name: 'revoke',
    weight: 0.5,
    operations: ['RevokePrincipal', 'ReinstatePrincipal'],
    async run(admin, random) {
      const headers = { 'content-type': 'application/x-www-form-urlencoded' };
      const body = Buffer.from(
        `Action=CreateUser&Version=2010-05-08&UserName=u${random.below(1e6)}`,
      );
      const signed = { ...headers, 'x-amz-content-sha256': hash('sha256', body) };
      const response = await admin.s3({ method: 'POST', path: '/', headers: signed, body }, 'iam');
      const principal = textOf(response?.body.toString() ?? '', 'Arn');
      if (principal !== '' && (await admin.change('RevokePrincipal', { principal })))
        await admin.change('ReinstatePrincipal', { principal });
    },
  }),
];
