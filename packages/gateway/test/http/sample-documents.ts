/** Valid request documents. Together, those of an operation have each element that it accepts. */
import { createHash } from 'node:crypto';

import { digestBytes } from '@azimuth/cluster-client';
import { LOG_DELIVERY_URI } from '@azimuth/s3-protocol';

import { TARGET } from '../../../jobs/test/api/reports/report-harness';
import { CHECKSUM_ALGORITHMS } from '../../src/s3/checksums/checksum-headers';
import { OWNER } from '../s3/harness';

/** The children of an element by name. */
export interface Sample {
  readonly [name: string]: string | number | boolean | Sample;
}

/** The content of each object and part that the samples are about. */
export const CONTENT = Buffer.from('content');
export const KEY = 'key';
export const EMAIL = 'stranger@example.test';

const ETag = `"${createHash('md5').update(CONTENT).digest('hex')}"`;
const Bucket = `arn:aws:s3:::${TARGET}`;
const [Id, Prefix, Status] = ['id', 'prefix/', 'Enabled'];
const [ON, OFF] = [{ Status }, { Status: 'Disabled' }];
const Tag = { Key: 'key', Value: 'value' };
const DATE = '2030-01-01T00:00:00.000Z';

/** Each form of a filter. `more` are the conditions besides a prefix and a tag. */
function filters(more: Sample = {}): Sample[] {
  const all = { Prefix, Tag, ...more };
  const single = Object.entries(all).map(([name, value]) => ({ [name]: value }));
  return [...single, { And: all }].map((Filter) => ({ Filter }));
}

const OWNER_NAMES = { ID: OWNER.canonicalId, DisplayName: 'owner' };
const ACLS = [OWNER_NAMES, { URI: LOG_DELIVERY_URI }, { EmailAddress: EMAIL }].map((Grantee) => ({
  Owner: OWNER_NAMES,
  AccessControlList: { Grant: { Grantee, Permission: 'READ' } },
}));

const EXPORT = {
  OutputSchemaVersion: 'V_1',
  Destination: {
    S3BucketDestination: { Format: 'CSV', BucketAccountId: OWNER.accountId, Bucket, Prefix },
  },
};

const INVENTORY = {
  Id,
  IsEnabled: true,
  Filter: { Prefix },
  IncludedObjectVersions: 'All',
  OptionalFields: { Field: 'Size' },
  Schedule: { Frequency: 'Daily' },
};
const INVENTORY_DESTINATION = { AccountId: OWNER.accountId, Bucket, Format: 'CSV', Prefix };

const NONCURRENT = { NoncurrentDays: 400, NewerNoncurrentVersions: 2 };
const StorageClass = 'GLACIER';
const LIFECYCLE_RULES: Sample[] = [
  ...filters({ ObjectSizeGreaterThan: 1, ObjectSizeLessThan: 9 }).map((filter) => ({
    ...filter,
    Expiration: { Days: 400 },
  })),
  {
    Prefix,
    Expiration: { Date: DATE },
    AbortIncompleteMultipartUpload: { DaysAfterInitiation: 1 },
  },
  { Prefix, Expiration: { ExpiredObjectDeleteMarker: true } },
  { Prefix, Transition: { Days: 100, StorageClass } },
  { Prefix, Transition: { Date: DATE, StorageClass } },
  { Filter: { Prefix }, NoncurrentVersionExpiration: NONCURRENT },
  { Filter: { Prefix }, NoncurrentVersionTransition: { ...NONCURRENT, StorageClass } },
];

const NOTIFICATIONS = Object.entries({
  Topic: 'arn:aws:sns:::target',
  Queue: 'arn:aws:sqs:::target',
  CloudFunction: 'arn:aws:lambda:::function:target',
}).map(([kind, arn]) => ({
  [`${kind}Configuration`]: {
    Id,
    [kind]: arn,
    Event: 's3:ObjectCreated:*',
    Filter: { S3Key: { FilterRule: { Name: 'Prefix', Value: Prefix } } },
  },
}));

const Time = { Minutes: 15 };
const RULE = { ID: Id, Status, Priority: 1, DeleteMarkerReplication: OFF, Destination: { Bucket } };
const REPLICATION_RULES: Sample[] = [
  { ID: Id, Status, Prefix, Destination: { Bucket }, ExistingObjectReplication: OFF },
  ...[{ Prefix }, { Tag }, { Or: { Prefix, Tag } }].flatMap((Not) => [
    { ...RULE, Filter: { Not } },
    { ...RULE, Filter: { And: { Prefix, Tag, Not } } },
  ]),
  { ...RULE, Filter: { Tag }, Destination: { Bucket, Metrics: OFF } },
  ...[ON, OFF].map((state) => ({
    ...RULE,
    Filter: { Prefix },
    SourceSelectionCriteria: { SseKmsEncryptedObjects: ON, ReplicaModifications: ON },
    Destination: {
      Bucket,
      Account: OWNER.accountId,
      StorageClass,
      AccessControlTranslation: { Owner: 'Destination' },
      EncryptionConfiguration: { ReplicaKmsKeyID: 'alias/key' },
      ReplicationTime: { ...state, Time },
      Metrics: { ...state, EventThreshold: Time },
    },
  })),
];

const HOST = { HostName: 'example.test', Protocol: 'https' };
const Condition = { HttpErrorCodeReturnedEquals: 404, KeyPrefixEquals: Prefix };

/** By operation. `keyArn` names a KMS key of the owner, and `nowMs` is when the object was put. */
export async function sampleDocuments(
  keyArn: string,
  nowMs: number,
): Promise<Readonly<Record<string, readonly Sample[]>>> {
  const parts = CHECKSUM_ALGORITHMS.map(async (algorithm) => {
    const checksum = (await digestBytes(algorithm, CONTENT)).toString('base64');
    return { Part: { PartNumber: 1, ETag, [`Checksum${algorithm}`]: checksum } };
  });
  const LastModifiedTime = new Date(nowMs).toUTCString();
  return {
    ...SAMPLES,
    CompleteMultipartUpload: await Promise.all(parts),
    DeleteObjects: [
      { Object: { Key: KEY, ETag, LastModifiedTime, Size: CONTENT.length }, Quiet: false },
      { Object: { Key: KEY, VersionId: 'null', ETag } },
    ],
    UpdateObjectEncryption: [{ 'SSE-KMS': { KMSKeyArn: keyArn, BucketKeyEnabled: true } }],
  };
}

const SAMPLES: Readonly<Record<string, readonly Sample[]>> = {
  CreateBucket: [{ LocationConstraint: 'us-east-1', Tags: { Tag } }],
  PutBucketAbac: [OFF],
  PutBucketAccelerateConfiguration: [ON],
  PutBucketAcl: ACLS,
  PutBucketAnalyticsConfiguration: filters().map((filter) => ({
    Id,
    ...filter,
    StorageClassAnalysis: { DataExport: EXPORT },
  })),
  PutBucketCors: [
    {
      CORSRule: {
        ID: Id,
        AllowedHeader: 'a',
        AllowedMethod: 'GET',
        AllowedOrigin: '*',
        ExposeHeader: 'b',
        MaxAgeSeconds: 1,
      },
    },
  ],
  PutBucketDefaultStorageClass: [{ DefaultStorageClass: 'INTELLIGENT_TIERING' }],
  PutBucketEncryption: [
    { Rule: { ApplyServerSideEncryptionByDefault: { SSEAlgorithm: 'AES256' } } },
    {
      Rule: {
        ApplyServerSideEncryptionByDefault: {
          SSEAlgorithm: 'aws:kms',
          KMSMasterKeyID: 'alias/key',
        },
        BucketKeyEnabled: true,
        BlockedEncryptionTypes: { EncryptionType: 'SSE-C' },
      },
    },
  ],
  PutBucketIntelligentTieringConfiguration: filters().map((filter) => ({
    Id,
    ...filter,
    Status,
    Tiering: { Days: 200, AccessTier: 'ARCHIVE_ACCESS' },
  })),
  PutBucketInventoryConfiguration: [{ 'SSE-S3': {} }, { 'SSE-KMS': { KeyId: 'alias/key' } }].map(
    (Encryption) => ({
      ...INVENTORY,
      Destination: { S3BucketDestination: { ...INVENTORY_DESTINATION, Encryption } },
    }),
  ),
  PutBucketLifecycleConfiguration: LIFECYCLE_RULES.map((rule) => ({
    Rule: { ID: Id, Status, ...rule },
  })),
  PutBucketLogging: [
    { TargetObjectKeyFormat: { SimplePrefix: {} }, TargetGrants: {} },
    { TargetObjectKeyFormat: { PartitionedPrefix: { PartitionDateSource: 'EventTime' } } },
  ].map((more) => ({ LoggingEnabled: { TargetBucket: TARGET, TargetPrefix: Prefix, ...more } })),
  PutBucketMetricsConfiguration: filters({ AccessPointArn: 'arn:point' }).map((filter) => ({
    Id,
    ...filter,
  })),
  PutBucketNotificationConfiguration: [...NOTIFICATIONS, { EventBridgeConfiguration: {} }],
  PutBucketOwnershipControls: [{ Rule: { ObjectOwnership: 'BucketOwnerPreferred' } }],
  PutBucketReplication: REPLICATION_RULES.map((Rule) => ({
    Role: `arn:aws:iam::${OWNER.accountId}:role/role`,
    Rule,
  })),
  PutBucketRequestPayment: [{ Payer: 'Requester' }],
  PutBucketTagging: [{ TagSet: { Tag } }],
  PutBucketVersioning: [{ Status, MfaDelete: 'Disabled' }],
  PutBucketWebsite: [
    { RedirectAllRequestsTo: HOST },
    ...[{ ReplaceKeyWith: 'a' }, { ReplaceKeyPrefixWith: 'b' }].map((key) => ({
      IndexDocument: { Suffix: 'index' },
      ErrorDocument: { Key: 'error' },
      RoutingRules: {
        RoutingRule: { Condition, Redirect: { ...HOST, HttpRedirectCode: 302, ...key } },
      },
    })),
  ],
  PutObjectAcl: ACLS,
  PutObjectLegalHold: [{ Status: 'ON' }],
  PutObjectLockConfiguration: ['Days', 'Years'].map((unit) => ({
    ObjectLockEnabled: 'Enabled',
    Rule: { DefaultRetention: { Mode: 'GOVERNANCE', [unit]: 1, DefaultEventHold: { [unit]: 1 } } },
  })),
  PutObjectRetention: ['Days', 'Years'].map((unit) => ({
    Mode: 'GOVERNANCE',
    RetainUntilDate: DATE,
    EventHold: 'ON',
    EventHoldDuration: { [unit]: 1 },
  })),
  PutObjectTagging: [{ TagSet: { Tag } }],
  PutPublicAccessBlock: [
    {
      BlockPublicAcls: true,
      IgnorePublicAcls: true,
      BlockPublicPolicy: true,
      RestrictPublicBuckets: true,
    },
  ],
  RestoreObject: [
    { Days: 1, GlacierJobParameters: { Tier: 'Bulk' } },
    { Days: 1, Tier: 'Bulk', Description: 'why' },
  ],
};
