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
 * A bucket's rules for copying new versions to buckets in other regions.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/replication-add-config.html
 */
export interface ReplicationConfiguration {
  /** The IAM role ARN from the configuration. It is not used to access the destination. */
  readonly role: string;
  /** The identity that needs `kms:Decrypt` on SSE-KMS versions. Default: bucket owner. */
  readonly replicator?: Replicator;
  readonly rules: readonly ReplicationRule[];
}

/** The IAM identity on whose behalf a bucket is replicated. */
export interface Replicator {
  readonly accountId: string;
  readonly kind: 'root' | 'user' | 'assumed-role';
  /** The name of the user or role; null for an account root. `entityId` is its unique id. */
  readonly name: string | null;
  readonly entityId: string | null;
  readonly sessionName: string | null;
  /** The session policies of the caller who configured replication. */
  readonly policies: readonly string[];
}

/** A parsed replication rule. Optional fields are absent if the XML document omits them. */
export interface ReplicationRule {
  readonly id: string;
  readonly isEnabled: boolean;
  /** The rule's precedence; highest wins. Null in the V1 schema, which has no `Filter`. */
  readonly priority: number | null;
  readonly prefix: string;
  /** Set if the rule had no `Prefix` element, so that GetBucketReplication omits it too. */
  readonly isPrefixOmitted?: true | undefined;
  /** The rule applies only to versions that have all these tags. */
  readonly tags: Readonly<Record<string, string>>;
  /** The prefixes and tags that the filter's `Not` element excludes. */
  readonly excluded?: ReplicationExclusion | undefined;
  readonly destination: ReplicationDestination;
  /** Whether delete markers are replicated. Null in the V1 schema, which has no such element. */
  readonly copiesDeleteMarkers: boolean | null;
  /** True if tag and ACL changes replicate even when made on an object that is a replica. */
  readonly copiesReplicaModifications?: boolean | undefined;
  /** `ExistingObjectReplication`, stored only to echo it back. Enabling it is not supported. */
  readonly copiesExistingObjects?: boolean | undefined;
  /** True when versions with SSE-KMS and DSSE-KMS are copied too. */
  readonly copiesKmsObjects?: boolean | undefined;
}

/** A rule leaves out the versions that have any of these prefixes or tags. */
export interface ReplicationExclusion {
  readonly prefixes: readonly string[];
  /** The tags that exempt a version from replication. Several may have the same name. */
  readonly tags: readonly (readonly [name: string, value: string])[];
  /** True if the rule's XML wrapped the excluded prefixes and tags in an `Or` element. */
  readonly hasOr: boolean;
}

export interface ReplicationDestination {
  /** Name of the destination bucket. It is in another region, and can have the source's name. */
  readonly bucket: string;
  /** Id of the account that owns the destination bucket. */
  readonly account?: string | undefined;
  /** The replicas' storage class. Defaults to that of the source version. */
  readonly storageClass?: string | undefined;
  /** True when replicas belong to the owner of the destination bucket. */
  readonly overridesOwner?: true | undefined;
  /** The destination region's KMS key for replicas of KMS-encrypted versions. */
  readonly kmsKeyId?: string | undefined;
  readonly hasMetrics?: boolean | undefined;
  /** Set if the rule asks for an event when replicating an object takes over 15 minutes. */
  readonly hasEventThreshold?: true | undefined;
  /** True if Replication Time Control is on: replication should take under 15 minutes. */
  readonly hasTimeControl?: boolean | undefined;
}

/** A bucket in another region, and the credentials of a replication user there. */
export interface ReplicationTarget {
  /** The destination's S3 endpoint, such as `https://s3.example.com`. */
  readonly endpoint: string;
  readonly region: string;
  /** `azimuth` keeps ids, times and attributes of versions. `s3` is any other store. */
  readonly kind: 'azimuth' | 's3';
  readonly accessKey: string;
  /** The secret key, encrypted with the cluster's root key and bound to this replication target. */
  readonly sealedSecretKey: string;
}

/** The encryption context that ties a stored secret key to one replication target. */
export function targetSecretPurpose(bucketId: string, destination: string): string {
  return `replication-target:${bucketId}:${destination}`;
}

/** The version fields that replication rules match on. */
type ReplicatedVersion = Pick<
  VersionHead,
  'key' | 'tags' | 'replica' | 'isDeleteMarker' | 'isByLifecycle' | 'accessTier'
> & { readonly storageClass?: string; readonly encryption?: Pick<VersionEncryption, 'mode'> };

/** A version's pending replication states, by destination bucket. */
export type RequestedCopies = Pick<VersionHead, 'replication'>;

export function replicationOf(bucket: BucketRecord): ReplicationConfiguration | null {
  return storedConfiguration(bucket, 'replication') as ReplicationConfiguration | null;
}

/** Returns the bucket's replication targets, by destination bucket name. */
export function replicationTargetsOf(
  bucket: BucketRecord,
): Readonly<Record<string, ReplicationTarget>> {
  const targets = storedConfiguration(bucket, 'replication-targets');
  return (targets ?? {}) as Readonly<Record<string, ReplicationTarget>>;
}

/**
 * Returns the rules that replicate a new version: for each destination, the highest-priority match
 * . Replicas, archived versions and lifecycle delete markers are not replicated.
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

/** Returns a new version's `replication` attribute: PENDING for each matching destination. */
export function requestedCopies(bucket: BucketRecord, version: ReplicatedVersion): RequestedCopies {
  return pendingFor(matchingRules(bucket, version));
}

/**
 * For a tag or ACL change on a version that was itself replicated to us: returns the replication
 * status PENDING for each destination to which the rules forward such changes.
 */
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

/** Returns the version's replication destinations with no matching rule, even a disabled one. */
export function abandonedCopies(bucket: BucketRecord, head: VersionHead): readonly string[] {
  const isWanted = (name: string): boolean =>
    (replicationOf(bucket)?.rules ?? []).some(
      (rule) => rule.destination.bucket === name && selects(rule, head) && copiesKind(rule, head),
    );
  return Object.keys(head.replication ?? {}).filter((name) => !isWanted(name));
}

/** True if replication is PENDING or FAILED, ignoring the destinations in `abandoned` (L-20). */
export function awaitsCopy({ replication }: VersionHead, abandoned: readonly string[]): boolean {
  return Object.entries(replication ?? {}).some(
    ([name, { status, reason }]) =>
      // Skip a destination that has deleted the version: replication to it can never complete.
      status !== 'COMPLETED' && reason !== 'DstVersionNotFound' && !abandoned.includes(name),
  );
}

/** Whether a rule replicates delete markers. V1 rules, which have no priority, always do. */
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
