import { FairSemaphore, inBatches } from '@azimuth/common';
import { senderOf } from '@azimuth/iam';
import type { VersionDecision } from '@azimuth/iam';
import {
  decisionOn,
  deletableKeys,
  deleteVersion,
  locateObject,
  objectTarget,
  refuseMarkersOverQuota,
  requireWrites,
} from '@azimuth/objects';
import type { DeletableKeys, DeleteConditions, ObjectLocation } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import {
  requestsBypass,
  checkKeyLength,
  childrenOf,
  childText,
  element,
  malformedXml,
  objectLockOf,
  optionalElement,
  parseVersionId,
  parseXml,
  quotingElement,
  requireRoot,
  textElement,
  toS3Error,
  xmlDocument,
  xmlResponse,
} from '@azimuth/s3-protocol';
import type { XmlElement, XmlFragment } from '@azimuth/s3-protocol';

import { requireBucket } from '../../bucket-access';
import { parseStrongIfMatch } from '../../headers/precondition';
import type { Operation, OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { readDocument } from '../../request-document';
import { parseConditionSize, parseConditionTime, refuseIdleBypass } from './delete-precondition';

/** Size limit of a DeleteObjects document: enough for 1000 keys of 1 KiB. */
const DOCUMENT_BYTES_MAX = 2 * 1024 ** 2;
const KEYS_MAX = 1000;
const BATCH_KEYS = 64;

type Entry = ReturnType<typeof parseEntry>;

/**
 * Limits how many keys a gateway's DeleteObjects requests delete at once, so that they cannot flood
 * the Raft log and delay other writes.
 */
export function bulkDeleteLimiter(): FairSemaphore {
  return new FairSemaphore({ permits: 8 * BATCH_KEYS });
}

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteObjects.html */
export const deleteObjects: Operation = {
  name: 'DeleteObjects',
  documentBytesMax: DOCUMENT_BYTES_MAX,

  async handle(request, context) {
    await requireWrites(request, context);
    const bucket = await requireBucket(request, context);
    const document = await readDocument(request, DOCUMENT_BYTES_MAX, 'required');
    const { entries, isQuiet } = parseDelete(document);
    const deletesKeys = entries.some(({ versionId }) => versionId === null);
    // Reject `x-amz-bypass-governance-retention` on a bucket without Object Lock, unless the
    // request is quiet and every entry has a version id. Ceph's tools empty any bucket that way.
    if (deletesKeys || !isQuiet) refuseIdleBypass(request.headers, bucket);
    if (deletesKeys) await refuseMarkersOverQuota(bucket, context);

    const { principal, signal } = request;
    const sender = senderOf(principal, bucket);
    const results: (XmlFragment | null)[] = [];
    for (const batch of inBatches(entries, BATCH_KEYS)) {
      const run = async () => {
        // New delete markers count against the quota. Check it only now that the batch runs,
        // because usage may have grown while it was queued.
        const deletable = deletesKeys ? await deletableKeys(bucket, context) : 'any';
        const deletion = { bucket, isQuiet, deletable, request };
        return Promise.all(batch.map((each) => deleteEntry(each, deletion, context)));
      };
      const done = await context.bulkDeletes.run(run, sender, batch.length, signal);
      results.push(...done);
    }
    return xmlResponse(xmlDocument('DeleteResult', results));
  },
};

function parseDelete(document: Buffer) {
  const root = requireRoot(parseXml(document), 'Delete');
  const entries = childrenOf(root, ['Object', 'Quiet'])
    .filter((child) => child.name === 'Object')
    .map(parseEntry);
  if (entries.length === 0 || entries.length > KEYS_MAX) throw malformedXml();
  const quiet = childText(root, 'Quiet')?.trim() ?? 'false';
  if (quiet !== 'true' && quiet !== 'false') throw malformedXml();
  return { entries, isQuiet: quiet === 'true' };
}

function parseEntry(object: XmlElement) {
  childrenOf(object, ['Key', 'VersionId', 'ETag', 'LastModifiedTime', 'Size']);
  const key = childText(object, 'Key');
  if (key === null || key === '') throw malformedXml();
  return {
    key,
    versionId: childText(object, 'VersionId'),
    etag: childText(object, 'ETag'),
    lastModifiedTime: childText(object, 'LastModifiedTime'),
    size: childText(object, 'Size'),
  };
}

interface Deletion {
  readonly bucket: BucketRecord;
  readonly isQuiet: boolean;
  readonly deletable: DeletableKeys;
  readonly request: S3Request;
}

/**
 * Deletes one entry. A failure becomes the `<Error>` of this entry, and the others continue (V-18).
 */
async function deleteEntry(
  entry: Entry,
  { bucket, isQuiet, deletable, request }: Deletion,
  context: OperationContext,
): Promise<XmlFragment | null> {
  const others = (request.notes.others ??= []);
  const touched = { bucket: bucket.name, key: entry.key, versionId: entry.versionId };
  try {
    checkKeyLength(entry.key);
    const versionId = entry.versionId === null ? null : parseVersionId(entry.versionId);
    const location = locateObject(bucket, entry.key, context);
    const decision = await requireDeletion(location, versionId, request, context);
    const bypassesGovernance = requestsBypass(request.headers);
    const deletion = {
      versionId,
      conditions: parseConditions(entry),
      bypassesGovernance,
      deletable,
    };
    const deleted = await deleteVersion(location, deletion, { ...request, decision }, context);
    others.push({ status: 204, ...touched });
    if (isQuiet) return null;
    return element('Deleted', [
      textElement('Key', entry.key),
      optionalElement('VersionId', versionId),
      deleted.isDeleteMarker ? textElement('DeleteMarker', true) : null,
      deleted.isDeleteMarker ? optionalElement('DeleteMarkerVersionId', deleted.versionId) : null,
    ]);
  } catch (error) {
    const refusal = toS3Error(error);
    if (refusal.code === 'InternalError') request.notes.internalError = error;
    others.push({ status: refusal.status, errorCode: refusal.code, ...touched });
    return element('Error', [
      quotingElement('Key', entry.key),
      entry.versionId === null ? null : quotingElement('VersionId', entry.versionId),
      textElement('Code', refusal.code),
      quotingElement('Message', refusal.message),
    ]);
  }
}

/** Authorizes each key separately, with the action that a single DELETE would need (P-2, V-13). */
async function requireDeletion(
  location: ObjectLocation,
  versionId: string | null,
  { access, headers, signal }: S3Request,
  context: OperationContext,
): Promise<VersionDecision> {
  const action = versionId === null ? 's3:DeleteObject' : 's3:DeleteObjectVersion';
  const decision = decisionOn(() => location, { versionId, signal }, context);
  await decision.require(async (object) => {
    const target = objectTarget(location, versionId, object);
    await access.require(action, target);
    const isBypass = requestsBypass(headers) && objectLockOf(location.bucket) !== null;
    if (isBypass) await access.require('s3:BypassGovernanceRetention', target);
  });
  return decision;
}

function parseConditions({ etag, lastModifiedTime, size }: Entry): DeleteConditions {
  const conditions = {
    ifMatch: parseStrongIfMatch(etag ?? undefined),
    lastModifiedMs: lastModifiedTime === null ? null : parseConditionTime(lastModifiedTime.trim()),
    sizeBytes: size === null ? null : parseConditionSize(size.trim()),
  };
  const isTimeWrong = lastModifiedTime !== null && conditions.lastModifiedMs === null;
  const isSizeWrong = size !== null && conditions.sizeBytes === null;
  if (isTimeWrong || isSizeWrong) throw malformedXml();
  return conditions;
}
