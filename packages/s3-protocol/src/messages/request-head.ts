import { isBucketName } from './bucket-name';
import { parseControlAddress, withAccountOfHost } from './control-address';
import type { ControlAddress } from './control-address';
import { withHeaderParameters } from './headers/header-parameters';
import { parseHeaders } from './headers/headers';
import type { Headers } from './headers/headers';
import { checkKeyLength } from './object-key';
import { decodePercent } from './percent-encoding';
import { decodeQuery, splitQuery } from './query';
import type { Query, RawParameter } from './query';
import { resolveTarget } from './request-target';
import { S3Error } from './s3-error';

/** A parsed request line and headers. Parsing happens once, so all code sees the same values. */
export interface RequestHead {
  readonly method: string;
  /** The request path as received: not decoded, and without the query. */
  readonly rawPath: string;
  /** The query parameters as received: in order, and not decoded. */
  readonly rawQuery: readonly RawParameter[];
  readonly query: Query;
  /** The HTTP headers, plus those sent as query parameters, such as `?x-amz-acl=private`. */
  readonly headers: Headers;
  /** Only the real HTTP headers, without those from the query, for signature verification. */
  readonly receivedHeaders: Headers;
  readonly bucket: string | null;
  /** Exact key, percent-decoded once; null for bucket operations. */
  readonly key: string | null;
  /** The kind of an S3 Control request. Null for a request of S3. */
  readonly control: ControlAddress['control'] | null;
}

/** The unparsed method, URL and headers of an HTTP request. */
export interface RawRequest {
  readonly method: string;
  readonly url: string;
  readonly rawHeaders: readonly string[];
}

/**
 * Parses method, target and headers.
 *
 * @throws S3Error InvalidURI, InvalidBucketName, KeyTooLongError, InvalidArgument (a duplicate or
 *   an internal header, no Host), RequestHeaderSectionTooLarge.
 */
export function parseRequestHead(raw: RawRequest, domains: readonly string[]): RequestHead {
  const { method } = raw;
  const { url, headers: receivedHeaders } = resolveTarget(raw.url, parseHeaders(raw.rawHeaders));
  if (!url.startsWith('/')) throw new S3Error('InvalidURI');
  const questionMark = url.indexOf('?');
  const rawPath = questionMark < 0 ? url : url.slice(0, questionMark);
  const rawQuery = questionMark < 0 ? [] : splitQuery(url.slice(questionMark + 1));
  const query = decodeQuery(rawQuery);
  const host = requireHost(receivedHeaders);
  const hostBucket = bucketOfHost(host, domains);
  const said = withHeaderParameters(receivedHeaders, query);
  const headers = withAccountOfHost(said, { rawPath, host, hostBucket });
  const address = parseControl(rawPath, headers) ?? parseAddress(rawPath, hostBucket);
  return { method, rawPath, rawQuery, query, headers, receivedHeaders, ...address };
}

function requireHost(headers: Headers): string {
  const host = headers.get('host');
  if (host === undefined || host === '') {
    throw new S3Error('InvalidArgument', { ArgumentName: 'Host' }, { message: 'Missing Host' });
  }
  return host;
}

/** The bucket of a virtual-hosted-style request, or null for path style. */
export function bucketOfHost(host: string, domains: readonly string[]): string | null {
  const colon = host.endsWith(']') ? -1 : host.lastIndexOf(':');
  const name = (colon < 0 ? host : host.slice(0, colon)).toLowerCase();
  for (const domain of domains) {
    const start = name.length - domain.length - 1;
    if (start > 0 && name.endsWith(domain) && name.charCodeAt(start) === 0x2e) {
      return name.slice(0, start);
    }
  }
  return null;
}

/** The URL of the bucket of a request, in the style that the client has used (G-8). */
export function bucketUrlOf(
  { headers, bucket }: RequestHead,
  isSecure: boolean,
  domains: readonly string[],
): string {
  const host = headers.get('host') ?? '';
  const origin = `${isSecure ? 'https' : 'http'}://${host}`;
  return bucket === null || bucketOfHost(host, domains) !== null ? origin : `${origin}/${bucket}`;
}

/** True for a request to Azimuth's own API under `/_azimuth/`, which is no valid bucket name. */
export function isOwnRequest({ bucket, rawPath }: RequestHead): boolean {
  return bucket === null && rawPath.startsWith(OWN_PATH);
}

const OWN_PATH = '/_azimuth/';

type Address = Pick<RequestHead, 'bucket' | 'key' | 'control'>;

const NO_ADDRESS: Address = { bucket: null, key: null, control: null };

function parseControl(rawPath: string, headers: Headers): Address | null {
  const address = parseControlAddress(rawPath, headers);
  if (address === null) return null;
  const { control, bucket } = address;
  return { control, bucket: bucket === null ? null : requireBucket(bucket), key: null };
}

/** Extracts bucket and key. It splits before decoding, so `%2F` cannot end the bucket name. */
function parseAddress(rawPath: string, hostBucket: string | null): Address {
  if (hostBucket !== null) {
    return { bucket: requireBucket(hostBucket), key: parseKey(rawPath.slice(1)), control: null };
  }
  if (rawPath === '/' || rawPath === '/WriteGetObjectResponse' || rawPath.startsWith(OWN_PATH))
    return NO_ADDRESS;
  const slash = rawPath.indexOf('/', 1);
  const bucket = decodePercent(slash < 0 ? rawPath.slice(1) : rawPath.slice(1, slash));
  return {
    bucket: requireBucket(bucket),
    key: slash < 0 ? null : parseKey(rawPath.slice(slash + 1)),
    control: null,
  };
}

function parseKey(rawKey: string): string | null {
  if (rawKey === '') return null;
  const key = decodePercent(rawKey);
  checkKeyLength(key);
  return key;
}

function requireBucket(name: string): string {
  if (!isBucketName(name)) throw new S3Error('InvalidBucketName', { BucketName: name });
  return name;
}
