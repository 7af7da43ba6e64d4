import { jsonOf } from '@azimuth/common';
import { REPLICA_AHEAD_MS_MAX } from '@azimuth/records';
import type { ReplicaAttributes } from '@azimuth/records';
import {
  ACL_PERMISSIONS,
  checkedTags,
  isHeader,
  OBJECT_TAG_LIMIT,
  STORAGE_CLASSES,
} from '@azimuth/s3-protocol';
import * as z from 'zod';

import { GRANTS_MAX } from '../../acl/acl-headers';
import { STORED_HEADERS } from '../../headers/object-headers';
import { USER_METADATA_BYTES_MAX } from '../../headers/user-metadata';
import { REDIRECT_HEADER } from '../../headers/version-attributes';

const HEADERS: readonly string[] = [...STORED_HEADERS, 'content-type', REDIRECT_HEADER];
const ID = /^[\x21-\x7e]{0,256}$/;
const id = z.string().regex(ID);
const grant = z.strictObject({
  grantee: z.discriminatedUnion('type', [
    z.strictObject({ type: z.literal('canonical-user'), canonicalId: id }),
    z.strictObject({ type: z.literal('group'), uri: id }),
  ]),
  permission: z.enum(ACL_PERMISSIONS),
});
const aclSchema = jsonOf(z.strictObject({ grants: z.array(grant).max(GRANTS_MAX) }));

/**
 * Returns the name of a replica attribute that no ordinary request could have produced, or null.
 * Replicas are untrusted: any tenant can send them, and shared background jobs read them later.
 *
 * @param horizonMs the time up to which the bucket accepts future-dated replicas
 * @throws S3Error for invalid tags
 */
export function invalidAttributeOf(
  sent: ReplicaAttributes,
  nowMs: number,
  horizonMs = 0,
): string | null {
  const { storageClass, owner, acl, replica, changed } = sent;
  const metadata = Object.entries(sent.userMetadata);
  // These times tell how far the bucket's replication is complete. `horizonMs` permits future
  // dates, but not here: the sender could claim that versions not yet written have arrived.
  const pointMs = Math.max(replica.completeMs ?? 0, replica.revokedMs ?? 0);
  const changedMs = Math.max(changed?.timeMs ?? 0, sent.retention?.eventHold?.changedMs ?? 0);
  checkedTags(Object.entries(sent.tags), OBJECT_TAG_LIMIT);
  const validities = {
    'storage class': STORAGE_CLASSES.has(storageClass),
    owner: ID.test(owner),
    ACL: acl === null || aclSchema.safeParse(acl).success,
    headers: Object.entries(sent.headers).every(
      ([name, value]) => HEADERS.includes(name) && isHeader(name, value),
    ),
    metadata:
      metadata.every(([name, value]) => isHeader(name, value)) &&
      metadata.flat().join('').length <= USER_METADATA_BYTES_MAX,
    regions: [replica.region, changed?.region ?? replica.region].every((name) => ID.test(name)),
    times: changedMs <= Math.max(nowMs, horizonMs) + REPLICA_AHEAD_MS_MAX,
    'recovery point': pointMs <= nowMs + REPLICA_AHEAD_MS_MAX,
    id: replica.hasNumericId === undefined,
    horizon: replica.horizonMs === undefined,
  };
  return Object.entries(validities).find(([, isValid]) => !isValid)?.[0] ?? null;
}
