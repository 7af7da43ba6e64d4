import { createHmac } from 'node:crypto';

import { Authenticator, clusterRootPrincipal } from '@azimuth/iam';
import { parseRequestHead, S3Error } from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

import { routeRequest, ROUTES } from '../../src/http/router';

/**
 * URLs that boto3 1.45.3 presigned with its defaults for `us-east-1` (Signature Version 2), with
 * `client.generate_presigned_url`, the key `dir/a b+é` and the time 2026-01-02T03:04:05Z. `$`
 * stands for the key id, and the common end of the URLs is left out.
 */
const KEY = '/bucket/dir/a%20b%2B%C3%A9';
const URLS: readonly (readonly [method: string, operation: string, url: string])[] = [
  ['GET', 'GetObject', `${KEY}?AWSAccessKeyId=$&Signature=njTCAnGsfod7%2BAP4I%2BSi0olPNZA%3D`],
  [
    'GET',
    'GetObject',
    `${KEY}?versionId=null&response-content-disposition=attachment%3B%20filename%3D%22%C3` +
      '%A9.txt%22&AWSAccessKeyId=$&Signature=du7OfcnP4ZTvXMWIvn0yANDqT0o%3D',
  ],
  [
    'PUT',
    'PutObject',
    `${KEY}?AWSAccessKeyId=$&Signature=CrNmdu%2Fucb3vIXHhSfUbr0iUM0s%3D&content-type=text` +
      '%2Fplain&content-md5=XrY7u%2BAe7tCTyyK7j1rNww%3D%3D&x-amz-acl=private&x-amz-meta-col' +
      'our=blue%20%20green&x-amz-storage-class=STANDARD_IA',
  ],
  [
    'PUT',
    'PutObject',
    `${KEY}?AWSAccessKeyId=$&Signature=XbIehT4BMTr2415yEaa%2BPmgnUTU%3D&x-amz-sdk-checksu` +
      'm-algorithm=SHA256',
  ],
  [
    'PUT',
    'CopyObject',
    `${KEY}?AWSAccessKeyId=$&Signature=HzW%2FEgJxTTKgdlQI%2BaKvjlySqQQ%3D&x-amz-copy-sour` +
      'ce=bucket%2Fdir%2Fa%2520b%252B%25C3%25A9',
  ],
  [
    'PUT',
    'UploadPart',
    `${KEY}?partNumber=1&uploadId=x&AWSAccessKeyId=$&Signature=RRwN1c63rEpNoT7vudJep76N3%` +
      '2BA%3D',
  ],
  [
    'GET',
    'GetObjectTagging',
    `${KEY}?tagging&AWSAccessKeyId=$&Signature=LWZlO1pYCqPIEZYAwXwZw9VqjtQ%3D`,
  ],
  [
    'DELETE',
    'DeleteObject',
    `${KEY}?AWSAccessKeyId=$&Signature=QuuRTWxESFsfgKi8f%2FEUn79xsGw%3D&x-amz-expected-bu` +
      'cket-owner=111111111111',
  ],
  [
    'GET',
    'ListObjectsV2',
    '/bucket?list-type=2&prefix=a%2F&encoding-type=url&AWSAccessKeyId=$&Signature=yG58PC5' +
      'yFZO1a8OKkiAYIYn42ro%3D',
  ],
  [
    'GET',
    'ListObjectVersions',
    '/bucket?versions&encoding-type=url&AWSAccessKeyId=$&Signature=Gm0XOKHMzoq0zzsLxS1of3' +
      '6ev%2Bo%3D',
  ],
  ['GET', 'ListBuckets', '/?AWSAccessKeyId=$&Signature=%2BTUvY0%2FyRZIarhSt8zri7pPDdj0%3D'],
  ['HEAD', 'HeadBucket', '/bucket?AWSAccessKeyId=$&Signature=O3EiPSMGLK7%2BNxfgQerYOlC7Crs%3D'],
];
const SIGNATURE_OF_KEY = 'AWSAccessKeyId=$&Signature=njTCAnGsfod7%2BAP4I%2BSi0olPNZA%3D';

const KEY_ID = 'AKIAIOSFODNN7EXAMPLE';
const SECRET = 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY';
const EXPIRES = 1_767_326_645;

function headOf(
  method: string,
  url: string,
  { host = 's3.example.test:9000', headers = [] as readonly string[] } = {},
): RequestHead {
  const target = `${url.replace('$', KEY_ID)}&Expires=${EXPIRES}`;
  const raw = { method, url: target, rawHeaders: ['Host', host, ...headers] };
  return parseRequestHead(raw, ['s3.example.test']);
}

async function codeOf(
  head: RequestHead,
  nowMs = EXPIRES * 1000 - 1,
  token = null as string | null,
) {
  const principal = clusterRootPrincipal('cluster');
  const store = {
    lookup(accessKeyId: string, sessionToken: string | null) {
      if (sessionToken !== token) throw new S3Error('InvalidToken');
      return { accessKeyId, secretKey: SECRET, principal };
    },
  };
  try {
    await new Authenticator(store, 'us-east-1').authenticate(head, nowMs);
    return 'accepted';
  } catch (error) {
    if (error instanceof S3Error) return error.code;
    throw error;
  }
}

describe('URLs as boto3 presigns them', () => {
  it.each(URLS)('%s %s', async (method, operation, url) => {
    const head = headOf(method, url);
    expect(await codeOf(head)).toBe('accepted');
    expect(routeRequest(head)).toBe(operation);
  });

  it('are good for the bucket in the host too', async () => {
    const host = 'bucket.s3.example.test:9000';
    const head = headOf('GET', `/dir/a%20b%2B%C3%A9?${SIGNATURE_OF_KEY}`, { host });
    expect(await codeOf(head)).toBe('accepted');
  });

  it('carry the token of a session', async () => {
    const signed = '/bucket/k?AWSAccessKeyId=$&Signature=Oi90c4O9F6uNOVGfpTakCE0LkcY%3D';
    const url = `${signed}&x-amz-security-token=a%2Btoken%2F%3D`;
    const nowMs = EXPIRES * 1000 - 1;
    expect(await codeOf(headOf('GET', url), nowMs, 'a+token/=')).toBe('accepted');
    expect(await codeOf(headOf('GET', signed), nowMs)).toBe('SignatureDoesNotMatch');
  });

  it('end with their time, and are good for nothing else', async () => {
    const url = `${KEY}?${SIGNATURE_OF_KEY}`;
    expect(await codeOf(headOf('GET', url), EXPIRES * 1000 + 1)).toBe('AccessDenied');
    const others: readonly (readonly [string, string, readonly string[]])[] = [
      ['PUT', url, []],
      ['GET', `${url}&versionId=null`, []],
      ['GET', `${url}&acl`, []],
      ['GET', `${url}&response-content-type=text%2Fhtml`, []],
      ['GET', `${url}&x-amz-checksum-mode=ENABLED`, []],
      ['GET', `${url}&content-type=text%2Fhtml`, []],
      ['GET', url, ['x-amz-checksum-mode', 'ENABLED']],
      ['GET', url, ['content-type', 'text/html']],
    ];
    for (const [method, changed, headers] of others) {
      const head = headOf(method, changed, { headers });
      expect(await codeOf(head)).toBe('SignatureDoesNotMatch');
    }
  });
});

describe('G-21: a signature of Version 2 authorizes one operation', () => {
  const PATHS: Record<string, string> = { service: '/', bucket: '/bucket', object: '/bucket/k' };

  function credentialsFor(method: string, signedText: string): string {
    const hmac = createHmac('sha1', SECRET).update(`${method}\n\n\n${EXPIRES}\n${signedText}`);
    return `AWSAccessKeyId=$&Signature=${encodeURIComponent(hmac.digest('base64'))}`;
  }

  const selected = ROUTES.filter(({ subresource }) => !['', 'list-type'].includes(subresource));

  it.each(selected)('$operation needs its selector signed', async (route) => {
    const { method, scope, subresource, parameter = subresource } = route;
    const path = PATHS[scope]!;
    const codeWith = (signedText: string) =>
      codeOf(headOf(method, `${path}?${parameter}&${credentialsFor(method, signedText)}`));
    expect(await codeWith(path)).toBe('SignatureDoesNotMatch');
    expect(await codeWith(`${path}?${parameter}`)).toBe('accepted');
  });

  it.each([
    ['/bucket/k', 'id=5&session=1&_=7', 'accepted'],
    [
      '/bucket/k?response-content-disposition=R&D',
      'response-content-disposition=R%26D',
      'accepted',
    ],
    [
      '/bucket/k?response-expires=0&versionId=null',
      'response-expires=0%26versionId%3Dnull',
      'InvalidArgument',
    ],
    ['x-amz-date:0\nx-amz-meta-a:b\n/bucket/k', 'x-amz-date=0%0Ax-amz-meta-a:b', 'InvalidArgument'],
  ])('signed as %j and sent with %s: %s', async (signedText, query, expected) => {
    const url = `/bucket/k?${query}&${credentialsFor('GET', signedText)}`;
    expect(await codeOf(headOf('GET', url))).toBe(expected);
  });
});
