/**
 * Receives SSE-C replicas, which arrive as ciphertext because only clients have the key.
 *
 * Any tenant can send one, and we cannot decrypt it to verify its metadata. So we require that
 * metadata to be well-formed, and the declared size to match the received bytes. A forged wrapped
 * data key is harmless: it is only ever unwrapped with the key that a reader supplies.
 */
import { jsonOf } from '@azimuth/common';
import type { ContentSource } from '@azimuth/objects';
import {
  CHECKSUM_ALGORITHMS,
  CIPHERTEXT_HEADER,
  encryptedSize,
  REPLICA_HEADER,
  REQUEST_STREAMS_MAX,
  WRAPPED_KEY_HEADER,
} from '@azimuth/records';
import type { BucketRecord, VersionEncryption, WholeBody } from '@azimuth/records';
import { invalidArgument, invalidRequest } from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';
import * as z from 'zod';

import { isChecksumText, verifyDigests } from '../../checksums/checksum-headers';
import type { ExpectedDigests } from '../../checksums/checksum-headers';
import {
  refuseBlockedCustomerKeys,
  refuseEncryptionChoice,
} from '../../headers/encryption-headers';
import type { S3Request } from '../../request';
import { UPLOAD_SIZE_BYTES_MAX } from '../write/request-content';

const CUSTOMER = 'x-amz-server-side-encryption-customer-';
const hex = (length: number): z.ZodString => z.string().regex(new RegExp(`^[0-9a-f]{${length}}$`));

const keySchema = jsonOf(
  z.strictObject({
    // Base64 of exactly 76 bytes: nonce, data key, ETag key and authentication tag.
    wrappedKey: z.string().regex(/^[A-Za-z0-9+/]{102}==$/),
    sourceBucketId: hex(32),
  }),
);
const stream = z.strictObject({
  number: z.int(),
  sizeBytes: z.int().min(0).max(UPLOAD_SIZE_BYTES_MAX),
  nonce: hex(16),
});
const factsSchema = jsonOf(
  z.strictObject({
    etag: hex(32),
    checksum: z
      .strictObject({ algorithm: z.enum(CHECKSUM_ALGORITHMS), value: z.string() })
      .refine(({ algorithm, value }) => isChecksumText(algorithm, value))
      .nullable(),
    streams: z.array(stream).min(1).max(REQUEST_STREAMS_MAX),
  }),
);

type Ciphertext = Required<WholeBody>;

/**
 * The encryption of a replica that arrives as ciphertext; undefined for all other writes.
 * The caller has checked the sender with `receivedReplica`.
 *
 * @throws S3Error InvalidRequest, InvalidArgument; AccessDenied when the bucket blocks SSE-C
 */
export function receivedEncryption(
  headers: Headers,
  bucket: BucketRecord,
): VersionEncryption | undefined {
  if (!headers.has(WRAPPED_KEY_HEADER) && !headers.has(CIPHERTEXT_HEADER)) return undefined;
  if (!headers.has(REPLICA_HEADER)) throw invalidRequest('Only a replica arrives as ciphertext.');
  // This is stored as SSE-C. Headers that claim another encryption could fool a bucket policy.
  refuseEncryptionChoice(headers);
  if (headers.get(`${CUSTOMER}algorithm`) !== 'AES256' || headers.has(`${CUSTOMER}key`)) {
    throw invalidRequest('A ciphertext comes with the algorithm of SSE-C, and without its key.');
  }
  refuseBlockedCustomerKeys(bucket);
  return { mode: 'SSE-C', ...parseHeader(headers, WRAPPED_KEY_HEADER, keySchema) };
}

/**
 * Parses the ciphertext header of a non-multipart SSE-C replica. Null if it is absent.
 *
 * @throws S3Error InvalidArgument
 */
export function parseWholeCiphertext(headers: Headers): Ciphertext | null {
  return headers.has(CIPHERTEXT_HEADER) ? parseCiphertext(headers, null) : null;
}

/**
 * Wraps a request body that is already encrypted: a replicated version, or its part `partNumber`.
 * The `expected` digests cover the ciphertext, not the plaintext.
 *
 * @throws S3Error InvalidArgument; InvalidRequest if the body's size contradicts the headers
 */
export function ciphertextOfRequest(
  { body, headers }: S3Request,
  expected: ExpectedDigests,
  partNumber: number | null = null,
): ContentSource {
  const { streams, sizeBytes, etag, checksum } = parseCiphertext(headers, partNumber);
  const sizes = { sizeBytes: encryptedSize(streams), nominalBytes: sizeBytes };
  if (body.sizeBytes !== sizes.sizeBytes) {
    throw invalidRequest('The ciphertext does not have the size of its streams.');
  }
  const digests = [
    ...(expected.contentMd5 === null ? [] : (['MD5'] as const)),
    ...(expected.checksum === null ? [] : [expected.checksum.algorithm]),
  ];
  return {
    sizeBytes,
    declared: { etag, checksum },
    async write(dataPath, options) {
      const written = await dataPath.write(body.source, {
        ...options,
        ...sizes,
        digests: [...new Set(digests)],
      });
      return { ...written, sizeBytes, data: { ...written.data, streams } };
    },
    check: (computed) => verifyDigests(expected, computed, body.trailers()),
  };
}

/**
 * Parses the header that lists the separately encrypted pieces of a replicated SSE-C body. With a
 * `partNumber`, there must be one piece, of that number. Otherwise they are numbered 0, 1, 2…
 */
function parseCiphertext(headers: Headers, partNumber: number | null): Ciphertext {
  const { etag, checksum, streams } = parseHeader(headers, CIPHERTEXT_HEADER, factsSchema);
  const sizeBytes = streams.reduce((sum, each) => sum + each.sizeBytes, 0);
  const isInOrder =
    streams.every(({ number }, index) => number === (partNumber ?? 0) + index) &&
    (partNumber === null || streams.length === 1);
  if (!isInOrder || sizeBytes > UPLOAD_SIZE_BYTES_MAX) throw invalidHeader(CIPHERTEXT_HEADER);
  return { sizeBytes, etag, checksum: checksum && { ...checksum, type: 'FULL_OBJECT' }, streams };
}

function parseHeader<Value>(headers: Headers, name: string, schema: z.ZodType<Value>): Value {
  const { data } = schema.safeParse(headers.get(name));
  if (data === undefined) throw invalidHeader(name);
  return data;
}

/** Builds an invalid-header error that omits the value, which may be a wrapped key. */
function invalidHeader(name: string): Error {
  return invalidArgument('The description of the ciphertext is not valid', name, 'null');
}
