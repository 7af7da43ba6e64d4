import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import { systemClock } from '@azimuth/common';
import type { Service } from '@azimuth/common';
import { loadDefinition } from '@azimuth/rpc';
import { Client, credentials, status } from '@grpc/grpc-js';
import type { ServiceDefinition } from '@grpc/grpc-js';

import {
  CLUSTER_REGION,
  ClusterGateway,
  refusalOf,
  ROOT,
} from '../../../gateway/test/support/cluster-gateway';
import { startCosiDriver } from '../../src/kubernetes/cosi-driver';

const METHODS = loadDefinition('cosi/v1alpha1/cosi.proto')[
  'cosi.v1alpha1.Provisioner'
] as ServiceDefinition;
const socket = join(tmpdir(), `azimuth-cosi-${process.pid}.sock`);
let gateway: ClusterGateway;
let driver: Service;
let sidecar: Client;

beforeAll(async () => {
  gateway = await ClusterGateway.start();
  const endpoint = {
    url: gateway.url,
    region: CLUSTER_REGION,
    accessKey: ROOT.accessKeyId,
    secretKey: ROOT.secretAccessKey,
  };
  driver = await startCosiDriver({ name: 'test', socket, endpoint, clock: systemClock });
  sidecar = new Client(`unix:${socket}`, credentials.createInsecure());
});
afterAll(async () => {
  sidecar.close();
  await driver.close();
  await gateway.close();
});

function call(name: string, request: object): Promise<unknown> {
  const { path, requestSerialize, responseDeserialize } = METHODS[`Driver${name}`]!;
  return new Promise((resolve) => {
    sidecar.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      (error, response) => resolve(error?.code ?? response),
    );
  });
}

async function grant(name: string, parameters = {}): Promise<S3> {
  const response = await call('GrantBucketAccess', {
    bucketId: 'claim',
    name,
    authenticationType: 'Key',
    parameters,
  });
  const { secrets } = (response as { credentials: { s3: { secrets: Record<string, string> } } })
    .credentials.s3;
  return new S3(
    gateway.settings({
      accessKeyId: secrets['accessKeyID']!,
      secretAccessKey: secrets['accessSecretKey']!,
    }),
  );
}

it('gives an application one bucket and takes it back; each call can be repeated', async () => {
  const object = { Bucket: 'claim', Key: 'k', Body: 'bytes' };
  for (const name of ['claim', 'claim', 'other'])
    expect(await call('CreateBucket', { name })).toMatchObject({ bucketId: name });
  const [first, second, reader] = [
    await grant('app'),
    await grant('app'),
    await grant('reader', { readOnly: 'true' }),
  ];
  for (const client of [first, second]) await client.putObject(object);
  await reader.headObject(object);
  expect(await refusalOf(reader.putObject(object))).toBe('AccessDenied');
  expect(await refusalOf(first.putObject({ ...object, Bucket: 'other' }))).toBe('AccessDenied');
  expect(await refusalOf(first.deleteBucketPolicy(object))).toBe('AccessDenied');
  expect(await call('DeleteBucket', { bucketId: 'claim' })).toBe(status.FAILED_PRECONDITION);
  await first.deleteObject(object);
  for (let round = 0; round < 2; round += 1) {
    expect(await call('RevokeBucketAccess', { accountId: 'cosi-app' })).toEqual({});
    expect(await call('DeleteBucket', { bucketId: 'claim' })).toEqual({});
  }
  expect(await refusalOf(second.listBuckets())).toBe('InvalidAccessKeyId');
});

it.each([
  ['CreateBucket', { name: 'claim', parameters: { versionning: 'true' } }],
  ['GrantBucketAccess', { bucketId: '*', name: 'app', authenticationType: 'Key' }],
  ['GrantBucketAccess', { bucketId: 'claim', name: 'app', authenticationType: 'IAM' }],
  ['RevokeBucketAccess', { accountId: 'alice' }],
])('refuses %s of %j', async (name, request) => {
  expect(await call(name, request)).toBe(status.INVALID_ARGUMENT);
});
