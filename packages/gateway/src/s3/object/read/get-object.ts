import type { RangeReader } from '@azimuth/cluster-client';
import { hasCode } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';
import { noteRead, notRestored, openContent, requireVersion } from '@azimuth/objects';
import type { FoundVersion } from '@azimuth/objects';
import type { VersionBody } from '@azimuth/records';
import { isMonitored, needsRestore, versionIdOf } from '@azimuth/s3-protocol';
import type { ByteRange, ResponseBody, S3Response } from '@azimuth/s3-protocol';

import { requireObject } from '../../bucket-access';
import { parseCustomerKey, refuseEncryptionChoice } from '../../headers/encryption-headers';
import { parseResponseOverrides } from '../../headers/object-headers';
import type { Operation, OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { primeRead } from './primed-read';
import { describeVersion, notModified } from './version-response';
import type { ObjectRead } from './version-response';

/** Limit on version lookups per GET when the object keeps being overwritten during the read. */
const LOOKUPS_MAX = 3;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObject.html */
export const getObject: Operation = {
  name: 'GetObject',

  async handle(request, context) {
    const versionId = versionIdOf(request.query);
    const overrides = parseResponseOverrides(request);
    const location = await requireObject(request, context);
    const query = { versionId, withBody: true };

    let version = await requireVersion(location, query, request, context);
    refuseEncryptionChoice(request.headers);
    for (let lookups = 1; ; lookups += 1) {
      try {
        return await respond(version, { request, location, overrides }, context);
      } catch (error) {
        // The object may have been replaced, and its blobs deleted, since the lookup.
        const mayBeGone = hasCode(error, 'TOO_FEW_SHARDS', 'ZONE_OUT', 'SHARD_NOT_FOUND');
        if (lookups === LOOKUPS_MAX || !mayBeGone) throw error;
        const newer = await requireVersion(location, query, request, context);
        if (newer.head.sequence === version.head.sequence) throw error;
        version = newer;
      }
    }
  },
};

async function respond(
  version: FoundVersion,
  read: ObjectRead,
  context: OperationContext,
): Promise<S3Response> {
  const { request, location } = read;
  const { head } = version;
  const content = await openContent(location, version, parseCustomerKey(request), request, context);
  const unchanged = notModified(head, read, context);
  if (unchanged !== null) return unchanged;

  if (needsRestore(head)) throw notRestored(head);
  if (isMonitored(head)) await noteRead(location, head, context);
  const { status, headers, range } = await describeVersion(version, read, context);
  return { status, headers, body: await openBody(version.body, range, content, request) };
}

/** Begins to read the selected bytes, so that a failure can still become an error status. */
export async function openBody(
  stored: VersionBody | null,
  range: ByteRange,
  read: RangeReader,
  { signal }: S3Request,
): Promise<ResponseBody> {
  const sizeBytes = range.to - range.from;
  const write = (sink: ByteSink): Promise<void> => read(range, sink);
  const isLoaded = sizeBytes === 0 || stored?.blobs.length === 0;
  return { kind: 'bytes', sizeBytes, write: isLoaded ? write : await primeRead(write, signal) };
}
