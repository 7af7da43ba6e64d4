import { createHash } from 'node:crypto';

import type { EncryptionContext } from '@azimuth/cluster-client';
import { dictionaryOf } from '@azimuth/common';
import { openVersionKey } from '@azimuth/objects';
import type { ObjectLocation, WantedEncryption } from '@azimuth/objects';
import { usesKms } from '@azimuth/records';
import type { BucketRecord, VersionAttributes, VersionEncryption } from '@azimuth/records';
import {
  encryptionOf,
  invalidArgument,
  invalidRequest,
  modeOfAlgorithm,
  parseStrictJson,
  S3Error,
  SSE_ALGORITHMS,
} from '@azimuth/s3-protocol';
import type { BucketEncryption, Headers } from '@azimuth/s3-protocol';
import * as z from 'zod';

import type { OperationContext } from '../operation';
import type { S3Request } from '../request';
import { nonEmpty } from './object-headers';

export const SSE = 'x-amz-server-side-encryption';
export const KEY_ID = `${SSE}-aws-kms-key-id`;
export const CONTEXT = `${SSE}-context`;
export const BUCKET_KEY = `${SSE}-bucket-key-enabled`;
const CUSTOMER = `${SSE}-customer-`;
export const SOURCE_CUSTOMER = 'x-amz-copy-source-server-side-encryption-customer-';
const KEY_BYTES = 32;
const CONTEXT_LENGTH_MAX = 2_048;
const WITH_CUSTOMER_KEYS = 'Requests specifying Server Side Encryption with Customer provided keys';
const contextSchema = dictionaryOf(z.string(), z.string());

type SecuredHeaders = Pick<S3Request, 'headers' | 'isSecure'>;

/** True when the request or its bucket chooses the encryption of a new object. */
export function choosesEncryption(headers: Headers, bucket: BucketRecord): boolean {
  return (
    headers.has(SSE) ||
    headers.has(`${CUSTOMER}key`) ||
    bucket.configurations['encryption'] !== undefined
  );
}

/**
 * Parses the server-side encryption headers for a new version or upload.
 *
 * @throws S3Error InvalidArgument; AccessDenied if SSE-C is blocked; as `parseCustomerKey`
 */
export function requestedEncryption(
  request: SecuredHeaders,
  bucket: BucketRecord,
): WantedEncryption {
  const { headers } = request;
  const algorithm = headers.get(SSE);
  const mode = parseMode(headers);
  const customerKey = parseCustomerKey(request);
  if (customerKey !== null) {
    if (algorithm !== undefined) {
      throw invalidArgument(
        'Server Side Encryption with Customer provided key is incompatible with the encryption method specified',
        SSE,
        algorithm,
      );
    }
    refuseBlockedCustomerKeys(bucket);
    return { mode: 'SSE-C', customerKey };
  }
  const bucketKey = headers.get(BUCKET_KEY)?.toLowerCase();
  if (bucketKey !== undefined && bucketKey !== 'true' && bucketKey !== 'false')
    throw invalidArgument('The value must be true or false.', BUCKET_KEY, bucketKey);
  return {
    mode,
    keyId: nonEmpty(headers.get(KEY_ID)) ?? undefined,
    usesBucketKey: bucketKey === undefined ? undefined : bucketKey === 'true',
    context: parseContext(headers.get(CONTEXT)),
  };
}

/** Throws AccessDenied if the bucket blocks SSE-C uploads (E-7). */
export function refuseBlockedCustomerKeys(bucket: BucketRecord): void {
  if (encryptionOf(bucket).blockedType !== 'SSE-C') return;
  const message =
    'This bucket has blocked upload requests that specify Server Side Encryption with Customer provided keys (SSE-C).';
  throw new S3Error('AccessDenied', {}, { message });
}

function parseMode(headers: Headers): BucketEncryption['mode'] | undefined {
  const algorithm = headers.get(SSE);
  const mode = algorithm === undefined ? undefined : modeOfAlgorithm(algorithm);
  if (algorithm !== undefined && mode === undefined)
    throw invalidArgument('The encryption method specified is not supported', SSE, algorithm);
  if (usesKms(mode) || !(headers.has(KEY_ID) || headers.has(CONTEXT))) return mode;
  throw invalidArgument(
    `Server Side Encryption with AWS KMS managed key requires HTTP header ${SSE} : aws:kms`,
    SSE,
    algorithm ?? 'null',
  );
}

/** Reads an encryption context. @throws S3Error InvalidArgument */
export function parseContext(text: string | undefined): EncryptionContext | undefined {
  if (text === undefined) return undefined;
  // Require strict base64: the text is echoed in a header, and may come from a form field.
  if (text.length <= CONTEXT_LENGTH_MAX && /^[A-Za-z0-9+/]*={0,2}$/.test(text)) {
    const { data } = contextSchema.safeParse(parseStrictJson(Buffer.from(text, 'base64')));
    if (data !== undefined) return data;
  }
  throw invalidArgument(
    `The header '${CONTEXT}' shall be Base64-encoded UTF-8 string holding JSON which represents a string-string map`,
    CONTEXT,
    text,
  );
}

/**
 * The key of SSE-C (E-4); null when the request has none. No error repeats the key.
 *
 * @throws S3Error InvalidRequest without TLS; InvalidArgument, InvalidEncryptionAlgorithmError
 */
export function parseCustomerKey(
  { headers, isSecure }: SecuredHeaders,
  prefix = CUSTOMER,
): Buffer | null {
  const [algorithm, text, md5] = ['algorithm', 'key', 'key-md5'].map((name) =>
    headers.get(prefix + name),
  );
  if ((algorithm ?? text ?? md5) === undefined) return null;
  const refusal = (message: string): S3Error => invalidArgument(message, SSE, 'null');
  if (!isSecure)
    throw invalidRequest(`${WITH_CUSTOMER_KEYS} must be made over a secure connection.`);
  if (algorithm === undefined)
    throw refusal(`${WITH_CUSTOMER_KEYS} must provide a valid encryption algorithm.`);
  if (text === undefined)
    throw refusal(`${WITH_CUSTOMER_KEYS} must provide an appropriate secret key.`);
  if (algorithm !== 'AES256')
    throw new S3Error('InvalidEncryptionAlgorithmError', {
      ArgumentName: SSE,
      ArgumentValue: algorithm,
    });
  const key = Buffer.from(text, 'base64');
  if (key.length !== KEY_BYTES)
    throw refusal('The secret key was invalid for the specified algorithm.');
  if (md5 === undefined)
    throw refusal(
      `${WITH_CUSTOMER_KEYS} must provide the client calculated MD5 of the secret key.`,
    );
  if (md5 === createHash('md5').update(key).digest('base64')) return key;
  throw refusal('The calculated MD5 hash of the key did not match the hash that was provided.');
}

/** Rejects SSE-S3 and SSE-KMS headers with InvalidArgument, for requests that create no object. */
export function refuseEncryptionChoice(headers: Headers): void {
  for (const name of [SSE, KEY_ID, CONTEXT]) {
    const value = headers.get(name);
    if (value !== undefined)
      throw invalidArgument(`${name} header is not supported for this operation.`, name, value);
  }
}

/** Returns a version's SSE response headers. Some values are echoed from the request headers. */
export function encryptionHeaders(
  { encryption }: { readonly encryption?: VersionEncryption | undefined },
  requested: Headers,
): Record<string, string> | null {
  if (encryption === undefined) return null;
  const { mode, keyArn, bucketKey } = encryption;
  const headers: Record<string, string> = {};
  const echoed = mode === 'SSE-C' ? `${CUSTOMER}key-md5` : CONTEXT;
  const value = requested.get(echoed);
  if (value !== undefined) headers[echoed] = value;
  if (mode === 'SSE-C') headers[`${CUSTOMER}algorithm`] = 'AES256';
  else headers[SSE] = SSE_ALGORITHMS[mode];
  if (keyArn !== undefined) headers[KEY_ID] = keyArn;
  if (keyArn !== undefined && bucketKey !== undefined) headers[BUCKET_KEY] = 'true';
  return headers;
}

/** Verifies the SSE-C key on a request that reads no object data. It makes no KMS call. */
export async function requireCustomerKey(
  location: ObjectLocation,
  version: Pick<VersionAttributes, 'encryption'>,
  request: S3Request,
  context: OperationContext,
): Promise<void> {
  const customerKey = parseCustomerKey(request);
  if (customerKey !== null || version.encryption?.mode === 'SSE-C')
    await openVersionKey(location, version, customerKey, request, context);
}
