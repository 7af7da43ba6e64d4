import { isVersioned, objectTarget } from '@azimuth/objects';
import type { FoundVersion, ObjectLocation } from '@azimuth/objects';
import type { VersionHead } from '@azimuth/records';
import {
  eventHoldHeaders,
  hasLock,
  isHeld,
  LEGAL_HOLD,
  LOCK_MODE,
  LOCK_UNTIL,
  preconditionFailed,
  retainUntilMs,
  versionIdOf,
} from '@azimuth/s3-protocol';
import type { S3Response } from '@azimuth/s3-protocol';

import { encryptionHeaders } from '../../headers/encryption-headers';
import { expirationHeaders } from '../../headers/lifecycle-headers';
import { evaluateReadConditions, parseReadConditions } from '../../headers/precondition';
import { versionHeaders } from '../../headers/version-attributes';
import type { OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { selectBytes } from './object-selection';
import type { ObjectSelection } from './object-selection';
import { zoneHeaders } from './zone-headers';

export interface ObjectRead {
  readonly request: S3Request;
  readonly location: ObjectLocation;
  /** Response header overrides from the `response-*` query parameters. */
  readonly overrides: Readonly<Record<string, string>>;
}

/** The headers of a 304 response, which a cache needs to refresh its copy (C-2). */
const OF_NOT_MODIFIED = ['etag', 'last-modified', 'cache-control', 'expires', 'x-amz-version-id'];

/**
 * Evaluates a read's `If-*` headers. Returns a 304 response, or null if the read proceeds.
 *
 * @throws S3Error PreconditionFailed
 */
export function notModified(
  head: VersionHead,
  { request, location }: ObjectRead,
  { clock }: OperationContext,
): S3Response | null {
  const conditions = parseReadConditions(request.headers);
  const outcome = evaluateReadConditions(conditions, head, clock.wallMs());
  if (outcome.kind === 'proceed') return null;
  if (outcome.kind === 'failed') throw preconditionFailed(outcome.condition);
  const all = Object.entries(versionHeaders(head, isVersioned(location.bucket)));
  const headers = Object.fromEntries(all.filter(([name]) => OF_NOT_MODIFIED.includes(name)));
  return { status: 304, headers };
}

/** Returns a GET or HEAD response's status, headers and range. @throws S3Error as `selectBytes` */
export async function describeVersion(
  version: FoundVersion,
  read: ObjectRead,
  context: OperationContext,
): Promise<ObjectSelection> {
  const { request } = read;
  const { bucket } = read.location;
  const { head } = version;
  const { status, range, headers: ofRange } = selectBytes(request, head, version.body);
  const isCurrent = !request.query.has('versionId') && read.location.asOf === undefined;
  const isGuarded = hasLock(head) || Object.keys(head.tags).length > 0;
  const headers = {
    ...versionHeaders(head, isVersioned(bucket)),
    ...(isGuarded && (await guardedHeaders(head, read, context.clock.wallMs()))),
    ...(isCurrent && expirationHeaders(bucket, head, context)),
    ...zoneHeaders(version, context),
    ...encryptionHeaders(head, request.headers),
    ...read.overrides,
    ...ofRange,
  };
  return { status, range, headers };
}

/** Returns the tag count and Object Lock headers that the caller may read (O-19). */
async function guardedHeaders(
  head: VersionHead,
  { request: { access, query }, location }: ObjectRead,
  nowMs: number,
): Promise<Record<string, string>> {
  const headers: Record<string, string> = {};
  const versionId = location.asOf === undefined ? versionIdOf(query) : head.versionId;
  const target = objectTarget(location, versionId, () => Promise.resolve(head));
  const tagCount = Object.keys(head.tags).length;
  if (tagCount > 0 && (await access.isAllowed(readTagsAction(versionId), target))) {
    headers['x-amz-tagging-count'] = String(tagCount);
  }
  if (head.retention !== undefined && (await access.isAllowed('s3:GetObjectRetention', target))) {
    headers[LOCK_MODE] = head.retention.mode;
    headers[LOCK_UNTIL] = new Date(retainUntilMs(head.retention, nowMs)).toISOString();
    Object.assign(headers, eventHoldHeaders(head.retention.eventHold));
  }
  if (head.legalHold !== undefined && (await access.isAllowed('s3:GetObjectLegalHold', target))) {
    headers[LEGAL_HOLD] = isHeld(head) ? 'ON' : 'OFF';
  }
  return headers;
}

/** Returns the IAM action for reading tags, which differs if a version id is given (V-13). */
export function readTagsAction(versionId: string | null): string {
  return versionId === null ? 's3:GetObjectTagging' : 's3:GetObjectVersionTagging';
}
