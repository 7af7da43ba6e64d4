/**
 * The columns of an inventory (I-4). Pure.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/storage-inventory.html
 */
import type { BucketRecord, VersionHead } from '@azimuth/records';
import {
  aclOf,
  activeEventHold,
  expirationOf,
  idleSinceMs,
  INTELLIGENT_TIERING,
  isHeld,
  isMonitored,
  lifecycleOf,
  ownershipOf,
  privateAcl,
  replicationStatus,
} from '@azimuth/s3-protocol';
import type { AccessControlList } from '@azimuth/s3-protocol';

export type Cell = string | number | boolean | null | undefined;

export interface Column {
  readonly name: string;
  /** The cell type. A `time` is in milliseconds since 1970. */
  readonly type: 'text' | 'integer' | 'time' | 'boolean';
  readonly read: (head: VersionHead, isLatest: boolean) => Cell;
}

type Definitions<Read> = Readonly<Record<string, readonly [Column['type'], Read]>>;
type OptionalRead = (
  head: VersionHead,
  facts: ReturnType<typeof factsOf>,
  isLatest: boolean,
) => Cell;

/** The optional inventory fields (I-1), in column order. */
const OPTIONAL_COLUMNS = {
  Size: ['integer', ({ sizeBytes }) => sizeBytes],
  LastModifiedDate: ['time', ({ lastModifiedMs }) => lastModifiedMs],
  ETag: ['text', ({ etag }) => etag],
  StorageClass: ['text', ({ storageClass }) => storageClass],
  IsMultipartUploaded: ['boolean', ({ etag }) => etag.includes('-')],
  ReplicationStatus: ['text', (head) => replicationStatus(head)],
  EncryptionStatus: ['text', ({ encryption }) => encryption?.mode ?? 'NOT-SSE'],
  ObjectLockRetainUntilDate: [
    'time',
    ({ retention }) => (retention?.untilMs === 0 ? null : retention?.untilMs),
  ],
  ObjectLockMode: ['text', ({ retention }) => retention?.mode],
  ObjectLockLegalHoldStatus: ['text', (head) => head.legalHold && (isHeld(head) ? 'ON' : 'OFF')],
  IntelligentTieringAccessTier: [
    'text',
    ({ storageClass, accessTier }) =>
      storageClass === INTELLIGENT_TIERING
        ? (accessTier?.replace(/(?<!INSTANT)_ACCESS$/, '') ?? 'FREQUENT')
        : null,
  ],
  BucketKeyStatus: [
    'text',
    ({ encryption }) =>
      encryption?.mode === 'SSE-KMS' && encryption.bucketKey !== undefined ? 'ENABLED' : 'DISABLED',
  ],
  ChecksumAlgorithm: ['text', ({ checksum }) => checksum?.algorithm],
  ObjectAccessControlList: [
    'text',
    ({ acl, owner }, { hasAcls, ownersAcl }) => (hasAcls ? aclCell(aclOf(acl, owner)) : ownersAcl),
  ],
  ObjectOwner: ['text', ({ owner }, { hasAcls, bucket }) => (hasAcls ? owner : bucket.owner)],
  LifecycleExpirationDate: [
    'time',
    (head, { bucket, dayMs, hasLifecycle }, isLatest) => {
      const dueMs = hasLifecycle && isLatest ? expirationOf(bucket, head, dayMs)?.dueMs : undefined;
      return dueMs !== undefined && dueMs <= TIME_MS_MAX ? dueMs : null;
    },
  ],
  IntelligentTieringReferenceDate: [
    'time',
    (head, { dayMs }) => (isMonitored(head) ? idleSinceMs(head, dayMs) : null),
  ],
  ObjectLockEventHoldStatus: [
    'text',
    ({ retention: { eventHold } = {} }) => eventHold && (eventHold.isOn ? 'ON' : 'OFF'),
  ],
  ObjectLockEventHoldDuration: [
    'text',
    ({ retention }) => {
      const hold = activeEventHold(retention);
      return hold && `${hold.count} ${hold.unit.toUpperCase()}`;
    },
  ],
} as const satisfies Definitions<OptionalRead>;

type OptionalField = keyof typeof OPTIONAL_COLUMNS;
export const OPTIONAL_FIELDS = Object.keys(OPTIONAL_COLUMNS) as readonly OptionalField[];

/** The optional fields that a delete marker has. */
const OF_MARKERS: readonly OptionalField[] = ['LastModifiedDate', 'ObjectOwner'];
const TIME_MS_MAX = Date.UTC(9999, 11, 31);

export function columnsOf(
  source: BucketRecord,
  { hasAllVersions, fields }: { hasAllVersions: boolean; fields: readonly OptionalField[] },
  dayMs: number,
): readonly Column[] {
  const fixed: Definitions<Column['read']> = {
    Bucket: ['text', () => source.name],
    Key: ['text', ({ key }) => key],
    ...(hasAllVersions && {
      VersionId: ['text', ({ versionId }) => (versionId === 'null' ? null : versionId)],
      IsLatest: ['boolean', (_head, isLatest) => isLatest],
      IsDeleteMarker: ['boolean', ({ isDeleteMarker }) => isDeleteMarker],
    }),
  };
  const facts = factsOf(source, dayMs);
  return [
    ...Object.entries(fixed).map(([name, [type, read]]) => ({ name, type, read })),
    ...fields.map((name): Column => {
      const [type, read]: Definitions<OptionalRead>[string] = OPTIONAL_COLUMNS[name];
      const isOfMarkers = OF_MARKERS.includes(name);
      const cellOf: Column['read'] = (head, isLatest) =>
        head.isDeleteMarker && !isOfMarkers ? null : read(head, facts, isLatest);
      return { name, type, read: cellOf };
    }),
  ];
}

function factsOf(bucket: BucketRecord, dayMs: number) {
  const hasAcls = ownershipOf(bucket) !== 'BucketOwnerEnforced';
  const ownersAcl = aclCell(privateAcl(bucket.owner));
  return { bucket, dayMs, hasAcls, ownersAcl, hasLifecycle: lifecycleOf(bucket) !== null };
}

function aclCell(acl: AccessControlList): string {
  const grants = acl.grants.map(({ grantee, permission }) =>
    grantee.type === 'group'
      ? { uri: grantee.uri, type: 'Group', permission }
      : { canonicalId: grantee.canonicalId, type: 'CanonicalUser', permission },
  );
  return Buffer.from(
    JSON.stringify({ version: '2022-11-10', status: 'AVAILABLE', grants }),
  ).toString('base64');
}
