import { required } from '@azimuth/common';
import type { ChecksumAlgorithm, ChecksumType, StoredChecksum } from '@azimuth/records';
import { invalidArgument, invalidRequest, optionalElement, S3Error } from '@azimuth/s3-protocol';
import type { Headers, XmlFragment } from '@azimuth/s3-protocol';

import type { S3Request } from '../request';

interface ChecksumFacts {
  readonly sizeBytes: number;
  /** Checksum types that a multipart upload may ask for. The first is the default (KC-1). */
  readonly types: readonly ChecksumType[];
}

const CHECKSUMS: Readonly<Record<ChecksumAlgorithm, ChecksumFacts>> = {
  CRC32: { sizeBytes: 4, types: ['COMPOSITE', 'FULL_OBJECT'] },
  CRC32C: { sizeBytes: 4, types: ['COMPOSITE', 'FULL_OBJECT'] },
  CRC64NVME: { sizeBytes: 8, types: ['FULL_OBJECT'] },
  SHA1: { sizeBytes: 20, types: ['COMPOSITE'] },
  SHA256: { sizeBytes: 32, types: ['COMPOSITE'] },
  SHA512: { sizeBytes: 64, types: ['COMPOSITE'] },
  MD5: { sizeBytes: 16, types: ['COMPOSITE'] },
  XXHASH64: { sizeBytes: 8, types: ['COMPOSITE'] },
  XXHASH3: { sizeBytes: 8, types: ['COMPOSITE'] },
  XXHASH128: { sizeBytes: 16, types: ['COMPOSITE'] },
};

export const CHECKSUM_ALGORITHMS = Object.keys(CHECKSUMS) as readonly ChecksumAlgorithm[];

const HEADER_PREFIX = 'x-amz-checksum-';
/** Headers that begin like a checksum header but do not contain a checksum. */
const NOT_A_VALUE: ReadonlySet<string> = new Set([
  'x-amz-checksum-algorithm',
  'x-amz-checksum-mode',
  'x-amz-checksum-type',
]);

export function checksumHeader(algorithm: ChecksumAlgorithm): string {
  return HEADER_PREFIX + algorithm.toLowerCase();
}

/** The name of the XML element, such as `ChecksumCRC32`. */
export function checksumElement(algorithm: ChecksumAlgorithm): string {
  return `Checksum${algorithm}`;
}

/** Renders the element with the checksum value, and the ChecksumType element. */
export function checksumElements(checksum: StoredChecksum | null): (XmlFragment | null)[] {
  if (checksum === null) return [];
  return [
    optionalElement(checksumElement(checksum.algorithm), checksum.value),
    optionalElement('ChecksumType', checksum.type),
  ];
}

export function checksumResponseHeaders(checksum: StoredChecksum | null): Record<string, string> {
  if (checksum === null) return {};
  return {
    [checksumHeader(checksum.algorithm)]: checksum.value,
    'x-amz-checksum-type': checksum.type,
  };
}

export interface ExpectedDigests {
  readonly contentMd5: Buffer | null;
  readonly checksum: {
    readonly algorithm: ChecksumAlgorithm;
    /** The expected checksum. Null if it follows the body as a trailer. */
    readonly value: Buffer | null;
  } | null;
}

/**
 * Reads Content-MD5, and the checksum header or the announced trailer.
 *
 * @throws S3Error InvalidDigest, InvalidRequest (KC-5, G-6), NotImplemented for algorithms that S3
 *   has not defined yet.
 */
export function parseExpectedDigests(request: S3Request): ExpectedDigests {
  const { headers } = request;
  const header = checksumValueHeader(headers);
  const trailer = announcedChecksum(request.body.announcedTrailers);
  if (header !== null && trailer !== null) throw severalChecksums();
  const algorithm = header?.algorithm ?? trailer;
  const announced = headers.get('x-amz-sdk-checksum-algorithm')?.toUpperCase();
  if (announced !== undefined && announced !== algorithm) {
    throw invalidRequest(
      algorithm === null && Object.hasOwn(CHECKSUMS, announced)
        ? 'x-amz-sdk-checksum-algorithm specified, but no corresponding x-amz-checksum-* or ' +
            'x-amz-trailer headers were found.'
        : 'Value for x-amz-sdk-checksum-algorithm header is invalid.',
    );
  }
  return {
    contentMd5: parseContentMd5(headers.get('content-md5')),
    checksum: algorithm === null ? null : { algorithm, value: header?.value ?? null },
  };
}

/** Decodes the one `x-amz-checksum-<algorithm>` header. Query parameters do not count (G-14). */
function checksumValueHeader(headers: Headers): ExpectedDigests['checksum'] {
  let found: ExpectedDigests['checksum'] = null;
  for (const [name, text] of headers) {
    if (!name.startsWith(HEADER_PREFIX) || NOT_A_VALUE.has(name)) continue;
    const algorithm = algorithmOfHeader(name);
    if (algorithm === null) throw new S3Error('NotImplemented', { Header: name });
    if (found !== null) throw severalChecksums();
    found = { algorithm, value: decodeChecksum(algorithm, text, `${name} header`) };
  }
  return found;
}

function announcedChecksum(trailers: readonly string[]): ChecksumAlgorithm | null {
  let found: ChecksumAlgorithm | null = null;
  for (const name of trailers) {
    const algorithm = algorithmOfHeader(name.toLowerCase());
    if (algorithm === null) {
      throw invalidRequest('The value specified in the x-amz-trailer header is not supported');
    }
    if (found !== null) throw severalChecksums();
    found = algorithm;
  }
  return found;
}

function algorithmOfHeader(name: string): ChecksumAlgorithm | null {
  return CHECKSUM_ALGORITHMS.find((algorithm) => checksumHeader(algorithm) === name) ?? null;
}

function parseContentMd5(text: string | undefined): Buffer | null {
  if (text === undefined) return null;
  const digest = decodeBase64(text, 16);
  if (digest === null) throw new S3Error('InvalidDigest', { 'Content-MD5': text });
  return digest;
}

function decodeChecksum(algorithm: ChecksumAlgorithm, text: string, where: string): Buffer {
  const digest = decodeBase64(text, CHECKSUMS[algorithm].sizeBytes);
  if (digest === null) throw invalidRequest(`Value for ${where} is invalid.`);
  return digest;
}

/** True when the text is a well-formed checksum of that algorithm. */
export function isChecksumText(algorithm: ChecksumAlgorithm, text: string): boolean {
  return decodeBase64(text, CHECKSUMS[algorithm].sizeBytes) !== null;
}

/** Decodes canonical base64 of exactly `sizeBytes` bytes. Returns null for anything else. */
function decodeBase64(text: string, sizeBytes: number): Buffer | null {
  const bytes = Buffer.from(text, 'base64');
  return bytes.byteLength === sizeBytes && bytes.toString('base64') === text ? bytes : null;
}

/**
 * Compares the digests of a fully read body with those that the client sent.
 *
 * @throws S3Error BadDigest (KC-4), MalformedTrailerError when an announced checksum is missing.
 */
export function verifyDigests(
  expected: ExpectedDigests,
  computed: ReadonlyMap<ChecksumAlgorithm, Buffer>,
  trailers: Headers,
): void {
  const { contentMd5, checksum } = expected;
  if (contentMd5 !== null) {
    const actual = required(computed.get('MD5'), 'MD5 digest');
    if (!contentMd5.equals(actual)) {
      throw new S3Error('BadDigest', {
        ExpectedDigest: contentMd5.toString('base64'),
        CalculatedDigest: actual.toString('base64'),
      });
    }
  }
  if (checksum === null) return;
  const value = checksum.value ?? trailingChecksum(checksum.algorithm, trailers);
  const actual = required(computed.get(checksum.algorithm), 'checksum');
  if (!value.equals(actual)) throw checksumMismatch(checksum.algorithm);
}

function trailingChecksum(algorithm: ChecksumAlgorithm, trailers: Headers): Buffer {
  const name = checksumHeader(algorithm);
  const text = trailers.get(name);
  if (text === undefined) throw new S3Error('MalformedTrailerError');
  return decodeChecksum(algorithm, text.trim(), `${name} trailing header`);
}

export function checksumMismatch(algorithm: ChecksumAlgorithm): S3Error {
  const message = `The ${algorithm} you specified did not match the calculated checksum.`;
  return new S3Error('BadDigest', {}, { message });
}

function parseChecksumAlgorithm(headers: Headers): ChecksumAlgorithm | null {
  const text = headers.get('x-amz-checksum-algorithm') ?? '';
  if (text === '') return null;
  const found = CHECKSUM_ALGORITHMS.find((algorithm) => algorithm === text.toUpperCase());
  if (found === undefined) {
    throw invalidRequest(
      'Checksum algorithm provided is unsupported. Please try again with any of the valid types: ' +
        `[${CHECKSUM_ALGORITHMS.join(', ')}]`,
    );
  }
  return found;
}

/**
 * Returns the checksum algorithm for a single-request upload, or null if the request has none.
 *
 * @param sent the algorithm of the checksum in the request's header or trailer.
 * @throws S3Error InvalidRequest for an unknown algorithm, a mismatch with `sent`, or COMPOSITE.
 */
export function parseObjectAlgorithm(
  headers: Headers,
  sent?: ChecksumAlgorithm,
): ChecksumAlgorithm | null {
  if (parseChecksumType(headers) === 'COMPOSITE') {
    throw invalidRequest('The COMPOSITE checksum type can only be used with multipart uploads.');
  }
  const named = parseChecksumAlgorithm(headers);
  if (named !== null && sent !== undefined && named !== sent) {
    throw invalidRequest('Value for x-amz-checksum-algorithm header is invalid.');
  }
  return named ?? sent ?? null;
}

/** The checksum mode of a new multipart upload (KC-1, KC-6). */
export function parseUploadChecksum(headers: Headers): {
  readonly algorithm: ChecksumAlgorithm | null;
  readonly type: ChecksumType | null;
} {
  const algorithm = parseChecksumAlgorithm(headers);
  const type = parseChecksumType(headers);
  if (algorithm === null) {
    if (type === null) return { algorithm: null, type: null };
    throw invalidRequest(
      'The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm header.',
    );
  }
  const { types } = CHECKSUMS[algorithm];
  if (type === null) return { algorithm, type: required(types[0], 'checksum type') };
  if (!types.includes(type)) {
    throw invalidRequest(
      `The ${type} checksum type cannot be used with the ${algorithm.toLowerCase()} checksum ` +
        'algorithm.',
    );
  }
  return { algorithm, type };
}

export function parseChecksumType(headers: Headers): ChecksumType | null {
  const text = headers.get('x-amz-checksum-type') ?? '';
  if (text === '') return null;
  const type = text.toUpperCase();
  if (type === 'FULL_OBJECT' || type === 'COMPOSITE') return type;
  throw invalidRequest('Value for x-amz-checksum-type header is invalid.');
}

/** True if the request has `x-amz-checksum-mode: ENABLED` (KC-7). */
export function isChecksumWanted(headers: Headers): boolean {
  const mode = headers.get('x-amz-checksum-mode');
  if (mode === undefined) return false;
  if (mode.toUpperCase() === 'ENABLED') return true;
  throw invalidArgument('Invalid value for x-amz-checksum-mode', 'x-amz-checksum-mode', mode);
}

export function severalChecksums(): S3Error {
  return invalidRequest(
    'Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed.',
  );
}
