import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';

import {
  CreateAccessKeyCommand,
  CreateUserCommand,
  PutUserPolicyCommand,
  UpdateAccessKeyCommand,
} from '@aws-sdk/client-iam';
import { CreateBucketCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';

import { allow, ClusterGateway, refusalOf, ROOT } from '../../support/cluster-gateway';
import type { Keys } from '../../support/cluster-gateway';

const OBJECT = { Bucket: 'uploads', Key: 'k' };
const UserName = 'uploader';
const sockets: Socket[] = [];
let gateway: ClusterGateway;

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await gateway.close();
});

async function createUploader(): Promise<Keys> {
  const iam = gateway.iam();
  await gateway.s3().send(new CreateBucketCommand(OBJECT));
  await iam.send(new CreateUserCommand({ UserName }));
  const policy = { UserName, PolicyName: 'put', PolicyDocument: allow('s3:PutObject') };
  await iam.send(new PutUserPolicyCommand(policy));
  const { AccessKey } = await iam.send(new CreateAccessKeyCommand({ UserName }));
  return { accessKeyId: AccessKey!.AccessKeyId!, secretAccessKey: AccessKey!.SecretAccessKey! };
}

/** Opens uploads with one presigned URL, and sends no body, until one is rejected. */
async function exhaustShareOf(keys: Keys): Promise<void> {
  const url = new URL(await getSignedUrl(gateway.s3(keys), new PutObjectCommand(OBJECT)));
  const headers = `host: ${url.host}\r\ncontent-length: 9\r\nexpect: 100-continue\r\n`;
  let response = '';
  while (!response.startsWith('HTTP/1.1 503')) {
    const socket = connect(Number(url.port), url.hostname).on('error', () => undefined);
    sockets.push(socket);
    socket.write(`PUT ${url.pathname}${url.search} HTTP/1.1\r\n${headers}\r\n`);
    response = String(await once(socket, 'data'));
    expect(response).toMatch(/^HTTP.1.1 (100|503)/);
  }
}

function put(keys: Keys): Promise<string> {
  return refusalOf(gateway.s3(keys).send(new PutObjectCommand({ ...OBJECT, Body: 'x' })));
}

it.each([{ requestsInFlightMax: 32 }, { connectionsMax: 128 }])(
  'one presigned URL leaves capacity for the other keys of its account, with %j',
  async (settings) => {
    gateway = await ClusterGateway.start(settings);
    const leaked = await createUploader();
    await exhaustShareOf(leaked);
    expect([await put(leaked), await put(ROOT)]).toEqual(['SlowDown', 'it was allowed']);
  },
);

it('the root disables a key while S3 requests hold all capacity', async () => {
  gateway = await ClusterGateway.start({ requestsInFlightMax: 4 });
  const leaked = await createUploader();
  for (const keys of [leaked, ROOT]) await exhaustShareOf(keys);
  expect(await put(ROOT)).toBe('SlowDown');

  const change = { UserName, AccessKeyId: leaked.accessKeyId, Status: 'Inactive' } as const;
  await gateway.iam().send(new UpdateAccessKeyCommand(change));
});
