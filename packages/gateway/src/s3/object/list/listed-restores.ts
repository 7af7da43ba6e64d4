import { mapLimited } from '@azimuth/common';
import { locateObject } from '@azimuth/objects';
import type { BucketRecord, ListEntry, VersionHead } from '@azimuth/records';
import { invalidArgument, isTiered } from '@azimuth/s3-protocol';

import { nonEmpty } from '../../headers/object-headers';
import type { OperationContext } from '../../operation';
import type { S3Request } from '../../request';

const HEADER = 'x-amz-optional-object-attributes';
const LOOKUPS_IN_FLIGHT_MAX = 64;

export type WithRestore<Entry> = Entry & Pick<VersionHead, 'restore'>;

/**
 * Adds restore status to listing entries, if requested (S-9). It is looked up separately, so that
 * other listings do not pay for it.
 *
 * @throws S3Error InvalidArgument
 */
export async function withRestores<Entry extends ListEntry & { readonly versionId?: string }>(
  entries: readonly Entry[],
  bucket: BucketRecord,
  { headers, signal }: S3Request,
  context: OperationContext,
): Promise<readonly WithRestore<Entry>[]> {
  const wanted = nonEmpty(headers.get(HEADER));
  if (wanted === null) return entries;
  if (wanted !== 'RestoreStatus')
    throw invalidArgument('Invalid attribute name specified.', HEADER, wanted);
  return mapLimited(entries, LOOKUPS_IN_FLIGHT_MAX, async (entry) => {
    if (!isTiered(entry.storageClass)) return entry;
    const { group, address } = locateObject(bucket, entry.key, context);
    const query = { ...address, versionId: entry.versionId ?? null, withBody: false };
    const found = await context.metadata.queryIndex(group, 'GetVersion', query, { signal });
    return found?.head.lastModifiedMs === entry.lastModifiedMs
      ? { ...entry, restore: found.head.restore }
      : entry;
  });
}
