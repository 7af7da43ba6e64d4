import { hasApplyVersion } from '@azimuth/records';
import type { Tracking } from '@azimuth/records';

import { sourceOf } from '../import-source';
import type { Caller, ObjectContext } from '../object-context';
import type { ObjectLocation } from '../object-location';

/** The first metadata state machine version that accepts the `mayReplaceUncopied` argument. */
const UNCOPIED_APPLY_VERSION = 28;

/**
 * Prepares an overwrite or a delete in a bucket that is being imported. Unless versioning is
 * enabled, the write may supersede an object that is not imported yet, and then never will be.
 *
 * If the bucket keeps replaced objects for recovery, this imports that object first. Otherwise it
 * returns a flag for the write command. The flag records that an earlier version may have existed,
 * so that a point-in-time restore does not mistake the key for a new one.
 *
 * @throws S3Error ServiceUnavailable when the source fails; SlowDown when the copy exceeds `waitMs`
 */
export async function preserveUncopied(
  location: ObjectLocation,
  { tracking, waitMs }: { readonly tracking?: Tracking | undefined; readonly waitMs?: number },
  { signal }: Pick<Caller, 'signal'>,
  context: ObjectContext,
): Promise<{ readonly mayReplaceUncopied: true } | null> {
  const { bucket, group, address } = location;
  const source = sourceOf(bucket, context);
  if (source === undefined || bucket.versioning === 'enabled') return null;
  if (tracking?.hasWindow !== true) {
    const { settings } = context.view.map();
    return hasApplyVersion(settings, UNCOPIED_APPLY_VERSION) ? { mayReplaceUncopied: true } : null;
  }
  const query = { ...address, versionId: 'null', withBody: false };
  const found = await context.metadata.queryIndex(group, 'GetVersion', query, { signal });
  if (found === null || found.head.isImported === true)
    await source.fetchNullVersion(location, { here: found?.head ?? null, waitMs }, signal);
  return null;
}
