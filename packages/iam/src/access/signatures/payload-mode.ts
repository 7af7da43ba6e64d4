import { invalidArgument } from '@azimuth/s3-protocol';

import { isSha256Hex } from './sigv4';

/** How the bytes of a body are protected, from `x-amz-content-sha256`. */
export type PayloadMode =
  | { readonly kind: 'unsigned' }
  /** The signature covers this SHA-256 of the whole body. */
  | { readonly kind: 'hashed'; readonly sha256Hex: string }
  /** aws-chunked. The chunks may be signed, and checksums may follow in trailing headers. */
  | { readonly kind: 'chunked'; readonly isSigned: boolean; readonly hasTrailer: boolean };

const MODES: ReadonlyMap<string, PayloadMode> = new Map<string, PayloadMode>([
  ['UNSIGNED-PAYLOAD', { kind: 'unsigned' }],
  ['STREAMING-UNSIGNED-PAYLOAD-TRAILER', { kind: 'chunked', isSigned: false, hasTrailer: true }],
  ['STREAMING-AWS4-HMAC-SHA256-PAYLOAD', { kind: 'chunked', isSigned: true, hasTrailer: false }],
  [
    'STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER',
    { kind: 'chunked', isSigned: true, hasTrailer: true },
  ],
]);

/**
 * Parses `x-amz-content-sha256`: a SHA-256 hash or one of `MODES`. Everything else is rejected,
 * including the ECDSA modes, because accepting a mode that is not verified is a security hole.
 *
 * @throws S3Error InvalidArgument
 */
export function parsePayloadMode(value: string): PayloadMode {
  const mode = MODES.get(value);
  if (mode !== undefined) return mode;
  if (isSha256Hex(value)) return { kind: 'hashed', sha256Hex: value };
  const header = 'x-amz-content-sha256';
  const message = `${header} must be ${[...MODES.keys()].join(', ')}, or a valid sha256 value.`;
  throw invalidArgument(message, header, value);
}
