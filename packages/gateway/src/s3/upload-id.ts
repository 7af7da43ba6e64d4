import { required } from '@azimuth/common';
import { noSuchUpload } from '@azimuth/objects';
import type { ObjectLocation } from '@azimuth/objects';
import type { UploadRecord } from '@azimuth/records';

import type { OperationContext } from './operation';
import type { S3Request } from './request';

/** An upload id is a 6-byte time, so that uploads sort by start (M-9), and 16 random bytes. */
const TIME_BYTES = 6;
const RANDOM_BYTES = 16;
const UPLOAD_ID = new RegExp(`^[0-9a-f]{${2 * (TIME_BYTES + RANDOM_BYTES)}}$`);

const TIME_MS_MAX = 2 ** (8 * TIME_BYTES) - 1;

export function newUploadId({ clock, random }: OperationContext): string {
  return uploadIdFrom(clock.wallMs(), random.bytes(RANDOM_BYTES));
}

/** Builds an upload id from a time and the first 16 bytes of `name`, which make it unique. */
export function uploadIdFrom(timeMs: number, name: Uint8Array): string {
  const time = Buffer.alloc(TIME_BYTES);
  time.writeUIntBE(Math.min(Math.floor(timeMs), TIME_MS_MAX), 0, TIME_BYTES);
  return Buffer.concat([time, name.subarray(0, RANDOM_BYTES)]).toString('hex');
}

export function isUploadId(text: string): boolean {
  return UPLOAD_ID.test(text);
}

/**
 * The `uploadId` query parameter. The router guarantees that it is present.
 *
 * @throws S3Error NoSuchUpload when the text cannot be an upload id.
 */
export function uploadIdOf({ query }: Pick<S3Request, 'query'>): string {
  const uploadId = required(query.get('uploadId'), 'uploadId');
  if (!isUploadId(uploadId)) throw noSuchUpload(uploadId);
  return uploadId;
}

/** The upload that a request names; null when it does not exist. */
export async function findUpload(
  { group, address }: ObjectLocation,
  { query, signal }: Pick<S3Request, 'query' | 'signal'>,
  { metadata }: OperationContext,
): Promise<UploadRecord | null> {
  const uploadId = query.get('uploadId');
  if (uploadId === undefined || !isUploadId(uploadId)) return null;
  return metadata.queryIndex(group, 'GetUpload', { ...address, uploadId }, { signal });
}

/** The upload that a request names. @throws S3Error NoSuchUpload when it does not exist. */
export async function requireUpload(
  location: ObjectLocation,
  request: S3Request,
  context: OperationContext,
): Promise<UploadRecord> {
  const upload = await findUpload(location, request, context);
  if (upload === null) throw noSuchUpload(request.query.get('uploadId') ?? '');
  return upload;
}
