import * as sdk from '@aws-sdk/client-s3';
import { parseRequestHead, S3Error } from '@azimuth/s3-protocol';

import { routeRequest, ROUTES } from '../../src/http/router';
import { isRefused, OPERATIONS } from '../../src/s3/operations';

function route(
  method: string,
  url: string,
  headers: Readonly<Record<string, string>> = {},
): string {
  const rawHeaders = Object.entries({ host: '127.0.0.1', ...headers }).flat();
  return routeRequest(parseRequestHead({ method, url, rawHeaders }, ['localhost']));
}

function refusalOf(method: string, url: string): S3Error {
  try {
    throw new Error(`routed to ${route(method, url)}`);
  } catch (error) {
    if (error instanceof S3Error) return error;
    throw error;
  }
}

/** One input with everything that any operation needs. */
const EVERY_INPUT = {
  Bucket: 'bucket',
  Key: 'a/key',
  Body: 'bytes',
  UploadId: 'upload',
  PartNumber: 1,
  Id: 'id',
  CopySource: 'bucket/source',
  RenameSource: 'source',
  AnnotationName: 'note',
  RequestRoute: 'route',
  RequestToken: 'token',
  ObjectAttributes: ['ETag'],
  Expression: 'x',
  ExpressionType: 'SQL',
  Delete: { Objects: [{ Key: 'k' }] },
};

/** Inputs that would select another operation on the same path. */
const LEFT_OUT: Readonly<Record<string, readonly string[]>> = {
  ListBucketAnalyticsConfigurations: ['Id'],
  PutObject: ['CopySource'],
  UploadPart: ['CopySource'],
};

/**
 * Operations that send the same request as another one. That one is older, or belongs to another
 * endpoint.
 */
const ALIASES: Readonly<Record<string, string>> = { ListDirectoryBuckets: 'ListBuckets' };

type SdkCommand = new (input: object) => sdk.$Command<never, never, never>;

async function routeOfSdkRequest(name: string, Command: SdkCommand): Promise<string> {
  let routed = '';
  const client = new sdk.S3Client({
    region: 'us-east-1',
    endpoint: 'http://127.0.0.1:1',
    forcePathStyle: true,
    credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
    disableS3ExpressSessionAuth: true,
    requestHandler: {
      handle(request: {
        method: string;
        path: string;
        query: Record<string, string | string[] | null>;
        headers: Record<string, string>;
      }) {
        const query = Object.entries(request.query)
          .map(([key, value]) =>
            value == null ? key : `${key}=${encodeURIComponent(String(value))}`,
          )
          .join('&');
        routed = route(request.method, `${request.path}?${query}`, request.headers);
        return Promise.reject(new Error('routed'));
      },
    } as never,
    maxAttempts: 1,
  });
  const entries = Object.entries(EVERY_INPUT).filter(([key]) => !LEFT_OUT[name]?.includes(key));
  const command = new Command(Object.fromEntries(entries));
  await client.send(command as never).catch((error: unknown) => {
    if (routed === '') throw error;
  });
  return routed;
}

describe('routes', () => {
  const commands = Object.entries(sdk)
    .filter(([name, value]) => name.endsWith('Command') && typeof value === 'function')
    .filter(([name]) => !name.startsWith('$'))
    .map(
      ([name, value]) =>
        [name.slice(0, -'Command'.length), value as unknown as SdkCommand] as const,
    );

  it('knows about a hundred operations', () => {
    expect(commands.length).toBeGreaterThan(95);
  });

  it.each(commands)('leads the request of the SDK to %s', async (name, Command) => {
    expect(await routeOfSdkRequest(name, Command)).toBe(ALIASES[name] ?? name);
  });

  it('leads nowhere but to the operation table, and to every supported operation', () => {
    const routed = new Set(ROUTES.map((each) => each.operation));
    // The API model has no operation for browser form uploads.
    const unknown = [...routed].filter((name) => !OPERATIONS.has(name) && name !== 'PostObject');
    // Refused operations may have no route, so check only the supported ones.
    const supported = [...OPERATIONS.values()].filter((operation) => !isRefused(operation));

    expect(unknown).toEqual([]);
    for (const operation of supported) expect(routed).toContain(operation.name);
  });

  it.each([
    ['GET', '/', 'ListBuckets'],
    ['GET', '/?x-id=ListBuckets', 'ListBuckets'],
    ['GET', '/bucket', 'ListObjects'],
    ['GET', '/bucket/', 'ListObjects'],
    ['GET', '/bucket/?list-type=2&prefix=uploads', 'ListObjectsV2'],
    ['GET', '/bucket?unknown', 'ListObjects'],
    ['GET', '/bucket/k?partNumber=1', 'GetObject'],
    ['HEAD', '/bucket/k?partNumber=1&versionId=v', 'HeadObject'],
    ['PUT', '/bucket/k?partNumber=1&uploadId=u', 'UploadPart'],
    ['PUT', '/bucket/k?uploadId=u&partNumber=1&x-id=UploadPart', 'UploadPart'],
    ['GET', '/bucket?analytics', 'ListBucketAnalyticsConfigurations'],
    ['GET', '/bucket?inventory', 'ListBucketInventoryConfigurations'],
    ['GET', '/bucket?metrics', 'ListBucketMetricsConfigurations'],
    ['GET', '/bucket?intelligent-tiering', 'ListBucketIntelligentTieringConfigurations'],
    ['GET', '/bucket/k?annotation', 'ListObjectAnnotations'],
    ['POST', '/bucket', 'PostObject'],
    ['GET', '//', null],
  ])('%s %s is %s', (method, url, operation) => {
    if (operation === null) expect(refusalOf(method, url).code).toBe('InvalidBucketName');
    else expect(route(method, url)).toBe(operation);
  });

  it.each([
    ['POST', '/', 'MethodNotAllowed', 'GET, POST'],
    ['DELETE', '/', 'MethodNotAllowed', 'GET, POST'],
    ['POST', '/bucket?acl', 'MethodNotAllowed', 'GET, PUT'],
    ['PATCH', '/bucket/k', 'MethodNotAllowed', 'PUT, GET, HEAD, DELETE'],
    ['POST', '/bucket/k', 'MethodNotAllowed', 'PUT, GET, HEAD, DELETE'],
    ['PUT', '/bucket/k?uploads', 'MethodNotAllowed', 'POST'],
    ['HEAD', '/bucket/k?uploadId=u', 'MethodNotAllowed', 'GET, POST, DELETE, PUT'],
    ['PUT', '/bucket?delete', 'MethodNotAllowed', 'POST'],
  ])('refuses %s %s as %s and says what is allowed', (method, url, code, allow) => {
    const error = refusalOf(method, url);

    expect([error.code, error.status]).toEqual([code, 405]);
    expect(error.headers['allow']).toBe(allow);
  });

  it.each([
    ['PUT', '/bucket/k?partNumber=1'],
    ['PUT', '/bucket/k?uploadId=u'],
    ['GET', '/bucket?acl&policy'],
    ['PUT', '/bucket/k?uploadId=u&partNumber=1&acl'],
    ['GET', '/bucket?list-type=3'],
  ])('refuses %s %s, which could be mistaken for something else', (method, url) => {
    expect(refusalOf(method, url).code).toBe('InvalidArgument');
  });
});
