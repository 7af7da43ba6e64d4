import { createHash } from 'node:crypto';

import {
  CreateBucketCommand,
  DeleteBucketPolicyCommand,
  GetBucketAclCommand,
  GetBucketPolicyCommand,
  GetBucketPolicyStatusCommand,
  GetObjectCommand,
  HeadBucketCommand,
  ListBucketMetricsConfigurationsCommand,
  ListBucketsCommand,
  PutBucketCorsCommand,
  PutBucketMetricsConfigurationCommand,
  PutBucketPolicyCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
} from '@aws-sdk/client-s3';
import type { S3Client } from '@aws-sdk/client-s3';

import { GetCallerIdentityCommand } from '@aws-sdk/client-sts';

import { CLUSTER_REGION, ClusterGateway, ROOT } from '../support/cluster-gateway';
import { signHeaders } from '../support/sigv4-signer';

let gateway: ClusterGateway;
let s3: S3Client;

beforeAll(async () => {
  gateway = await ClusterGateway.start();
  s3 = gateway.s3();
});

afterAll(() => gateway.close());

function signed(
  method: string,
  target: string,
  options: { readonly headers?: Record<string, string>; readonly body?: string } = {},
): Promise<Response> {
  const { headers = {}, body = '' } = options;
  const payloadHash = createHash('sha256').update(body).digest('hex');
  const all = signHeaders(
    { method, target, headers: { host: new URL(gateway.url).host, ...headers }, payloadHash },
    {
      accessKeyId: ROOT.accessKeyId,
      secretKey: ROOT.secretAccessKey,
      region: CLUSTER_REGION,
      timestamp: new Date().toISOString().replaceAll(/[-:]|\.\d+/g, ''),
    },
  );
  // `fetch` sets this header itself.
  const sent = Object.entries(all).filter(([name]) => name !== 'host');
  return fetch(`${gateway.url}${target}`, {
    method,
    headers: sent,
    ...(body === '' ? {} : { body }),
  });
}

describe('requests about buckets', () => {
  it('come and go through the SDK', async () => {
    const Bucket = 'through-the-sdk';
    await s3.send(new CreateBucketCommand({ Bucket }));
    expect(await s3.send(new HeadBucketCommand({ Bucket }))).toMatchObject({
      BucketRegion: CLUSTER_REGION,
    });
    const { Owner, Grants } = await s3.send(new GetBucketAclCommand({ Bucket }));
    expect(Grants).toEqual([
      { Grantee: { ...Owner, Type: 'CanonicalUser' }, Permission: 'FULL_CONTROL' },
    ]);
    const Policy = JSON.stringify({
      Version: '2012-10-17',
      Statement: [
        {
          Effect: 'Deny',
          Principal: '*',
          Action: 's3:GetObject',
          Resource: `arn:aws:s3:::${Bucket}/secret`,
        },
      ],
    });
    await s3.send(new PutBucketPolicyCommand({ Bucket, Policy }));
    expect((await s3.send(new GetBucketPolicyCommand({ Bucket }))).Policy).toBe(Policy);
    const { PolicyStatus } = await s3.send(new GetBucketPolicyStatusCommand({ Bucket }));
    expect(PolicyStatus).toEqual({ IsPublic: false });
    await s3.send(new PutObjectCommand({ Bucket, Key: 'secret', Body: 'x' }));
    const get = new GetObjectCommand({ Bucket, Key: 'secret' });
    await expect(s3.send(get)).rejects.toMatchObject({ name: 'AccessDenied' });
    await s3.send(new DeleteBucketPolicyCommand({ Bucket }));
    expect(await (await s3.send(get)).Body!.transformToString()).toBe('x');
    const VersioningConfiguration = { Status: 'Enabled' as const };
    await s3.send(new PutBucketVersioningCommand({ Bucket, VersioningConfiguration }));
    const put = await s3.send(new PutObjectCommand({ Bucket, Key: 'a', Body: 'x' }));
    expect(put.VersionId).toMatch(/^\w{32}$/);
    const MetricsConfiguration = { Id: 'all', Filter: { Prefix: 'a/' } };
    const metrics = { Bucket, Id: 'all', MetricsConfiguration };
    await s3.send(new PutBucketMetricsConfigurationCommand(metrics));
    const list = await s3.send(new ListBucketMetricsConfigurationsCommand({ Bucket }));
    expect(list).toMatchObject({
      IsTruncated: false,
      MetricsConfigurationList: [MetricsConfiguration],
    });
  });

  it('P-4: the root takes back a policy that shuts it out', async () => {
    const Bucket = 'shut-out';
    await s3.send(new CreateBucketCommand({ Bucket }));
    const Policy = JSON.stringify({
      Version: '2012-10-17',
      Statement: [
        {
          Effect: 'Deny',
          Principal: '*',
          Action: 's3:*',
          Resource: [`arn:aws:s3:::${Bucket}`, `arn:aws:s3:::${Bucket}/*`],
        },
      ],
    });
    await s3.send(new PutBucketPolicyCommand({ Bucket, Policy }));
    await expect(s3.send(new GetBucketAclCommand({ Bucket }))).rejects.toMatchObject({
      name: 'AccessDenied',
    });
    expect((await s3.send(new GetBucketPolicyCommand({ Bucket }))).Policy).toBe(Policy);
    await s3.send(new DeleteBucketPolicyCommand({ Bucket }));
    await s3.send(new GetBucketAclCommand({ Bucket }));
  });

  it('K-9: buckets are listed in pages', async () => {
    const names = ['page-a', 'page-b', 'page-c'];
    for (const Bucket of names) await s3.send(new CreateBucketCommand({ Bucket }));
    const found: (string | undefined)[] = [];
    let ContinuationToken: string | undefined;
    do {
      const input = { Prefix: 'page-', MaxBuckets: 2, ContinuationToken };
      const page = await s3.send(new ListBucketsCommand(input));
      expect(page.Buckets!.length).toBeLessThanOrEqual(2);
      found.push(...page.Buckets!.map(({ Name }) => Name));
      ({ ContinuationToken } = page);
    } while (ContinuationToken !== undefined);
    expect(found).toEqual(names);
    const elsewhere = new ListBucketsCommand({ BucketRegion: 'moon-1' });
    expect((await s3.send(elsewhere)).Buckets ?? []).toEqual([]);
  });
});

describe('Cross-origin requests', () => {
  const origin = 'http://page.test';
  const Bucket = 'cross-origin';

  beforeAll(async () => {
    await s3.send(new CreateBucketCommand({ Bucket }));
    const CORSRules = [
      {
        AllowedMethods: ['GET', 'PUT'],
        AllowedOrigins: [origin],
        AllowedHeaders: ['*'],
        ExposeHeaders: ['ETag'],
        MaxAgeSeconds: 60,
      },
    ];
    await s3.send(new PutBucketCorsCommand({ Bucket, CORSConfiguration: { CORSRules } }));
  });

  it('Q-1: a preflight needs no signature', async () => {
    const headers = {
      origin,
      'access-control-request-method': 'PUT',
      'access-control-request-headers': 'content-type,x-amz-date',
    };
    const response = await fetch(`${gateway.url}/${Bucket}/a/b`, { method: 'OPTIONS', headers });
    expect(response.status).toBe(200);
    expect(Object.fromEntries(response.headers)).toMatchObject({
      'access-control-allow-origin': origin,
      'access-control-allow-methods': 'GET, PUT',
      'access-control-allow-headers': 'content-type, x-amz-date',
      'access-control-expose-headers': 'ETag',
      'access-control-max-age': '60',
      'access-control-allow-credentials': 'true',
      vary: 'Origin, Access-Control-Request-Headers, Access-Control-Request-Method',
    });
    expect(response.headers.get('x-amz-request-id')).toMatch(/^[0-9A-F]{16}$/);
    const refused = await fetch(`${gateway.url}/${Bucket}`, {
      method: 'OPTIONS',
      headers: { ...headers, origin: 'http://other.test' },
    });
    expect(refused.status).toBe(403);
    expect(await refused.text()).toContain('<Code>AccessForbidden</Code>');
    expect((await fetch(gateway.url, { method: 'OPTIONS' })).status).toBe(400);
  });

  it('Q-2: errors carry the headers, so that a browser shows them', async () => {
    for (const [status, call] of [
      [403, fetch(`${gateway.url}/${Bucket}/a`, { headers: { origin } })],
      [404, signed('GET', `/${Bucket}/missing`, { headers: { origin } })],
      [501, signed('GET', `/${Bucket}?session`, { headers: { origin } })],
      [200, signed('GET', `/${Bucket}?location`, { headers: { origin } })],
    ] as const) {
      const response = await call;
      expect([response.status, response.headers.get('access-control-allow-origin')]).toEqual([
        status,
        origin,
      ]);
    }
    const other = await signed('GET', `/${Bucket}`, { headers: { origin: 'http://other.test' } });
    expect(other.headers.get('access-control-allow-origin')).toBeNull();
  });
});

describe('S3 Control', () => {
  const target = '/v20180820/configuration/publicAccessBlock';
  const body =
    '<PublicAccessBlockConfiguration xmlns="http://awss3control.amazonaws.com/doc/2018-08-20/">' +
    '<BlockPublicAcls>true</BlockPublicAcls><IgnorePublicAcls>true</IgnorePublicAcls>' +
    '<BlockPublicPolicy>true</BlockPublicPolicy>' +
    '<RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>';

  it("P-5: the account's own Block Public Access is put, read and deleted", async () => {
    const identity = await gateway.sts().send(new GetCallerIdentityCommand({}));
    const headers = { 'x-amz-account-id': identity.Account! };
    expect((await signed('GET', target, { headers })).status).toBe(404);
    expect((await signed('PUT', target, { headers, body })).status).toBe(200);
    const read = await signed('GET', target, { headers });
    expect([read.status, (await read.text()).replace(/^.*\n/, '')]).toEqual([200, body]);
    expect((await signed('DELETE', target, { headers })).status).toBe(204);
    expect((await signed('GET', target, { headers })).status).toBe(404);
    const other = { 'x-amz-account-id': '999999999999' };
    expect((await signed('PUT', target, { headers: other, body })).status).toBe(403);
    expect((await fetch(`${gateway.url}${target}`, { headers })).status).toBe(403);
  });

  it('its path without the header is an object', async () => {
    const response = await signed('GET', target);
    expect(await response.text()).toContain('<Code>NoSuchBucket</Code>');
  });
});

describe('what we do not know', () => {
  const OBJECT = '/unknown/k';
  const responseTo = async (...call: Parameters<typeof signed>): Promise<[number, string]> => {
    const response = await signed(...call);
    const text = await response.text();
    return [response.status, /<Code>(.*?)</.exec(text)?.[1] ?? text];
  };
  beforeAll(() => signed('PUT', '/unknown'));
  beforeEach(() => signed('PUT', OBJECT, { body: 'old' }));

  it.each([
    ['PUT', '?future', {}],
    ['PUT', '?append&position=3', {}],
    ['PUT', '?policy', {}],
    ['PUT', '?content-future', {}],
    ['PUT', '?content-range=bytes%200-2%2F9', {}],
    ['GET', '?future&uploadId=u', {}],
    ['GET', '?uploadId=u&partNumber=1', {}],
    ['GET', '?part&uploadId=u&partNumber=1&future', {}],
    ['PUT', '?tagging', { 'if-match': '' }],
    ['PUT', '', { 'x-amz-copy-source': OBJECT, 'x-amz-checksum-crc32': 'AAAAAA==' }],
    ['DELETE', '', { 'x-amz-object-lock-legal-hold': 'ON' }],
    ['DELETE', '?future=1', {}],
    ['DELETE', '?partNumber=1', {}],
    ['DELETE', '?annotationName=a', {}],
    ['PUT', '?x-amz-object-lock-future=ON', {}],
    ['DELETE', '', { 'x-amz-object-lock-event-hold': 'ON' }],
    ['PUT', '', { 'x-amz-server-side-encryption-future': '1' }],
    ['PUT', '', { 'x-amz-checksum-future': '1' }],
    ['PUT', '', { 'x-amz-grant-future': '1' }],
    ['PUT', '', { 'x-amz-copy-source-future': '1' }],
    ['PUT', '', { 'x-amz-future-offset': '1' }],
    ['PUT', '', { 'x-amz-if-match-size': '1' }],
    ['PUT', '', { 'x-amz-rename-source': 'other' }],
    ['DELETE', '', { 'if-future': '1' }],
    ['DELETE', '', { 'x-amz-object-if-match': '"other"' }],
  ])('G-16, G-17: %s %s %j is refused and changes nothing', async (method, query, headers) => {
    expect(await responseTo(method, OBJECT + query, { headers })).toEqual([501, 'NotImplemented']);
    expect(await responseTo('GET', OBJECT)).toEqual([200, 'old']);
  });

  it('G-16, G-17: harmless parameters and headers keep working', async () => {
    const headers = { 'x-amz-future-hint': '1' };
    await signed('PUT', `${OBJECT}?x-id=PutObject&x-user=a`, { headers, body: 'new' });
    expect(await responseTo('GET', `${OBJECT}?1766620800&v=2`, { headers })).toEqual([200, 'new']);
  });

  it.each(['If-None-Match=%2A', 'If-Match=other', 'if-none-match=%2A'])(
    'C-5, C-6: a write obeys %s in its query',
    async (query) => {
      expect(await responseTo('PUT', `${OBJECT}?${query}`)).toEqual([412, 'PreconditionFailed']);
    },
  );

  it.each([
    ['PUT', '', { 'if-match': '' }, 'PreconditionFailed'],
    ['PUT', '?If-Match=', {}, 'PreconditionFailed'],
    ['DELETE', '', { 'if-match': '' }, 'PreconditionFailed'],
    ['PUT', '?If-None-Match=&If-None-Match=%2A', {}, 'InvalidArgument'],
    ['PUT', '?Content-MD5=AAAAAAAAAAAAAAAAAAAAAA%3D%3D', {}, 'BadDigest'],
    ['PUT', '', { 'x-amz-checksum-algorithm': 'FOO' }, 'InvalidRequest'],
    [
      'PUT',
      '',
      { 'x-amz-checksum-algorithm': 'SHA1', 'x-amz-checksum-crc32': 'AAAAAA==' },
      'InvalidRequest',
    ],
    [
      'PUT',
      '',
      { 'x-amz-copy-source': OBJECT, 'x-amz-copy-source-if-match': '' },
      'PreconditionFailed',
    ],
  ])('C-12, G-17: %s %s %j gets %s', async (method, query, headers, code) => {
    expect((await responseTo(method, OBJECT + query, { headers }))[1]).toBe(code);
    expect(await responseTo('GET', OBJECT)).toEqual([200, 'old']);
  });

  it('C-12: a read ignores an empty If-Match, and a write other empty headers', async () => {
    expect((await signed('HEAD', OBJECT, { headers: { 'if-match': '' } })).status).toBe(200);
    const headers = { 'if-none-match': '', 'x-amz-checksum-algorithm': '' };
    expect((await signed('PUT', OBJECT, { headers })).status).toBe(200);
    expect((await signed('DELETE', OBJECT, { headers: { 'x-amz-acl': '' } })).status).toBe(204);
  });

  it('computes the checksum that a PUT only names', async () => {
    const headers = { 'x-amz-checksum-algorithm': 'CRC32' };
    const response = await signed('PUT', OBJECT, { headers, body: '123456789' });
    expect(response.headers.get('x-amz-checksum-crc32')).toBe('y/Q5Jg==');
  });

  it.each([
    '/?prefix=%00',
    '/unknown?prefix=%00&delimiter=%01&marker=%02',
    '/unknown?list-type=2&start-after=a%00',
    '/unknown?versions&prefix=%00&key-marker=%00',
    '/unknown?uploads&prefix=%00&key-marker=%00&upload-id-marker=%00',
  ])('the listing %s quotes control characters as valid XML', async (target) => {
    const [status, text] = await responseTo('GET', target);
    expect([status, text.includes('\ufffd'), text.includes('&#x')]).toEqual([200, true, false]);
  });

  it('an error that quotes a control character is valid XML', async () => {
    const text = await (await signed('GET', `${OBJECT}%00`)).text();
    expect(text).toContain('<Key>k\ufffd</Key>');
    expect(text).not.toContain('&#x0;');
  });

  // Hadoop S3A 3.5 corrects its region by this header.
  it.each(['GET', 'PUT', 'HEAD'])('G-2: a refused %s names the region', async (method) => {
    const response = await fetch(gateway.url + OBJECT, { method });
    expect(response.headers.get('x-amz-bucket-region')).toBe(CLUSTER_REGION);
  });

  // Matches AWS's behaviour as recorded in December 2026.
  it('refuses the bypass of a retention in a bucket without Object Lock', async () => {
    const headers = { 'x-amz-bypass-governance-retention': 'true' };
    expect(await responseTo('DELETE', OBJECT, { headers })).toEqual([400, 'InvalidArgument']);
  });

  // The last row is how Ceph's s3-tests empty each bucket.
  it.each([
    ['<Object><Key>k</Key></Object><Quiet>true</Quiet>', 400],
    ['<Object><Key>k</Key><VersionId>null</VersionId></Object>', 400],
    ['<Object><Key>k</Key><VersionId>null</VersionId></Object><Quiet>true</Quiet>', 200],
  ])(
    'responds to the bypass in DeleteObjects of %s without Object Lock with %d',
    async (list, status) => {
      const body = `<Delete>${list}</Delete>`;
      const md5 = createHash('md5').update(body).digest('base64');
      const headers = { 'x-amz-bypass-governance-retention': 'true', 'content-md5': md5 };
      const bucket = OBJECT.slice(0, OBJECT.indexOf('/', 1));
      expect((await signed('POST', `${bucket}?delete`, { headers, body })).status).toBe(status);
    },
  );

  it('takes a tagging document without a TagSet for no tags', async () => {
    await signed('PUT', OBJECT, { headers: { 'x-amz-tagging': 'a=1' } });
    expect(await responseTo('PUT', `${OBJECT}?tagging`, { body: '<Tagging/>' })).toEqual([200, '']);
    expect((await responseTo('GET', `${OBJECT}?tagging`))[1]).toContain('<TagSet></TagSet>');
  });

  it('gives new objects the default storage class of the bucket, unless they name one', async () => {
    const classOf = async (headers = {}): Promise<string | null> => {
      await signed('PUT', OBJECT, { headers });
      return (await signed('HEAD', OBJECT)).headers.get('x-amz-storage-class');
    };
    const target = '/unknown?default-storage-class';
    const [, absent] = await responseTo('GET', target);
    expect(absent).toContain('<DefaultStorageClass>STANDARD<');
    const put = (name: string) =>
      responseTo('PUT', target, { body: absent.replace('STANDARD', name) });
    expect(await put('GLACIER')).toEqual([400, 'MalformedXML']);
    expect(await put('INTELLIGENT_TIERING')).toEqual([200, '']);
    expect(await classOf()).toBe('INTELLIGENT_TIERING');
    expect(await classOf({ 'x-amz-storage-class': 'STANDARD' })).toBeNull();
  });
});
