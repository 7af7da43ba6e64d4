import { BodyDigests } from '@azimuth/cluster-client';
import type { StreamedBody } from '@azimuth/common';
import type { StoredChecksum } from '@azimuth/records';
import { withTrailingChecksum } from '@azimuth/s3-protocol';

import type { VersionContent } from './destination';

/** The stored ETag and checksum of a version or part that is being replicated. */
export interface Digests {
  readonly etag: string;
  /** The ETag computed from the data. Set when `etag` was imported from another store. */
  readonly computedEtag?: string;
  readonly checksum: Pick<StoredChecksum, 'algorithm' | 'value'> | null;
}

/**
 * Builds the Content-MD5 (from the ETag) and checksum headers of a single-request body.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/checking-object-integrity.html
 */
export function digestHeaders(
  { etag: shown, computedEtag: etag = shown, checksum }: Digests,
  { kms }: VersionContent,
): Readonly<Record<string, string>> {
  const md5 = {
    'content-md5': Buffer.from(kms?.dataKey.md5Of(etag) ?? etag, 'hex').toString('base64'),
  };
  if (checksum === null) return md5;
  return { ...md5, [`x-amz-checksum-${checksum.algorithm.toLowerCase()}`]: checksum.value };
}

/** Appends a CRC32C trailer to a request body, computed while the body is sent. */
export async function withCrc(
  body: StreamedBody,
): Promise<ReturnType<typeof withTrailingChecksum>> {
  const digests = await BodyDigests.open(['CRC32C']);
  const source: StreamedBody['source'] = {
    readInto: (sink) =>
      body.source.readInto((chunk) => {
        digests.update(chunk);
        return sink(chunk);
      }),
  };
  return withTrailingChecksum(
    { ...body, source },
    {
      name: 'x-amz-checksum-crc32c',
      sizeBytes: 4,
      value: async () => (await digests.finish()).get('CRC32C') ?? Buffer.alloc(0),
    },
  );
}
