import { mapLimited } from '@azimuth/common';
import type { VersionHead } from '@azimuth/records';
import { encodeValue, textOf, unquoted } from '@azimuth/s3-protocol';

import { ciphertextRequest } from './ciphertext-request';
import { completionOf, isFinished, parseParts, planParts } from './copied-parts';
import type { CopiedPart, StoredPart } from './copied-parts';
import { DestinationError } from './destination';
import type { VersionContent } from './destination';
import { digestHeaders, withCrc } from './digest-headers';
import type { RemoteResponse, RemoteBucket, RemoteCall } from './remote-bucket';

/** Concurrent part uploads per version. One connection rarely saturates a high-latency link. */
const PARTS_IN_FLIGHT_MAX = 4;

export interface SentVersion {
  readonly head: VersionHead;
  readonly content: VersionContent;
  /** Headers of CreateMultipartUpload that give the copy its attributes. */
  readonly headers: Readonly<Record<string, string>>;
  /** The part size to use if the source version was not itself a multipart upload. */
  readonly partBytes: number;
  /** True if a retry can resume the multipart upload, so a failed attempt need not abort it. */
  readonly isContinued: boolean;
}

interface Upload extends SentVersion {
  readonly bucket: RemoteBucket;
  /** The query parameter that names the upload. */
  readonly query: string;
  readonly signal: AbortSignal;
}

/**
 * Sends a version as a multipart upload. If the destination resumes an earlier upload, only the
 * missing parts are sent. Returns the CompleteMultipartUpload response.
 *
 * @throws DestinationError
 */
export async function copyInParts(
  bucket: RemoteBucket,
  version: SentVersion,
  signal: AbortSignal,
): Promise<RemoteResponse> {
  const { head, content, partBytes, isContinued } = version;
  const { key, sizeBytes } = head;
  const parts = planParts(head, content, partBytes);
  const create = { method: 'POST', key, query: 'uploads=', headers: headersOf(version) } as const;
  const created = await bucket.request('CreateMultipartUpload', create, signal);
  const query = `uploadId=${encodeValue(textOf(created.body.toString(), 'UploadId'))}`;
  try {
    const etags = await sendParts({ ...version, bucket, query, signal }, parts);
    const headers = { 'x-amz-mp-object-size': String(sizeBytes) };
    const call = { method: 'POST', key, query, headers, body: completionOf(parts, etags) } as const;
    return await bucket.request('CompleteMultipartUpload', call, signal);
  } catch (error) {
    // A full-object checksum mismatch does not identify the bad part, so start over.
    const isCorrupt = error instanceof DestinationError && error.reason === 'BadDigest';
    if (isCorrupt || !isContinued) {
      // Ignore a failed abort: the first error says more, and a leftover upload only costs space.
      await bucket.tryRequest({ method: 'DELETE', key, query }, signal).catch(() => undefined);
    }
    throw error;
  }
}

function headersOf({ head, headers }: SentVersion): SentVersion['headers'] {
  if (head.checksum === null || !hasPartChecksums(head)) return headers;
  const { algorithm, type } = head.checksum;
  return { ...headers, 'x-amz-checksum-algorithm': algorithm, 'x-amz-checksum-type': type };
}

/** Uploads the missing parts, and returns all ETags. After a failure, no new part starts. */
async function sendParts(upload: Upload, parts: readonly CopiedPart[]): Promise<readonly string[]> {
  const stored = await listParts(upload);
  return mapLimited(parts, PARTS_IN_FLIGHT_MAX, async (part) => {
    const earlier = stored.get(part.partNumber);
    const isStored = earlier !== undefined && isFinished(part, earlier);
    return isStored ? earlier.etag : sendPart(upload, part);
  });
}

async function listParts(upload: Upload): Promise<ReadonlyMap<number, StoredPart>> {
  const { bucket, head, signal } = upload;
  const stored = new Map<number, StoredPart>();
  for (let marker = 0; ;) {
    const query = `part-number-marker=${String(marker)}&${upload.query}`;
    const call = { method: 'GET', key: head.key, query } as const;
    const response = await bucket.request('ListParts', call, signal);
    const { parts, isTruncated } = parseParts(response.body.toString());
    for (const part of parts) stored.set(part.partNumber, part);
    marker = parts.at(-1)?.partNumber ?? 0;
    if (!isTruncated || marker === 0) return stored;
  }
}

async function sendPart(upload: Upload, part: CopiedPart): Promise<string> {
  const { bucket, head, signal } = upload;
  const query = `partNumber=${String(part.partNumber)}&${upload.query}`;
  const call = { method: 'PUT', key: head.key, query, ...(await contentOf(upload, part)) } as const;
  const { headers } = await bucket.request('UploadPart', call, signal);
  return unquoted(String(headers['etag']));
}

/**
 * Builds a part's headers and body. The destination verifies it by the first available of: the
 * part's stored digests, the whole object's checksum, or a CRC computed while sending.
 */
async function contentOf(
  { head, content, signal }: Upload,
  { from, to, digests, stream }: CopiedPart,
): Promise<Pick<RemoteCall, 'headers' | 'body'>> {
  const body = { sizeBytes: to - from, source: content.read(from, to, signal) };
  if (content.ciphertext !== undefined) {
    return ciphertextRequest(digests && stream ? { ...digests, streams: [stream] } : null, body);
  }
  if (digests !== null) return { headers: digestHeaders(digests, content), body };
  return hasPartChecksums(head) ? { body } : withCrc(body);
}

/** True if the version's checksum can be computed from those of parts, as a CRC always can. */
function hasPartChecksums({ checksum, partsCount }: VersionHead): boolean {
  return partsCount > 0 || (checksum?.algorithm.startsWith('CRC') ?? false);
}
