/** Which S3 operation honours which request header, and how others are treated (G-17). */
import { CIPHERTEXT_HEADER, REPLICA_HEADER, WRAPPED_KEY_HEADER } from '@azimuth/records';

import { S3Error } from '../s3-error';
import { EMPTY_CHECKSUMS } from './header-parameters';
import type { Headers } from './headers';
import { LEGAL_HOLD, RETENTION_HEADERS } from './lock-headers';
import { AT_HEADER, COPY_SOURCE_AT_HEADER } from './time-headers';

/**
 * Matches headers that a write must not silently ignore, because they request protection or change
 * its effect. Ignoring Content-Range would replace the whole object (RFC 9110, section 14.5).
 */
const GUARDED =
  /^(?:if(?:-|$)|content-(?:range|md5)$|x-amz-(?:.*-)?(?:acl|append|bypass|checksum|copy|encryption|expected|grant|hold|if|lock|offset|rename|retain|retention|sse|write)(?:-|$))/;

function amz(...names: readonly string[]): string[] {
  return names.map((name) => `x-amz-${name}`);
}

/**
 * Headers that every operation honours or can safely ignore: they describe the request, select what
 * a read returns, or waive a check.
 */
const ALWAYS_ACCEPTED: ReadonlySet<string> = new Set([
  REPLICA_HEADER,
  ...amz('account-id', 'content-sha256', 'date', 'decoded-content-length', 'security-token'),
  ...amz('te', 'trailer', 'user-agent', 'request-payer', 'mfa', 'expected-bucket-owner'),
  ...amz('checksum-mode', 'sdk-checksum-algorithm', 'max-parts', 'part-number-marker'),
  ...amz('object-attributes', 'optional-object-attributes', 'skip-destination-validation'),
  ...amz('bucket-object-lock-token', 'bypass-governance-retention'),
  ...amz('confirm-remove-self-bucket-access'),
  ...amz('metadata-directive', 'tagging-directive', 'object-annotation-directive'),
]);

const SSE = 'server-side-encryption';
const CUSTOMER_KEY = ['algorithm', 'key', 'key-md5'].map((name) => `${SSE}-customer-${name}`);
const CONDITIONS = ['if-match', 'if-none-match', 'if-modified-since', 'if-unmodified-since'];
const GRANTS = ['full-control', 'read', 'read-acp', 'write', 'write-acp'];

const COPIES = ['CopyObject', 'UploadPartCopy'];
const OBJECT_WRITES = ['PutObject', 'PostObject', 'CopyObject', 'CompleteMultipartUpload'];
/**
 * Operations that end a multipart upload. Clients repeat object headers on them: a completion
 * compares those with the upload (M-18), and an abort can safely ignore them.
 */
const UPLOAD_ENDS = ['CompleteMultipartUpload', 'AbortMultipartUpload'];
const OBJECT_STEPS = [
  ...['PutObject', 'PostObject', 'CopyObject', 'CreateMultipartUpload'],
  ...['UploadPart', 'UploadPartCopy', ...UPLOAD_ENDS],
];

/** Each entry lists request headers, and the only write operations that accept them. */
const ACCEPTORS: readonly (readonly [headers: readonly string[], writes: readonly string[]])[] = [
  [['if-match'], [...OBJECT_WRITES, 'DeleteObject']],
  [['if-none-match'], OBJECT_WRITES],
  [amz('if-match-last-modified-time', 'if-match-size'), ['DeleteObject']],
  [amz('object-if-match'), ['DeleteObjectAnnotation']],
  [[LEGAL_HOLD, ...RETENTION_HEADERS], OBJECT_STEPS],
  [amz(SSE, `${SSE}-aws-kms-key-id`, `${SSE}-bucket-key-enabled`, `${SSE}-context`), OBJECT_STEPS],
  [amz('storage-class', 'tagging', 'website-redirect-location'), OBJECT_STEPS],
  [amz('checksum-algorithm', 'checksum-type'), OBJECT_STEPS],
  // Clients may send their SSE-C key with every request. Deletes can safely ignore it.
  [amz(...CUSTOMER_KEY), [...OBJECT_STEPS, 'DeleteObject', 'DeleteObjects']],
  [
    amz('acl', ...GRANTS.map((name) => `grant-${name}`)),
    [...OBJECT_STEPS, 'PutObjectAcl', 'PutBucketAcl', 'CreateBucket'],
  ],
  [amz('copy-source'), COPIES],
  [amz('copy-source-range'), ['UploadPartCopy']],
  // Also accept these when a multipart copy starts or ends, because clients send them then too.
  [
    [...CUSTOMER_KEY, ...CONDITIONS].map((name) => `x-amz-copy-source-${name}`),
    [...COPIES, 'CreateMultipartUpload', ...UPLOAD_ENDS],
  ],
  [amz('source-expected-bucket-owner'), [...COPIES, 'CreateMultipartUpload', ...UPLOAD_ENDS]],
  [[COPY_SOURCE_AT_HEADER], [...COPIES, 'CreateMultipartUpload', ...UPLOAD_ENDS]],
  [amz('mp-object-size'), UPLOAD_ENDS],
  [amz('bucket-namespace', 'bucket-object-lock-enabled', 'object-ownership'), ['CreateBucket']],
  [amz('transition-default-minimum-object-size'), ['PutBucketLifecycleConfiguration']],
  [[WRAPPED_KEY_HEADER], ['PutObject', 'CreateMultipartUpload']],
  [[CIPHERTEXT_HEADER], ['PutObject', 'CreateMultipartUpload', 'UploadPart']],
];

const ACCEPTED_BY: ReadonlyMap<string, readonly string[]> = new Map(
  ACCEPTORS.flatMap(([headers, writes]) => headers.map((name) => [name, writes] as const)),
);

/** The operations that accept `x-amz-azimuth-at` to read a past state. All others reject it. */
const POINT_IN_TIME_READS = ['GetObject', 'HeadObject', 'ListObjects', 'ListObjectsV2'];

/** The headers with a digest, and their values for an empty body. */
const DIGESTS: ReadonlyMap<string, string> = new Map([
  ...EMPTY_CHECKSUMS,
  ['content-md5', '1B2M2Y8AsgTpgAmY7PhCfg=='],
]);
const DELETES_WITHOUT_BODY = /^(?:Delete(?!Objects$)|Untag)/;

/** True for a header that is unsafe to ignore, such as a precondition or an encryption header. */
export function changesEffect(name: string): boolean {
  if (ALWAYS_ACCEPTED.has(name) || name.startsWith('x-amz-meta-')) return false;
  return ACCEPTED_BY.has(name) || GUARDED.test(name);
}

/**
 * Rejects unsupported headers that are unsafe to ignore. Other unknown `x-amz-*` headers are only
 * returned, so that an SDK keeps working when it starts to send a harmless new one.
 *
 * @param operation the S3 operation name. All but `Get…`, `Head…` and `List…` are writes.
 * @throws S3Error NotImplemented, naming the unsupported header
 */
export function checkHeaders(operation: string, headers: Headers): readonly string[] {
  const isWrite = !/^(?:Get|Head|List)/.test(operation);
  const ignored: string[] = [];
  for (const [name, value] of headers) {
    if (name === AT_HEADER) {
      if (POINT_IN_TIME_READS.includes(operation)) continue;
      throw new S3Error('NotImplemented', { Header: name });
    }
    if (isEmptyHeader(name, value)) continue;
    if (isWrite && changesEffect(name) && !accepts(operation, name, value)) {
      throw new S3Error('NotImplemented', { Header: name });
    }
    if (name.startsWith('x-amz-') && !isKnown(name)) ignored.push(name);
  }
  return ignored;
}

/** True if a header is empty and so ignored. An empty If-Match is not: it must fail (C-12). */
export function isEmptyHeader(name: string, value: string): boolean {
  return value === '' && !name.endsWith('if-match');
}

function isKnown(name: string): boolean {
  return (
    ALWAYS_ACCEPTED.has(name) ||
    ACCEPTED_BY.has(name) ||
    DIGESTS.has(name) ||
    name.startsWith('x-amz-meta-')
  );
}

function accepts(write: string, name: string, value: string): boolean {
  if (!DIGESTS.has(name)) return ACCEPTED_BY.get(name)?.includes(write) === true;
  const isOfNoBytes = value === DIGESTS.get(name);
  // A copy request has no body, so the only checksum it may carry is the MD5 of zero bytes.
  if (COPIES.includes(write)) return isOfNoBytes && name === 'content-md5';
  // Clients send the Content-MD5 of the whole file here, and AWS ignores it.
  if (write === 'CreateMultipartUpload') return isOfNoBytes || name === 'content-md5';
  return isOfNoBytes || !DELETES_WITHOUT_BODY.test(write);
}
