import { systemClock } from '@azimuth/common';
import { accessOf, ANONYMOUS } from '@azimuth/iam';
import { parseXml } from '@azimuth/s3-protocol';

import { texts } from '../../../../gateway/test/s3/harness';
import type { AccountGateway } from './account-gateway';
import { BUCKET, EVERYTHING, GuardedBucket } from './guarded-bucket';

const OBJECTS = `arn:aws:s3:::${BUCKET}/*`;
const ANYBODY = { Effect: 'Allow', Principal: '*', Resource: OBJECTS };

describe('work that nobody may cause in vain', () => {
  let bucket: GuardedBucket;
  let gateway: AccountGateway;

  beforeAll(async () => {
    bucket = await GuardedBucket.start();
    ({ gateway } = bucket);
  });

  beforeEach(() => bucket.reset());

  afterAll(() => gateway.close());

  const codeOf = async (method: string, target: string): Promise<string | undefined> => {
    const response = await gateway.call('nobody', { method, target, body: 'no document' });
    return /<Code>(\w+)/.exec(response.body.toString())?.[1];
  };

  it.each([
    ['POST', `/${BUCKET}?delete`, 's3:DeleteObject'],
    ['POST', `/${BUCKET}?delete`, 's3:DeleteObjectVersion'],
    ['PUT', `/${BUCKET}/key?tagging`, 's3:PutObjectTagging'],
    ['PUT', `/${BUCKET}?versioning`, 's3:PutBucketVersioning'],
    ['POST', `/${BUCKET}/key?uploadId=x`, 's3:PutObject'],
  ])(
    '%s %s: a document is parsed for whoever %s may be allowed to',
    async (method, target, Action) => {
      expect(await codeOf(method, target)).toBe('AccessDenied');
      await bucket.setPolicy({ ...ANYBODY, Action: 's3:GetObject' });
      expect(await codeOf(method, target)).toBe('AccessDenied');
      const Resource = Action.includes('Bucket') ? `arn:aws:s3:::${BUCKET}` : OBJECTS;
      await bucket.setPolicy({ ...ANYBODY, Action, Resource });
      expect(await codeOf(method, target)).not.toBe('AccessDenied');
    },
  );

  it('a user with a key is told about each object', async () => {
    const body = '<Delete><Object><Key>key</Key></Object></Delete>';
    const response = await gateway.call('alice', {
      method: 'POST',
      target: `/${BUCKET}?delete`,
      body,
    });
    expect(texts(parseXml(response.body), 'Error', 'Code')).toEqual(['AccessDenied']);
  });

  it('the worst policy and 1,000 keys that nearly match', async () => {
    const long = 'a'.repeat(1000);
    const Resource = Array.from(
      { length: 90 },
      (_, index) => `${OBJECTS}${'a*'.repeat(70)}b${index}`,
    );
    await gateway.allow('alice', EVERYTHING);
    await bucket.setPolicy({ ...ANYBODY, Effect: 'Deny', Action: 's3:DeleteObject', Resource });
    const keys = Array.from(
      { length: 1000 },
      (_, index) => `<Object><Key>${long}${index}</Key></Object>`,
    );
    const body = `<Delete>${keys.join('')}</Delete>`;
    const response = await gateway.call('alice', {
      method: 'POST',
      target: `/${BUCKET}?delete`,
      body,
    });
    expect(texts(parseXml(response.body), 'Deleted', 'Key')).toHaveLength(1000);
  });
});

describe('the many decisions of one request', () => {
  it('let others run in between', async () => {
    let decided = 0;
    const isAllowed = (): boolean => {
      decided += 1;
      return true;
    };
    const facts = {
      sourceIp: '',
      isSecure: true,
      nowMs: 0,
      signature: null,
      headers: new Map(),
      query: new Map(),
    };
    const access = accessOf({ isAllowed }, ANONYMOUS, facts, systemClock);
    const target = { bucket: null, bucketName: null, key: null, versionId: null };
    const all = Promise.all(
      Array.from({ length: 100 }, () => access.isAllowed('s3:DeleteObject', target)),
    );
    const turns: number[] = [];
    while (decided < 100) {
      await new Promise((resolve) => {
        setImmediate(resolve);
      });
      turns.push(decided - turns.reduce((sum, count) => sum + count, 0));
    }
    expect(Math.max(...turns)).toBeLessThanOrEqual(16);
    expect(await all).toEqual(Array.from({ length: 100 }, () => true));
  });
});
