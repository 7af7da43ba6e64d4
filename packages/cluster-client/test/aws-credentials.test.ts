import { createServer } from 'node:http';

import { listenOn, portOf, systemClock, systemFiles, systemNetwork } from '@azimuth/common';

import { BucketStore } from '../src/backup/stores/bucket-store';
import { KEY_SERVER_SHAPE, openDriver } from '../src/encryption/drivers/open-driver';

const HOST = { clock: systemClock, files: systemFiles, network: systemNetwork };
const HOUR_MS = 3_600_000;
const DATA_KEY = Buffer.alloc(32).toString('base64');
const LISTING = '<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>';

let url: string;
let issuedCount: number;
/** The access key and the session token of each signed request. */
let signers: string[];

/** A fake server that acts as container credential endpoint, S3 and KMS. */
const aws = createServer(({ url: path, headers }, response) => {
  if (path === '/credentials') {
    issuedCount += 1;
    const key = {
      AccessKeyId: `KEY${issuedCount}`,
      SecretAccessKey: 's',
      Token: `token${issuedCount}`,
    };
    response.end(JSON.stringify({ ...key, Expiration: new Date(Date.now() + HOUR_MS) }));
  } else {
    const accessKey = /Credential=(\w+)/.exec(headers.authorization!)![1];
    signers.push([accessKey, headers['x-amz-security-token']].join(' ').trim());
    response.end(
      path === '/' ? JSON.stringify({ Plaintext: DATA_KEY, CiphertextBlob: DATA_KEY }) : LISTING,
    );
  }
});

beforeAll(() => listenOn(aws, { host: '127.0.0.1', port: 0 }));
afterAll(() => void aws.close());
beforeEach(() => {
  url = `http://127.0.0.1:${portOf(aws)}`;
  issuedCount = 0;
  signers = [];
  jest.replaceProperty(process, 'env', {
    HOME: '/nonexistent',
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/credentials`,
  });
});

function makeKmsCall(settings: object = {}): () => Promise<unknown> {
  const config = KEY_SERVER_SHAPE.keyServer.parse({
    driver: 'aws',
    url,
    region: 'east',
    ...settings,
  });
  const driver = openDriver(config, HOST);
  return () => driver.generate('key');
}

it('signs with the role of the machine, and renews an expired key', async () => {
  const store = new BucketStore('s3://backups', { AWS_ENDPOINT_URL: url }, HOST);
  await store.list();
  await store.list();
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * HOUR_MS);
  await store.list();
  await makeKmsCall()();

  expect(signers).toEqual(['KEY1 token1', 'KEY1 token1', 'KEY2 token2', 'KEY3 token3']);
});

it('prefers a configured key to the role', async () => {
  await makeKmsCall({ accessKey: 'STATIC', secretKey: 'secret' })();

  expect(signers).toEqual(['STATIC']);
  expect(issuedCount).toBe(0);
});

it('refuses half a key, instead of using the role', () => {
  expect(() => makeKmsCall({ accessKey: 'STATIC' })).toThrow('or neither');
});

it('treats missing credentials as an outage, and recovers from it', async () => {
  const call = makeKmsCall();
  const { env } = process;
  jest.replaceProperty(process, 'env', { HOME: '/nonexistent', AWS_EC2_METADATA_DISABLED: 'true' });
  await expect(call()).rejects.toMatchObject({ code: 'KMS_UNAVAILABLE' });
  jest.replaceProperty(process, 'env', env);
  await call();

  expect(signers).toEqual(['KEY1 token1']);
});
