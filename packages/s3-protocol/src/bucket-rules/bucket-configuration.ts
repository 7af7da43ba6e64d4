import type { OutagePolicy } from '@azimuth/placement';
import type { BucketRecord } from '@azimuth/records';

import type { AccessControlList } from './access-control-list';
import type { CorsRule } from './cors';
import type { BucketEncryption } from './encryption';
import type { LifecycleConfiguration } from './lifecycle/lifecycle';
import type { LoggingConfiguration } from './logging';
import type { NotificationConfiguration } from './notification';
import type { ObjectLockConfiguration } from './object-lock';
import type { ObjectOwnership } from './object-ownership';
import { EVERYTHING_BLOCKED } from './public-access-block';
import type { PublicAccessBlock } from './public-access-block';
import type { Quota } from './quota';
import type { RateLimit } from './rate-limit';
import type { ReplicationConfiguration, ReplicationTarget } from './replication';
import type { RequestPayer } from './request-payment';
import { storedConfiguration } from './stored-configuration';
import type { WebsiteConfiguration } from './website';

/** A bucket's singleton configurations. The bucket record stores each as JSON, by name. */
export interface BucketConfigurations {
  /** The bucket policy as written, except that principals are bound to their unique ids. */
  readonly policy: string;
  readonly acl: AccessControlList;
  readonly ownership: ObjectOwnership;
  readonly 'public-access-block': PublicAccessBlock;
  readonly cors: readonly CorsRule[];
  readonly tagging: Readonly<Record<string, string>>;
  readonly 'request-payment': RequestPayer;
  readonly accelerate: 'Enabled' | 'Suspended';
  readonly 'default-storage-class': 'STANDARD' | 'INTELLIGENT_TIERING';
  readonly website: WebsiteConfiguration;
  readonly encryption: BucketEncryption;
  readonly logging: LoggingConfiguration;
  readonly notification: NotificationConfiguration;
  /** Set by `azimuth bucket quota`. S3 has no operation for it. */
  readonly quota: Quota;
  /** Set by `azimuth bucket rate-limit`. S3 has no operation for it. */
  readonly 'rate-limit': RateLimit;
  readonly lifecycle: LifecycleConfiguration;
  readonly 'object-lock': ObjectLockConfiguration;
  readonly replication: ReplicationConfiguration;
  /** Replication targets by destination bucket. Set by `azimuth replication target`, not by S3. */
  readonly 'replication-targets': Readonly<Record<string, ReplicationTarget>>;
  /** The last UTC day up to which the bucket accepts future-dated replicated versions. */
  readonly 'replica-horizon': string;
  /** Whether an outage reduces redundancy or fails writes (`azimuth bucket outage-policy`). */
  readonly 'outage-policy': OutagePolicy;
  /** Marks a bucket that is being imported, from `azimuth import start` until `finish`. */
  readonly import: true;
}

/** A new bucket's configuration: ACLs disabled and public access blocked (P-5, P-8). */
export const DEFAULT_CONFIGURATIONS = {
  ownership: 'BucketOwnerEnforced',
  'public-access-block': EVERYTHING_BLOCKED,
} as const satisfies Partial<BucketConfigurations>;

export type BucketConfigurationName = keyof BucketConfigurations;

/** The configuration of a bucket; null when there is none. */
export function bucketConfiguration<Name extends BucketConfigurationName>(
  bucket: BucketRecord,
  name: Name,
): BucketConfigurations[Name] | null {
  return storedConfiguration(bucket, name) as BucketConfigurations[Name] | null;
}

/** True while the bucket is being imported from another store, and so may still lack versions. */
export function isImporting({ configurations }: BucketRecord): boolean {
  return 'import' in configurations;
}
