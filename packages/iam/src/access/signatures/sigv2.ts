import { createHash, createHmac, timingSafeEqual } from 'node:crypto';

import { decodePercent, invalidArgument, S3Error } from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

import { requestExpired, requireNoSkew } from './signature-checks';
import type { AuthMechanism } from './signed-request';

/**
 * Signature Version 2, which SDKs still use for presigned URLs, and old clients in headers. It
 * covers neither the body nor ordinary headers, and only certain query parameters.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/RESTAuthentication.html
 */
export interface SignatureV2 {
  readonly accessKeyId: string;
  /** The HMAC-SHA1 signature in base64. */
  readonly signature: string;
  /** The date in the string to sign: `Date`, a URL's `Expires`, or empty with `x-amz-date`. */
  readonly dateLine: string;
  /** When the request was signed. Null when the request has only an expiry time. */
  readonly timestampMs: number | null;
}

/** Signed query parameters: those that AWS documents, and others that its SDKs sign too. */
const SIGNED_PARAMETERS: ReadonlySet<string> = new Set([
  'accelerate',
  'acl',
  'analytics',
  'cors',
  'defaultObjectAcl',
  'delete',
  'inventory',
  'lifecycle',
  'location',
  'logging',
  'metrics',
  'notification',
  'object-lock',
  'partNumber',
  'policy',
  'replication',
  'requestPayment',
  'response-cache-control',
  'response-content-disposition',
  'response-content-encoding',
  'response-content-language',
  'response-content-type',
  'response-expires',
  'restore',
  'select',
  'select-type',
  'storageClass',
  'tagging',
  'torrent',
  'uploadId',
  'uploads',
  'versionId',
  'versioning',
  'versions',
  'website',
]);

/**
 * Query parameters that select an operation or its target, but postdate the SigV2 specification.
 * They must be signed too (G-21), or a presigned PutObject URL could be used with `&retention`.
 * `list-type` is exempt: ListObjects V1 and V2 need the same permission and return the same keys.
 */
const NEWER_SELECTORS: Readonly<Record<'object' | 'other', ReadonlySet<string>>> = {
  object: new Set([
    'annotation',
    'annotationName',
    'attributes',
    'encryption',
    'legal-hold',
    'part',
    'renameObject',
    'retention',
  ]),
  other: new Set([
    'abac',
    'default-storage-class',
    'encryption',
    'events',
    'id',
    'intelligent-tiering',
    'metadataAnnotationTable',
    'metadataConfiguration',
    'metadataInventoryTable',
    'metadataJournalTable',
    'metadataTable',
    'ownershipControls',
    'policyStatus',
    'publicAccessBlock',
    'session',
    'tagKeys',
  ]),
};

function isNewerSelector(name: string, { key }: RequestHead): boolean {
  return NEWER_SELECTORS[key === null ? 'other' : 'object'].has(name);
}

function isSignedParameter(name: string, head: RequestHead): boolean {
  return SIGNED_PARAMETERS.has(name) || isNewerSelector(name, head);
}

/** Advice for the sender of a wrong signature, as elements of the error document. */
export function mismatchHintV2(head: RequestHead): { readonly Hint?: string } {
  const name = [...head.query.keys()].find((each) => isNewerSelector(each, head));
  if (name === undefined) return {};
  return { Hint: `The signature must cover the parameter ${name}. Use Signature Version 4.` };
}

/**
 * Rejects query values that allow tampering. SigV2 signs values joined without escaping, so an
 * attacker could disable a signed parameter or header by folding it into the preceding value.
 */
function refuseAmbiguousValues(head: RequestHead): void {
  const isSigned = (pair: string): boolean => isSignedParameter(pair.split('=', 1)[0] ?? '', head);
  for (const [name, value] of head.query) {
    const isAmbiguous = isSignedParameter(name, head)
      ? value.split('&').slice(1).some(isSigned)
      : /^x-amz-/i.test(name) && value.includes('\n');
    if (isAmbiguous) throw invalidArgument('This value needs Signature Version 4', name, value);
  }
}

/**
 * Parses a SigV2 signature and checks its time.
 * @throws S3Error AccessDenied (incomplete or expired), RequestTimeTooSkewed, InvalidArgument
 */
export function parseSignatureV2(
  head: RequestHead,
  mechanism: AuthMechanism,
  nowMs: number,
): SignatureV2 {
  refuseAmbiguousValues(head);
  return mechanism === 'header' ? parseHeader(head, nowMs) : parseQuery(head, nowMs);
}

function parseHeader({ headers }: RequestHead, nowMs: number): SignatureV2 {
  const authorization = headers.get('authorization') ?? '';
  const match = /^AWS ([^:]+):([A-Za-z0-9+/]{27}=)$/.exec(authorization);
  if (match === null) {
    throw invalidArgument(
      'AWS authorization header is invalid. Expected AwsAccessKeyId:signature, got something else.',
      'Authorization',
      '',
    );
  }
  const amzDate = headers.get('x-amz-date');
  const text = amzDate ?? headers.get('date') ?? '';
  const timestampMs = Date.parse(text);
  if (Number.isNaN(timestampMs) || timestampMs < 0) {
    throw denied('AWS authentication requires a valid Date or x-amz-date header');
  }
  requireNoSkew(text, timestampMs, nowMs);
  const [, accessKeyId = '', signature = ''] = match;
  const dateLine = amzDate === undefined ? text : '';
  return { accessKeyId, signature, dateLine, timestampMs };
}

function parseQuery({ query }: RequestHead, nowMs: number): SignatureV2 {
  const accessKeyId = query.get('AWSAccessKeyId') ?? '';
  const signature = query.get('Signature') ?? '';
  const expires = query.get('Expires') ?? '';
  if (accessKeyId === '' || signature === '' || expires === '') {
    throw denied(
      'Query-string authentication requires the Signature, Expires and AWSAccessKeyId parameters',
    );
  }
  if (!/^\d{1,11}$/.test(expires)) throw denied(`Invalid date (should be seconds since epoch)`);
  const expiresMs = Number(expires) * 1000;
  if (nowMs > expiresMs) throw requestExpired(expiresMs, nowMs, null);
  return { accessKeyId, signature, dateLine: expires, timestampMs: null };
}

function denied(message: string): S3Error {
  return new S3Error('AccessDenied', {}, { message });
}

/**
 * Verifies a SigV2 signature in constant time. A bucket path may be signed with a trailing slash:
 * the AWS SDK for Python signs `/bucket/` and requests `/bucket`.
 */
export function isSignatureV2(signed: SignatureV2, head: RequestHead, secretKey: string): boolean {
  const { signature } = signed;
  if (isSignedByV2(stringToSignV2(signed, head), signature, secretKey)) return true;
  if (head.bucket === null || head.key !== null || head.rawPath.endsWith('/')) return false;
  const withSlash = stringToSignV2(signed, { ...head, rawPath: `${head.rawPath}/` });
  return isSignedByV2(withSlash, signature, secretKey);
}

/** True if `signature` is the SigV2 signature of `text`. Compares in constant time. */
export function isSignedByV2(text: string, signature: string, secretKey: string): boolean {
  const expected = createHmac('sha1', secretKey).update(text, 'latin1').digest('base64');
  // Hash both signatures, because `timingSafeEqual` needs inputs of equal length.
  const digest = (value: string): Buffer => createHash('sha256').update(value, 'latin1').digest();
  return timingSafeEqual(digest(expected), digest(signature));
}

export function stringToSignV2(signed: SignatureV2, head: RequestHead): string {
  const { headers, method } = head;
  return [
    method,
    headers.get('content-md5') ?? '',
    headers.get('content-type') ?? '',
    signed.dateLine,
    `${amzHeaderLines(head)}${canonicalResource(head)}`,
  ].join('\n');
}

/** Returns every `x-amz-` header, and the query parameters that stand for such headers. */
function amzHeaderLines({ headers, query }: RequestHead): string {
  const lines = new Map<string, string>();
  for (const [name, value] of headers) if (name.startsWith('x-amz-')) lines.set(name, value.trim());
  for (const [parameter, value] of query) {
    const name = parameter.toLowerCase();
    if (name.startsWith('x-amz-')) lines.set(name, Buffer.from(value).toString('latin1'));
  }
  return [...lines]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => `${name}:${value}\n`)
    .join('');
}

/** Builds SigV2's CanonicalizedResource: the path in path style, and the signed parameters. */
function canonicalResource(head: RequestHead): string {
  const { bucket, key, rawPath, query } = head;
  const isHostStyle = bucket !== null && (key ?? '') === decodePercent(rawPath.slice(1));
  const parameters = [...query]
    .filter(([name]) => isSignedParameter(name, head))
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => (value === '' ? name : `${name}=${value}`));
  const signedQuery = parameters.length === 0 ? '' : `?${parameters.join('&')}`;
  const resource = `${isHostStyle ? `/${bucket}` : ''}${rawPath}${signedQuery}`;
  return Buffer.from(resource, 'utf8').toString('latin1');
}
