import { BodyDigests } from '@azimuth/cluster-client';
import { invalidRequest, S3Error } from '@azimuth/s3-protocol';

import { parseExpectedDigests, verifyDigests } from './checksums/checksum-headers';
import type { ExpectedDigests } from './checksums/checksum-headers';
import type { S3Request } from './request';

/**
 * How a request document's integrity is checked.
 * - `required`: Content-MD5 or a checksum must be sent (V-18).
 * - `checked`: both are verified if sent. `optional`: the same, but the document may be absent.
 * - `content-md5`: Content-MD5 only, as CompleteMultipartUpload's checksums describe the object.
 */
export type Integrity = 'required' | 'checked' | 'optional' | 'content-md5';

/**
 * Reads a whole request body, such as an XML document, and verifies its checksums.
 *
 * @throws S3Error MissingContentLength when a required document is missing,
 *   MaxMessageLengthExceeded, BadDigest, and the errors of parsing the headers.
 */
export async function readDocument(
  request: S3Request,
  bytesMax: number,
  integrity: Integrity = 'checked',
): Promise<Buffer> {
  if (integrity !== 'optional') requireLength(request);
  const expected = expectedDigests(request, integrity);
  if ((request.body.sizeBytes ?? 0) > bytesMax) throw tooLong(bytesMax);

  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  await request.body.source.readInto((chunk) => {
    sizeBytes += chunk.byteLength;
    if (sizeBytes > bytesMax) throw tooLong(bytesMax);
    // Copy the chunk, because the source may reuse its memory.
    chunks.push(Buffer.from(chunk));
    return undefined;
  });

  const document = Buffer.concat(chunks);
  const digests = await BodyDigests.open(['MD5', expected.checksum?.algorithm ?? 'MD5']);
  digests.update(document);
  verifyDigests(expected, await digests.finish(), request.body.trailers());
  request.notes.document = document;
  return document;
}

/**
 * Requires a body length. A request with neither a length nor a transfer coding has no body. A
 * client that means an empty body must send the length 0.
 *
 * @throws S3Error MissingContentLength
 */
export function requireLength({ body, headers }: Pick<S3Request, 'body' | 'headers'>): void {
  if (body.sizeBytes !== null || headers.has('transfer-encoding')) return;
  throw new S3Error('MissingContentLength');
}

function expectedDigests(request: S3Request, integrity: Integrity): ExpectedDigests {
  if (integrity === 'content-md5') {
    const headers = new Map(
      [...request.headers].filter(([name]) => !name.startsWith('x-amz-checksum-')),
    );
    return parseExpectedDigests({ ...request, headers });
  }
  const expected = parseExpectedDigests(request);
  if (integrity === 'required' && expected.contentMd5 === null && expected.checksum === null) {
    throw invalidRequest(
      'Missing required header for this request: Content-MD5 OR x-amz-checksum-*',
    );
  }
  return expected;
}

export function tooLong(bytesMax: number): S3Error {
  return new S3Error('MaxMessageLengthExceeded', { MaxMessageLengthBytes: bytesMax });
}
