/** JavaScript S3 clients against real processes. They share a cluster, but no bucket. */
import type { DevCluster } from '@azimuth/testkit';
import { startDevCluster } from '@azimuth/testkit';

import { awsSdkSuite } from './aws-sdk-suite';
import { browserFormSuite } from './browser-form-suite';
import { conditionalRaceSuite } from './conditional-race-suite';
import { minioClientSuite } from './minio-client-suite';

let cluster: DevCluster;

beforeAll(async () => {
  cluster = await startDevCluster({ args: ['--buckets', 'heard'] });
}, 180_000);

afterAll(() => cluster.stop());

describe('AWS SDK v3', () => awsSdkSuite(() => cluster));
describe('the MinIO client', () => minioClientSuite(() => cluster));
describe('forms of browsers', () => browserFormSuite(() => cluster));
describe('conditional writes raced by 16 clients', () => conditionalRaceSuite(() => cluster));
