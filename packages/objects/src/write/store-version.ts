import type { DataKey } from '@azimuth/cluster-client';
import type {
  ChecksumAlgorithm,
  CommitVersionResult,
  VersionAttributes,
  WritePrecondition,
} from '@azimuth/records';
import { bucketConfiguration, DEFAULT_STORAGE_CLASS, requestedCopies } from '@azimuth/s3-protocol';

import { refuseOverQuota, withinQuota } from '../limits/quota';
import type { Caller, ObjectContext } from '../object-context';
import type { ObjectLocation } from '../object-location';
import { createVersionKey } from '../version-key';
import type { KeyChoice } from '../version-key';
import { commitVersion, refuseEarlyAt } from './commit-version';
import { commitOrDiscard, storeContent } from './store-content';
import type { ContentSource } from './store-content';

export const DEFAULT_CONTENT_TYPE = 'binary/octet-stream';

/** The attributes and encryption that a writer requests for a new version or upload. */
export interface NewVersion extends KeyChoice {
  /** The new version's attributes. A null storage class selects the bucket default. */
  readonly attributes: Omit<VersionAttributes, 'storageClass'> & {
    readonly storageClass: string | null;
  };
}

export interface VersionIntent extends NewVersion {
  readonly source: ContentSource;
  readonly algorithm: ChecksumAlgorithm | null;
  readonly precondition: WritePrecondition | null;
  /** Called after the precondition and quota checks, before the body is read. */
  readonly onPrepared?: (attributes: VersionAttributes) => Promise<void> | undefined;
}

export type StoredVersion = Readonly<Awaited<ReturnType<typeof storeVersion>>>;

/**
 * Stores the bytes and the attributes of a new version and makes it the current one. Every write of
 * a whole object uses this function, so encryption, locks, quotas, replication and events apply to
 * all of them. First check with `requireWrites` that this gateway may accept writes.
 *
 * @throws S3Error as `refuseEarlyAt`, `prepareVersion`, `storeContent` and `commitVersion`;
 *   QuotaExceeded
 */
export async function storeVersion(
  location: ObjectLocation,
  intent: VersionIntent,
  caller: Caller,
  context: ObjectContext,
) {
  const { source, algorithm, precondition } = intent;
  const { signal, notes } = caller;
  await refuseEarlyAt(location, precondition, caller, context);
  await refuseOverQuota(location, { bytes: source.sizeBytes ?? 0, versions: 1 }, context);
  const { attributes, dataKey } = await prepareVersion(location, intent, caller, context);
  await intent.onPrepared?.(attributes);
  const options = { storageClass: attributes.storageClass, algorithm, dataKey, signal };
  const { data, ...content } = await storeContent(source, location, options, context);
  const draft = { key: location.key, ...content, ...attributes };
  const { key, tags, sizeBytes, etag, checksum, encryption } = draft;
  if (notes !== undefined) notes.sizeBytes = sizeBytes;
  const commit = (): Promise<CommitVersionResult> =>
    commitVersion({ location, draft, precondition }, caller, context, (args) =>
      context.metadata.index(location.group, 'CommitVersion', { ...args, data }, { signal }),
    );
  const committed = await commitOrDiscard(data, context, () =>
    withinQuota(location, { bytes: sizeBytes, versions: 1 }, context, commit),
  );
  return { key, tags, sizeBytes, etag, checksum, encryption, ...committed };
}

/**
 * Applies the bucket's storage class, encryption and replication rules to a new version or upload.
 * Replicas are not replicated again. Nor are imported versions, because a rule that replicates back
 * to the import source would loop.
 *
 * @throws as `createVersionKey`
 */
export async function prepareVersion(
  location: ObjectLocation,
  version: NewVersion,
  caller: Caller,
  context: ObjectContext,
): Promise<{ readonly attributes: VersionAttributes; readonly dataKey: DataKey | null }> {
  const { bucket, key } = location;
  const given = version.attributes;
  const { dataKey = null, encryption } =
    (await createVersionKey(location, version, caller, context)) ?? {};
  const storageClass =
    given.storageClass ??
    bucketConfiguration(bucket, 'default-storage-class') ??
    DEFAULT_STORAGE_CLASS;
  const attributes = { ...given, storageClass };
  if (encryption !== undefined) attributes.encryption = encryption;
  if (given.imported !== undefined) return { attributes, dataKey };
  const copies = requestedCopies(bucket, { key, isDeleteMarker: false, ...attributes });
  return { attributes: Object.assign(attributes, copies), dataKey };
}
