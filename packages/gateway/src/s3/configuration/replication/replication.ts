import { mapLimited } from '@azimuth/common';
import { chooseReplicator, parseIamArn } from '@azimuth/iam';
import { changeConfiguration } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import {
  invalidArgument,
  invalidRequest,
  objectLockOf,
  replicationOf,
  replicationTargetsOf,
  S3Error,
  targetSecretPurpose,
} from '@azimuth/s3-protocol';
import type { ReplicationConfiguration } from '@azimuth/s3-protocol';

import { requireBucket } from '../../bucket-access';
import type { Operation, OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { deleteOperation, getOperation, readConfiguration } from '../configuration-operation';
import type { DestinationState } from './destination-inspector';
import {
  parseReplicationConfiguration,
  renderReplicationConfiguration,
} from './replication-document';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketReplication.html */
const getBucketReplication = getOperation({
  name: 'BucketReplication',
  configuration: 'replication',
  absent: 'ReplicationConfigurationNotFoundError',
  render: renderReplicationConfiguration,
});

const DOCUMENT_BYTES_MAX = 2 * 1024 * 1024;

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketReplication.html */
const putBucketReplication: Operation = {
  name: 'PutBucketReplication',
  documentBytesMax: DOCUMENT_BYTES_MAX,
  limitation: 'to buckets that have a replication target',

  async handle(request, context) {
    const bucket = await latestBucket(await requireBucket(request, context), context);
    const document = await readConfiguration(request, DOCUMENT_BYTES_MAX, 'required');
    const makeId = (): string => context.random.bytes(ID_BYTES).toString('base64url');
    const configuration = parseReplicationConfiguration(document, makeId);
    await requireRole(configuration.role, request);
    if (bucket.versioning !== 'enabled') {
      throw invalidRequest(
        "Versioning must be 'Enabled' on the bucket to apply a replication configuration",
      );
    }
    await requireDestinations(bucket, configuration, request, context);
    const identities = context.view.identities();
    const replicator = chooseReplicator(configuration.role, request.principal, identities);
    await changeConfiguration(bucket, 'replication', { ...configuration, replicator }, context);
    return { status: 200 };
  },
};

const ID_BYTES = 12;

/** Rereads the bucket, since the cached record may lack a newly set replication target. */
async function latestBucket(
  { name, bucketId }: BucketRecord,
  { metadata }: OperationContext,
): Promise<BucketRecord> {
  const latest = await metadata.queryRoot('GetBucket', { name });
  if (latest?.bucketId === bucketId) return latest;
  throw new S3Error('NoSuchBucket', { BucketName: name });
}

export const REPLICATION_OPERATIONS: readonly Operation[] = [
  getBucketReplication,
  putBucketReplication,
  deleteOperation('BucketReplication', 'replication'),
];

/**
 * Checks that the caller has `iam:PassRole` for the replication role. An empty role is
 * allowed, because replication needs one only to use KMS keys.
 *
 * @throws S3Error InvalidArgument, AccessDenied.
 */
async function requireRole(role: string, { access, principal }: S3Request): Promise<void> {
  if (role === '') return;
  const arn = parseIamArn(role);
  if (arn?.type !== 'role') {
    throw invalidArgument('Invalid Role specified in replication configuration', 'Role', role);
  }
  if (arn.accountId !== principal.accountId) throw new S3Error('AccessDenied');
  const target = { bucket: null, bucketName: null, key: null, versionId: null, arn: role };
  await access.require('iam:PassRole', target, { 'iam:PassedToService': ['s3.amazonaws.com'] });
}

const INSPECTIONS_AT_ONCE = 8;

/**
 * Checks that every destination bucket exists, is versioned and accepts our credentials. An
 * unreachable one passes if the current configuration already replicates to it, so that its rules
 * can be disabled during its outage.
 *
 * @throws S3Error InvalidRequest, InvalidArgument, ServiceUnavailable.
 */
async function requireDestinations(
  bucket: BucketRecord,
  { rules }: ReplicationConfiguration,
  { signal }: S3Request,
  { destinations, region }: OperationContext,
): Promise<void> {
  const targets = new Map(Object.entries(replicationTargetsOf(bucket)));
  const present = replicationOf(bucket)?.rules.map(({ destination }) => destination.bucket) ?? [];
  const accounts = [...accountsByDestination(rules)];
  await mapLimited(accounts, INSPECTIONS_AT_ONCE, async ([name, accountId]) => {
    const target = targets.get(name);
    if (target === undefined) {
      throw invalidRequest(
        `No replication target leads to the destination bucket ${name}. An operator sets it with ` +
          '"azimuth replication target set".',
      );
    }
    if (name === bucket.name && target.region === region) {
      throw invalidRequest('Destination bucket cannot be the same as the source bucket.');
    }
    const secretPurpose = targetSecretPurpose(bucket.bucketId, name);
    const needsLock = objectLockOf(bucket) !== null;
    const destination = { bucket: name, accountId, target, secretPurpose, needsLock };
    const state = await destinations.inspect(destination, signal);
    if (state === 'unreachable' && present.includes(name)) return;
    if (state !== 'ready') throw refusalOf(state, name, accountId);
  });
}

/** Each destination's expected owner. @throws S3Error InvalidArgument if two rules disagree */
function accountsByDestination(
  rules: ReplicationConfiguration['rules'],
): ReadonlyMap<string, string | null> {
  const accounts = new Map<string, string | null>();
  for (const { destination } of rules) {
    const { bucket, account = null } = destination;
    const known = accounts.get(bucket) ?? null;
    if (known !== null && account !== null && known !== account) throw otherOwner(account);
    accounts.set(bucket, known ?? account);
  }
  return accounts;
}

function refusalOf(
  state: Exclude<DestinationState, 'ready'>,
  bucket: string,
  accountId: string | null,
): S3Error {
  if (state === 'other-owner') return otherOwner(accountId ?? '');
  const message = {
    missing: 'Destination bucket must exist.',
    unversioned: 'Destination bucket must have versioning enabled.',
    'not-azimuth':
      `The target of the destination bucket ${bucket} is no Azimuth region. An operator must set ` +
      'it again with "--kind s3".',
    'without-lock': 'Destination bucket must have Object Lock enabled.',
    refused: `The destination bucket ${bucket} refuses the credentials of its replication target.`,
    unreachable: `The region of the destination bucket ${bucket} cannot be reached now.`,
  }[state];
  const code = state === 'unreachable' ? 'ServiceUnavailable' : 'InvalidRequest';
  return new S3Error(code, {}, { message });
}

function otherOwner(accountId: string): S3Error {
  return invalidArgument(
    'The AWS account specified in the <Account> element must match the destination bucket owner.',
    'Account',
    accountId,
  );
}
