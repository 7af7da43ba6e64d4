import { randomBytes } from 'node:crypto';

import { BodyDigests } from '@azimuth/cluster-client';

import type { S3Call } from './s3-client';

export const CHECKSUMS = ['CRC32', 'CRC32C', 'CRC64NVME', 'SHA256'] as const;

/** The checksum that the client sends with each body. */
export interface SentChecksum {
  readonly algorithm: (typeof CHECKSUMS)[number];
  readonly isTrailer: boolean;
}

export type Upload = Pick<S3Call, 'headers' | 'body'>;

/** Prepares a random body once, so that the checksum costs the client nothing during the run. */
export async function makeUpload(
  sizeBytes: number,
  checksum: SentChecksum | undefined,
): Promise<Upload> {
  const body = randomBytes(sizeBytes);
  if (checksum === undefined) return { body };
  const { algorithm, isTrailer } = checksum;
  const digests = await BodyDigests.open([algorithm]);
  digests.update(body);
  const value = (await digests.finish()).get(algorithm)!.toString('base64');
  const name = `x-amz-checksum-${algorithm.toLowerCase()}`;
  if (!isTrailer) return { body, headers: { [name]: value } };
  const head = Buffer.from(`${sizeBytes.toString(16)}\r\n`);
  return {
    body: Buffer.concat([head, body, Buffer.from(`\r\n0\r\n${name}:${value}\r\n\r\n`)]),
    headers: {
      'content-encoding': 'aws-chunked',
      'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER',
      'x-amz-decoded-content-length': String(sizeBytes),
      'x-amz-trailer': name,
    },
  };
}
