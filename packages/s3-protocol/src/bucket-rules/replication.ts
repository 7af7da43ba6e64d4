import { lookUp } from '@azimuth/common';
import { usesKms } from '@azimuth/records';
import type {
  BucketRecord,
  ReplicationState,
  VersionEncryption,
  VersionHead,
} from '@azimuth/records';

import { DEFAULT_STORAGE_CLASS, isArchived } from './lifecycle/storage-class';
import { storedConfiguration } from './stored-configuration';

/**
 * The replication configuration of a bucket. Its rules copy new versions to buckets in other
 * regions.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/replication-add-config.html
 */
export interface ReplicationConfiguration {
  /** ARN of a role. The credentials of the target decide what replication may do there. */
  readonly role: string;
  /** Who needs `kms:Decrypt` for versions with a KMS key. Default: the bucket's owner. */
  readonly replicator?: Replicator;
  readonly rules: readonly ReplicationRule[];
}

/** An identity, in the fields of a session token. */
export interface Replicator {
  readonly accountId: string;
  readonly kind: 'root' | 'user' | 'assumed-role';
  /** Name and unique id of the user or role; null for a root. */
  readonly name: string | null;
  readonly entityId: string | null;
  readonly sessionName: string | null;
  /** The policies that limited the caller's session. */
  readonly policies: readonly string[];
}

/** Optional fields are absent when the document does not state them. */
export interface ReplicationRule {
  readonly id: string;
  readonly isEnabled: boolean;
  /** Null in the first version of the schema, which has no `Filter`. */
  readonly priority: number | null;
  readonly prefix: string;
  /** Then `prefix` is empty, and GetBucketReplication leaves it out too. */
  readonly isPrefixOmitted?: true | undefined;
  /** A version must have all these tags. */
  readonly tags: Readonly<Record<string, string>>;
  /** The `Not` of the filter. */
  readonly excluded?: ReplicationExclusion | undefined;
  readonly destination: ReplicationDestination;
  /** Null in the first version of the schema. */
  readonly copiesDeleteMarkers: boolean | null;
  /** True when changes of tags and ACL are also copied from replicas. */
  readonly copiesReplicaModifications?: boolean | undefined;
  /** Never true, because the gateway refuses that: existing objects are copied by an operator. */
  readonly copiesExistingObjects?: boolean | undefined;
  /** True when versions with SSE-KMS and DSSE-KMS are copied too. */
  readonly copiesKmsObjects?: boolean | undefined;
}

/** A rule leaves out the versions that have any of these prefixes or tags. */
export interface ReplicationExclusion {
  readonly prefixes: readonly string[];
  /** Several can have the same name. */
  readonly tags: readonly (readonly [name: string, value: string])[];
  /** True when the document has them in `Or`. */
  readonly hasOr: boolean;
}

export interface ReplicationDestination {
  /** Name of the destination bucket. It is in another region, and can have the source's name. */
  readonly bucket: string;
  /** Id of the account that owns the destination bucket. */
  readonly account?: string | undefined;
  /** When absent, a replica has the class of its source. */
  readonly storageClass?: string | undefined;
  /** True when replicas belong to the owner of the destination bucket. */
  readonly overridesOwner?: true | undefined;
  /** The KMS key of such replicas, in the other region. */
  readonly kmsKeyId?: string | undefined;
  readonly hasMetrics?: boolean | undefined;
  /** True when the metrics state that events tell of copies that take longer than 15 minutes. */
  readonly hasEventThreshold?: true | undefined;
  /** True when S3 Replication Time Control is on: copies should take less than 15 minutes. */
  readonly hasTimeControl?: boolean | undefined;
}

/** A bucket in another region, and the credentials of a replication user there. */
export interface ReplicationTarget {
  /** `https://s3.example.com` */
  readonly endpoint: string;
  readonly region: string;
  /** `azimuth` keeps ids, times and attributes of versions. `s3` is any other store. */
  readonly kind: 'azimuth' | 's3';
  readonly accessKey: string;
  /** Encrypted with the root key of the cluster, for the purpose {@link targetSecretPurpose}. */
  readonly sealedSecretKey: string;
}

/** What the secret key of a target is sealed for, so that it is of no use for another bucket. */
export function targetSecretPurpose(bucketId: string, destination: string): string {
  return `replication-target:${bucketId}:${destination}`;
}

/** The fields of a version that rules look at. */
type ReplicatedVersion = Pick<
  VersionHead,
  'key' | 'tags' | 'replica' | 'isDeleteMarker' | 'isByLifecycle' | 'accessTier'
> & { readonly storageClass?: string; readonly encryption?: Pick<VersionEncryption, 'mode'> };

/** The copies of a version that rules ask for, by destination. */
export type RequestedCopies = Pick<VersionHead, 'replication'>;

export function replicationOf(bucket: BucketRecord): ReplicationConfiguration | null {
  return storedConfiguration(bucket, 'replication') as ReplicationConfiguration | null;
}

/** The targets of a bucket by the name of the destination bucket. */
export function replicationTargetsOf(
  bucket: BucketRecord,
): Readonly<Record<string, ReplicationTarget>> {
  const targets = storedConfiguration(bucket, 'replication-targets');
  return (targets ?? {}) as Readonly<Record<string, ReplicationTarget>>;
}

/**
 * Returns the rules that copy a new version. Of the rules that match and have the same destination,
 * only the one with the highest priority counts. Replicas, archives and the delete markers of
 * lifecycle are not copied.
 */
export function matchingRules(
  bucket: BucketRecord,
  version: ReplicatedVersion,
): readonly ReplicationRule[] {
  const { replica, storageClass = DEFAULT_STORAGE_CLASS, accessTier } = version;
  if (replica !== undefined || isArchived({ storageClass, accessTier })) return [];
  return chosenRules(bucket, version).filter((rule) => copiesKind(rule, version));
}

function copiesKind(rule: ReplicationRule, version: ReplicatedVersion): boolean {
  if (version.replica !== undefined) return rule.copiesReplicaModifications === true;
  return version.isDeleteMarker
    ? copiesMarkers(rule) && version.isByLifecycle !== true
    : !usesKms(version.encryption?.mode) || rule.copiesKmsObjects === true;
}

/** The attribute `replication` of a version that is written now. */
export function requestedCopies(bucket: BucketRecord, version: ReplicatedVersion): RequestedCopies {
  return pendingFor(matchingRules(bucket, version));
}

/** The copies of a change that somebody makes to the tags or the ACL of a replica. */
export function requestedChangeCopies(bucket: BucketRecord, key: string): RequestedCopies {
  const rules = chosenRules(bucket, { key, tags: {} });
  return pendingFor(rules.filter((rule) => rule.copiesReplicaModifications === true));
}

function chosenRules(
  bucket: BucketRecord,
  version: Pick<ReplicatedVersion, 'key' | 'tags'>,
): readonly ReplicationRule[] {
  if (bucket.versioning !== 'enabled') return [];
  const chosen = new Map<string, ReplicationRule>();
  for (const rule of replicationOf(bucket)?.rules ?? []) {
    if (!rule.isEnabled || !selects(rule, version)) continue;
    const other = chosen.get(rule.destination.bucket);
    if (other === undefined || (rule.priority ?? 0) > (other.priority ?? 0)) {
      chosen.set(rule.destination.bucket, rule);
    }
  }
  return [...chosen.values()];
}

/** */
function selects(
  rule: ReplicationRule,
  { key, tags }: Pick<ReplicatedVersion, 'key' | 'tags'>,
): boolean {
  const hasPrefix = (prefix: string): boolean => key.startsWith(prefix);
  const hasTag = ([name, value]: readonly [string, string]): boolean =>
    lookUp(tags, name) === value;
  const { excluded } = rule;
  if (excluded && (excluded.prefixes.some(hasPrefix) || excluded.tags.some(hasTag))) return false;
  return hasPrefix(rule.prefix) && Object.entries(rule.tags).every(hasTag);
}

/**
 * The destinations of copies that no rule wants any more. What a rule selects counts, and not its
 * id. A disabled rule still wants its copies.
 */
export function abandonedCopies(bucket: BucketRecord, head: VersionHead): readonly string[] {
  const isWanted = (name: string): boolean =>
    (replicationOf(bucket)?.rules ?? []).some(
      (rule) => rule.destination.bucket === name && selects(rule, head) && copiesKind(rule, head),
    );
  return Object.keys(head.replication ?? {}).filter((name) => !isWanted(name));
}

/** L-20: true while a copy is PENDING or FAILED, unless its destination is in `abandoned`. */
export function awaitsCopy({ replication }: VersionHead, abandoned: readonly string[]): boolean {
  return Object.entries(replication ?? {}).some(
    ([name, { status, reason }]) =>
      // The change of a replica never arrives where somebody has deleted the version.
      status !== 'COMPLETED' && reason !== 'DstVersionNotFound' && !abandoned.includes(name),
  );
}

/** The first version of the schema copies markers without being asked. */
function copiesMarkers({ copiesDeleteMarkers, priority }: ReplicationRule): boolean {
  return copiesDeleteMarkers ?? priority === null;
}

function pendingFor(rules: readonly ReplicationRule[]): RequestedCopies {
  if (rules.length === 0) return {};
  const states = rules.map(({ id, destination }): [string, ReplicationState] => [
    destination.bucket,
    { rule: id, status: 'PENDING' },
  ]);
  return { replication: Object.fromEntries(states) };
}

/**
 * The value of `x-amz-replication-status`; null when no rule concerns the version. With several
 * destinations, COMPLETED means all of them, and FAILED any of them.
 */
export function replicationStatus({
  replica,
  replication = {},
}: Pick<VersionHead, 'replica' | 'replication'>): string | null {
  const statuses = new Set(Object.values(replication).map(({ status }) => status));
  if (statuses.has('FAILED')) return 'FAILED';
  if (statuses.has('PENDING')) return 'PENDING';
  if (replica !== undefined) return 'REPLICA';
  return statuses.has('COMPLETED') ? 'COMPLETED' : null;
}
