/**
 * Only CreateMultipartUpload sets an object's attributes (M-18). Later requests may repeat its
 * headers. Different values are rejected, because they would silently have no effect.
 */
import { isDeepStrictEqual } from 'node:util';

import { lookUp } from '@azimuth/common';
import type { ObjectLocation } from '@azimuth/objects';
import type { UploadRecord, VersionAttributes } from '@azimuth/records';
import {
  EVENT_HOLD,
  EVENT_HOLD_PERIOD,
  eventHoldHeaders,
  invalidArgument,
  isHeld,
  LEGAL_HOLD,
  LOCK_MODE,
  LOCK_UNTIL,
  parseIsoDate,
  parseTaggingHeader,
  SSE_ALGORITHMS,
  TAGGING_HEADER,
} from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

import { ACL_HEADERS } from '../acl/acl-headers';
import { aclOfNewObject } from '../acl/object-acl';
import { BUCKET_KEY, CONTEXT, KEY_ID, parseContext, SSE } from '../headers/encryption-headers';
import { REDIRECT_HEADER } from '../headers/version-attributes';
import type { OperationContext } from '../operation';
import type { S3Request } from '../request';

type Begun = VersionAttributes & Pick<UploadRecord, 'checksumAlgorithm' | 'checksumType'>;

interface Step {
  readonly location: ObjectLocation;
  readonly request: S3Request;
  readonly context: OperationContext;
}

/** Tests whether a request header's value matches the upload's stored attribute. */
type Comparison = (value: string, upload: Begun, step: Step) => boolean | Promise<boolean>;

const COMPARISONS: ReadonlyMap<string, Comparison> = new Map<string, Comparison>([
  [LOCK_MODE, (value, { retention }) => value === retention?.mode],
  [LOCK_UNTIL, (value, { retention }) => parseIsoDate(value) === retention?.untilMs],
  ...[EVENT_HOLD, ...Object.values(EVENT_HOLD_PERIOD)].map((name): [string, Comparison] => [
    name,
    (value, { retention }) =>
      value === lookUp({ [EVENT_HOLD]: 'OFF', ...eventHoldHeaders(retention?.eventHold) }, name),
  ]),
  [LEGAL_HOLD, (value, upload) => value === (isHeld(upload) ? 'ON' : 'OFF')],
  [SSE, isSameMode],
  [KEY_ID, isSameKey],
  [CONTEXT, (value, { encryption }) => isSame(parseContext(value), encryption?.context)],
  [BUCKET_KEY, isSameBucketKey],
  ...ACL_HEADERS.map((name) => [name, isSameAcl] as const),
  [TAGGING_HEADER, (_, { tags }, { request }) => isSame(parseTaggingHeader(request.headers), tags)],
  ['x-amz-storage-class', (value, { storageClass }) => value === storageClass],
  [REDIRECT_HEADER, (value, { headers }) => value === headers[REDIRECT_HEADER]],
  ['x-amz-checksum-algorithm', isSameAlgorithm],
  ['x-amz-checksum-type', (value, { checksumType }) => value.toUpperCase() === checksumType],
]);

/** True if a header names an attribute that only CreateMultipartUpload can set, such as tags. */
export function namesAttributes(headers: Headers): boolean {
  return [...COMPARISONS.keys()].some((name) => headers.has(name));
}

/** Throws InvalidArgument if a request header contradicts the multipart upload's attributes. */
export async function requireOnlyRepeats(upload: Begun, step: Step): Promise<void> {
  for (const [name, isRepeat] of COMPARISONS) {
    const value = step.request.headers.get(name) ?? '';
    if (value === '' || (await isRepeat(value, upload, step))) continue;
    const message = `${name} differs from the upload. Only CreateMultipartUpload can set it.`;
    throw invalidArgument(message, name, value);
  }
}

type Pairs = Readonly<Record<string, string>> | null | undefined;

function isSame(a: Pairs, b: Pairs): boolean {
  return isDeepStrictEqual(new Map(Object.entries(a ?? {})), new Map(Object.entries(b ?? {})));
}

function isSameMode(value: string, { encryption }: Begun): boolean {
  const mode = encryption?.mode;
  return mode !== undefined && mode !== 'SSE-C' && value === SSE_ALGORITHMS[mode];
}

async function isSameKey(value: string, { encryption }: Begun, step: Step): Promise<boolean> {
  if (encryption?.keyArn === undefined) return false;
  const key = await step.context.keys.kms.keyring.resolve(step.request.principal.accountId, value);
  return key.arn === encryption.keyArn;
}

/** Whether the bucket key header matches the upload. It is ignored without SSE-KMS. */
function isSameBucketKey(value: string, { encryption }: Begun): boolean {
  if (encryption?.mode !== 'SSE-KMS') return true;
  return value.toLowerCase() === String(encryption.bucketKey !== undefined);
}

function isSameAcl(
  _: string,
  { owner, acl }: Begun,
  { location, request, context }: Step,
): boolean {
  const requested = aclOfNewObject(request, location.bucket, context);
  return requested.owner === owner && requested.acl === acl;
}

/** True if the checksum algorithm `value` is the upload's, or one this request uses (KC-6). */
function isSameAlgorithm(value: string, upload: Begun, { request }: Step): boolean {
  const header = `x-amz-checksum-${value.toLowerCase()}`;
  return (
    value.toUpperCase() === upload.checksumAlgorithm ||
    request.headers.has(header) ||
    request.body.announcedTrailers.includes(header)
  );
}
