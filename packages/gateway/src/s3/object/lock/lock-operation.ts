import { lockConditions } from '@azimuth/iam';
import type { Conditions } from '@azimuth/iam';
import { actorOf, objectTarget, requireVersion, updateVersion } from '@azimuth/objects';
import type { VersionChange } from '@azimuth/objects';
import type { VersionLock } from '@azimuth/records';
import {
  requestsBypass,
  changeHold,
  objectLockOf,
  parseXml,
  S3Error,
  versionIdOf,
  xmlResponse,
} from '@azimuth/s3-protocol';
import type { XmlElement } from '@azimuth/s3-protocol';

import { requireObject, requireWritableObject } from '../../bucket-access';
import type { Operation } from '../../operation';
import { readDocument } from '../../request-document';
import { refuseLockHeaders, requireLockBucket } from './version-lock';

const DOCUMENT_BYTES_MAX = 4 * 1024;

/** Builds the GET for a retention or legal hold. `render` returns null if there is none (O-8). */
export function getLockOperation(
  name: string,
  render: (lock: VersionLock, nowMs: number) => string | null,
): Operation {
  return {
    name,

    async handle(request, context) {
      const versionId = versionIdOf(request.query);
      const location = await requireObject(request, context);
      requireLockBucket(location.bucket);
      const query = { versionId, describes: true };
      const document = render(
        (await requireVersion(location, query, request, context)).head,
        context.clock.wallMs(),
      );
      if (document === null) throw new S3Error('NoSuchObjectLockConfiguration');
      return xmlResponse(document);
    },
  };
}

/**
 * Builds the PUT for a retention or legal hold. The gateway checks permissions, and the metadata
 * state machine decides whether the current lock allows the change.
 */
export function putLockOperation(
  name: string,
  parse: (
    root: XmlElement,
    nowMs: number,
  ) => Pick<VersionChange, 'retention' | 'releasesEventHold' | 'isHeld'>,
): Operation {
  return {
    name,
    documentBytesMax: DOCUMENT_BYTES_MAX,

    async handle(request, context) {
      const { headers, access, decision, principal } = request;
      const versionId = versionIdOf(request.query);
      refuseLockHeaders(headers);
      const location = await requireWritableObject(request, context);
      const requirePermission = (
        action: string,
        conditions?: Conditions,
      ): Promise<void> | undefined =>
        decision.require((object) =>
          access.require(`s3:${action}`, objectTarget(location, versionId, object), conditions),
        );
      // Authorize first, or `requireLockBucket` would reveal to anyone that Object Lock is off.
      if (objectLockOf(location.bucket) === null) await requirePermission(name);
      requireLockBucket(location.bucket);
      const document = await readDocument(request, DOCUMENT_BYTES_MAX);
      const nowMs = context.clock.wallMs();
      const change = parse(parseXml(document), nowMs);
      const { retention, releasesEventHold, isHeld } = change;
      const legalHold = isHeld === undefined ? undefined : changeHold({}, context.region, isHeld);
      const requested = lockConditions({ retention: retention ?? undefined, legalHold }, nowMs);
      const conditions = releasesEventHold ? ofRelease(requested, retention) : requested;
      const isBypass = retention !== undefined && requestsBypass(headers);
      await requirePermission(name, conditions);
      if (isBypass) await requirePermission('BypassGovernanceRetention', conditions);

      const actor = actorOf(location.bucket, principal, context, isBypass);
      const update = { versionId, changeOf: () => ({ versionId, ...change, ...actor }) };
      const updated = await updateVersion(location, update, request, context);
      return { status: 200, headers: { 'x-amz-version-id': updated.versionId } };
    },
  };
}

/**
 * Returns the IAM condition keys for a request that turns off an Object Lock event hold. Omits the
 * date keys if the request has no retain-until date.
 */
function ofRelease(requested: Conditions, retention: VersionChange['retention']): Conditions {
  const mode = retention == null ? {} : { 's3:object-lock-mode': [retention.mode] };
  return { ...(retention?.untilMs === 0 ? mode : requested), 's3:object-lock-event-hold': ['OFF'] };
}
