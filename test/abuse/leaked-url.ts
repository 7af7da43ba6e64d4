/** An attack by the holder of a leaked presigned URL of the operator's account. */
import { IAM } from '@aws-sdk/client-iam';
import { PutObjectCommand, S3 } from '@aws-sdk/client-s3';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';
import { systemHost } from '@azimuth/runtime';
import { Provisioner } from '@azimuth/s3-protocol';

import type { S3Target } from '../bench/s3-client';
import type { Attack } from './attack';
import { ADDRESSES, keepOpen } from './floods';
import { sendAll, serviceCall } from './tenant';

const NAME = 'leaked';
/** Number of stalled uploads. It exceeds `requestsInFlightMax`. */
const UPLOADS = 2_600;

export const LEAKED_URL: Attack = {
  name: 'leaked-url',

  async start(scene, onSent) {
    const url = await presignedUpload(scene.operator);
    const head = `PUT ${url.pathname}${url.search} HTTP/1.1\r\nhost: ${url.host}\r\n`;
    keepOpen(scene, { count: UPLOADS, addresses: ADDRESSES, onSent }, (socket) => {
      socket.write(`${head}content-length: 500000\r\n\r\nx`);
    });
  },

  async meanwhile({ operator }) {
    await sendAll(operator, [
      { ...serviceCall('{}'), path: '/_azimuth/admin/GetStatus' },
      { method: 'PUT', path: `/${NAME}/of-the-root`, body: Buffer.alloc(500_000) },
    ]);
    const iam = new IAM(settingsOf(operator));
    const { AccessKeyMetadata = [] } = await iam.listAccessKeys({ UserName: NAME });
    for (const { AccessKeyId } of AccessKeyMetadata)
      await iam.updateAccessKey({ UserName: NAME, AccessKeyId, Status: 'Inactive' });
    iam.destroy();
  },
};

async function presignedUpload(operator: S3Target): Promise<URL> {
  const provisioner = new Provisioner({ ...operator, url: operator.endpoints[0]! }, systemHost);
  await provisioner.createBucket(NAME);
  const user = { name: NAME, path: '/', bucket: NAME, actions: ['s3:PutObject'] };
  const s3 = new S3(settingsOf({ ...operator, ...(await provisioner.createUser(user)) }));
  return new URL(await getSignedUrl(s3, new PutObjectCommand({ Bucket: NAME, Key: 'k' })));
}

function settingsOf({ endpoints, region, accessKey, secretKey }: S3Target) {
  const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
  return { endpoint: endpoints[0]!, region, credentials, maxAttempts: 1 };
}
