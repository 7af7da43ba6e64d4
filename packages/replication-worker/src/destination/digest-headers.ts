import type { StoredChecksum } from '@azimuth/proto';

import type { VersionContent } from './destination';

/**
 * The digests of a body that was uploaded in one request. Its ETag tells its MD5.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/checking-object-integrity.html
 */
export function digestHeaders(
  {
    etag,
    checksum,
  }: {
    readonly etag: string;
    readonly checksum: Pick<StoredChecksum, 'algorithm' | 'value'> | null;
  },
  { kms }: VersionContent,
): Readonly<Record<string, string>> {
  const md5 = {
    'content-md5': Buffer.from(kms?.dataKey.md5Of(etag) ?? etag, 'hex').toString('base64'),
  };
  if (checksum === null) return md5;
  return { ...md5, [`x-amz-checksum-${checksum.algorithm.toLowerCase()}`]: checksum.value };
}
