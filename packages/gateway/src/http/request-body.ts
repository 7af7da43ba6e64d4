import { createHash } from 'node:crypto';

import type { ByteSink, ByteSource } from '@azimuth/common';
import { EMPTY_SHA256 } from '@azimuth/iam';
import type { AuthenticatedRequest } from '@azimuth/iam';
import { invalidRequest, listItems, S3Error } from '@azimuth/s3-protocol';
import type { Headers } from '@azimuth/s3-protocol';

import {
  CHECKSUM_ALGORITHMS,
  checksumHeader,
  severalChecksums,
} from '../s3/checksums/checksum-headers';
import { NO_BODY } from '../s3/request';
import type { RequestBody } from '../s3/request';
import { AwsChunkedSource } from './aws-chunked';

const TRAILER_NAMES: ReadonlySet<string> = new Set(CHECKSUM_ALGORITHMS.map(checksumHeader));

const ABSENT_BODY: RequestBody = { ...NO_BODY, sizeBytes: null };

/**
 * Wraps the raw bytes in the verification that the signature requires, so that no handler can read
 * an unverified body.
 *
 * @throws S3Error MissingContentLength, InvalidRequest (trailers), XAmzContentSHA256Mismatch (for a
 *   body of length 0; a body without a length rejects when it is read).
 */
export function openRequestBody(
  headers: Headers,
  { payload, chunkSignatures }: AuthenticatedRequest,
  raw: ByteSource,
): RequestBody {
  const contentLength = headers.get('content-length');
  const trailerHeader = headers.get('x-amz-trailer');
  const announcedTrailers =
    trailerHeader === undefined
      ? NO_BODY.announcedTrailers
      : listItems(trailerHeader.toLowerCase());
  if (payload.kind === 'chunked') {
    requireTrailersAllowed(announcedTrailers, payload.hasTrailer, headers);
    const sizeBytes = parseLength(headers.get('x-amz-decoded-content-length'));
    const source = new AwsChunkedSource(raw, {
      sizeBytes,
      signatures: chunkSignatures,
      hasTrailer: payload.hasTrailer,
      announcedTrailers,
    });
    return { sizeBytes, source, trailers: () => source.trailers, announcedTrailers };
  }
  requireTrailersAllowed(announcedTrailers, false, headers);
  const isStreamed = headers.has('transfer-encoding');
  if (!isStreamed && (contentLength === undefined || contentLength === '0')) {
    if (payload.kind === 'hashed' && payload.sha256Hex !== EMPTY_SHA256) {
      const mismatch = hashMismatch(payload.sha256Hex, EMPTY_SHA256);
      // Without Content-Length, defer `mismatch` to the read: MissingContentLength has priority.
      if (contentLength !== undefined) throw mismatch;
      return { ...ABSENT_BODY, source: { readInto: () => Promise.reject(mismatch) } };
    }
    return contentLength === undefined ? ABSENT_BODY : NO_BODY;
  }
  return {
    sizeBytes: isStreamed ? null : parseLength(contentLength),
    source: payload.kind === 'hashed' ? hashedSource(raw, payload.sha256Hex) : raw,
    trailers: NO_BODY.trailers,
    announcedTrailers,
  };
}

/** Wraps a source so that reading fails after more than `bytesMax` bytes. */
export function limitedSource(inner: ByteSource, bytesMax: number): ByteSource {
  return {
    readInto(sink: ByteSink): Promise<void> {
      let receivedBytes = 0;
      return inner.readInto((chunk) => {
        receivedBytes += chunk.length;
        if (receivedBytes > bytesMax) throw new S3Error('MaxMessageLengthExceeded');
        return sink(chunk);
      });
    },
  };
}

/** Wraps a source to verify the signed SHA-256 payload hash at the end of the body. */
function hashedSource(inner: ByteSource, expectedHex: string): ByteSource {
  return {
    async readInto(sink: ByteSink): Promise<void> {
      const hash = createHash('sha256');
      await inner.readInto((chunk) => {
        hash.update(chunk);
        return sink(chunk);
      });
      const actualHex = hash.digest('hex');
      if (actualHex !== expectedHex) throw hashMismatch(expectedHex, actualHex);
    },
  };
}

function hashMismatch(expectedHex: string, actualHex: string): S3Error {
  return new S3Error('XAmzContentSHA256Mismatch', {
    ClientComputedContentSHA256: expectedHex,
    S3ComputedContentSHA256: actualHex,
  });
}

function parseLength(text: string | undefined): number {
  if (text === undefined) throw new S3Error('MissingContentLength');
  // Up to 15 digits fit a double exactly, and every S3 size limit is far lower.
  if (!/^\d{1,15}$/.test(text)) {
    throw new S3Error('InvalidArgument', { ArgumentName: 'Content-Length', ArgumentValue: text });
  }
  return Number(text);
}

function requireTrailersAllowed(
  names: readonly string[],
  hasTrailer: boolean,
  headers: Headers,
): void {
  if (names.length === 0) return;
  if (!hasTrailer) {
    throw invalidRequest('x-amz-trailer needs an x-amz-content-sha256 that allows trailers.');
  }
  if (names.some((name) => !TRAILER_NAMES.has(name))) {
    throw invalidRequest('The value specified in the x-amz-trailer header is not supported');
  }
  const hasChecksumHeader = [...TRAILER_NAMES].some((name) => headers.has(name));
  if (names.length > 1 || hasChecksumHeader) throw severalChecksums();
}
