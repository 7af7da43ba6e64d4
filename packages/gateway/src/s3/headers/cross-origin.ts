import type { ClusterView } from '@azimuth/cluster-client';
import { bucketConfiguration, listItems, matchCors, S3Error } from '@azimuth/s3-protocol';
import type { CorsRequest, CorsRule, RequestHead, S3Response } from '@azimuth/s3-protocol';

type BucketLookup = Pick<ClusterView, 'bucket'>;

type CrossOriginRequest = Pick<RequestHead, 'method' | 'bucket' | 'key' | 'headers'>;

/** The Vary header, so that caches do not give the response for one origin to another. */
const CORS_VARY = 'Origin, Access-Control-Request-Headers, Access-Control-Request-Method';

export const CORS_METHODS: ReadonlySet<string> = new Set(['GET', 'PUT', 'POST', 'DELETE', 'HEAD']);
/** Limit on headers in a preflight, as each is matched to every rule. Browsers send far fewer. */
const REQUEST_HEADERS_MAX = 100;

/**
 * Handles a CORS preflight request, which needs no signature.
 *
 * @throws S3Error BadRequest, NoSuchBucket, AccessForbidden.
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/RESTOPTIONSobject.html
 */
export async function handlePreflight(
  request: CrossOriginRequest,
  buckets: BucketLookup,
): Promise<S3Response> {
  const { bucket: name, key, headers } = request;
  const origin = headers.get('origin') ?? '';
  if (origin === '') {
    throw badRequest('Insufficient information. Origin request header needed.');
  }
  const method = headers.get('access-control-request-method') ?? '';
  if (!CORS_METHODS.has(method)) {
    throw badRequest(`Invalid Access-Control-Request-Method: ${method === '' ? 'null' : method}`);
  }
  const requested = listItems(headers.get('access-control-request-headers')?.toLowerCase());
  if (requested.length > REQUEST_HEADERS_MAX) throw badRequest('Too many headers.');

  const detail = { Method: method, ResourceType: key === null ? 'BUCKET' : 'OBJECT' };
  if (name === null) {
    throw new S3Error('AccessForbidden', detail, { message: 'CORSResponse: Bucket not found' });
  }
  const bucket = await buckets.bucket(name);
  if (bucket === null) throw new S3Error('NoSuchBucket', { BucketName: name });
  const rules = bucketConfiguration(bucket, 'cors');
  if (rules === null) throw new S3Error('AccessForbidden', detail);
  const response = corsHeaders(rules, { origin, method, headers: requested });
  if (response === null) {
    const message =
      'CORSResponse: This CORS request is not allowed. This is usually because the evalution of ' +
      'Origin, request method / Access-Control-Request-Method or Access-Control-Request-Headers ' +
      "are not whitelisted by the resource's CORS spec.";
    throw new S3Error('AccessForbidden', detail, { message });
  }
  return { status: 200, headers: { ...response, 'content-length': '0' } };
}

function badRequest(message: string): S3Error {
  return new S3Error('BadRequest', {}, { message });
}

/**
 * Returns the CORS headers for a non-preflight response. Errors need them too, or the browser would
 * hide the reason from the page. Never throws, whatever the client sent.
 */
export async function crossOriginHeaders(
  request: CrossOriginRequest,
  buckets: BucketLookup,
  signal: AbortSignal,
): Promise<Readonly<Record<string, string>>> {
  const origin = request.headers.get('origin') ?? '';
  if (origin === '' || request.bucket === null || request.method === 'OPTIONS') return {};
  const bucket = await buckets.bucket(request.bucket, signal);
  const rules = bucket === null ? null : bucketConfiguration(bucket, 'cors');
  if (rules === null) return {};
  const method = request.headers.get('access-control-request-method') ?? request.method;
  return corsHeaders(rules, { origin, method, headers: [] }) ?? {};
}

/** The response headers when a rule allows the request; null when no rule does. */
export function corsHeaders(
  rules: readonly CorsRule[],
  request: CorsRequest,
): Record<string, string> | null {
  const match = matchCors(rules, request);
  if (match === null) return null;
  const { rule, origin } = match;
  const isEverybody = origin === '*';
  const headers: Record<string, string> = {
    'access-control-allow-origin': isEverybody ? '*' : request.origin,
    'access-control-allow-methods': rule.allowedMethods.join(', '),
    vary: CORS_VARY,
  };
  // Browsers reject credentials when the allowed origin is `*`.
  if (!isEverybody) headers['access-control-allow-credentials'] = 'true';
  if (request.headers.length > 0) {
    headers['access-control-allow-headers'] = request.headers.join(', ');
  }
  if (rule.exposeHeaders.length > 0) {
    headers['access-control-expose-headers'] = rule.exposeHeaders.join(', ');
  }
  if (rule.maxAgeSeconds !== null) {
    headers['access-control-max-age'] = String(rule.maxAgeSeconds);
  }
  return headers;
}
