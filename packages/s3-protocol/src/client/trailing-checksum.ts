import type { StreamedBody } from '@azimuth/common';

import type { S3Call } from './s3-session';

export interface TrailingChecksum {
  /** The trailer's header name, such as `x-amz-checksum-crc32c`. */
  readonly name: string;
  readonly sizeBytes: number;
  /** Returns the checksum. Called after the last body byte. */
  value(): Promise<Buffer>;
}

/**
 * Frames a body as `aws-chunked` with a checksum trailer, and returns it with its headers. The data
 * is a single chunk, so that Content-Length is known in advance.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-streaming-trailers.html
 */
export function withTrailingChecksum(
  { sizeBytes, source }: StreamedBody,
  checksum: TrailingChecksum,
): Required<Pick<S3Call, 'headers' | 'body'>> {
  // An empty body gets no data chunk, because a zero-length chunk terminates the stream.
  const [opening, closing] = sizeBytes === 0 ? ['', ''] : [`${sizeBytes.toString(16)}\r\n`, '\r\n'];
  const head = Buffer.from(opening);
  const tailOf = (digest: Buffer): Buffer =>
    Buffer.from(`${closing}0\r\n${checksum.name}:${digest.toString('base64')}\r\n\r\n`);
  const tailBytes = tailOf(Buffer.alloc(checksum.sizeBytes)).length;
  const headers = {
    'content-encoding': 'aws-chunked',
    'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
    'x-amz-decoded-content-length': String(sizeBytes),
    'x-amz-trailer': checksum.name,
  };
  const framed: StreamedBody['source'] = {
    async readInto(sink) {
      await sink(head);
      await source.readInto(sink);
      await sink(tailOf(await checksum.value()));
    },
  };
  return { headers, body: { sizeBytes: head.length + sizeBytes + tailBytes, source: framed } };
}
