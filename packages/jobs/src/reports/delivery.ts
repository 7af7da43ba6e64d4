import type { ByteSource } from '@azimuth/common';
import { ANONYMOUS, rootOfAccount } from '@azimuth/iam';
import type {
  AccountDirectory,
  Authorizer,
  Principal,
  RequestAccess,
  RequestFacts,
} from '@azimuth/iam';
import {
  contentOf,
  decisionOn,
  DEFAULT_CONTENT_TYPE,
  isOwnedBy,
  locateObject,
  objectTarget,
  requireWrites,
  storeVersion,
} from '@azimuth/objects';
import type { Caller, ObjectContext, ObjectLocation } from '@azimuth/objects';
import { formerNamesOf } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import {
  checkKeyLength,
  NO_TAGS,
  ownershipOf,
  paysForRequests,
  privateAcl,
  S3Error,
  SSE_ALGORITHMS,
  storedAcl,
} from '@azimuth/s3-protocol';
import type { Headers, LoggingConfiguration } from '@azimuth/s3-protocol';

export interface DeliveryContext extends ObjectContext {
  readonly accounts: AccountDirectory;
  readonly authorizer: Authorizer;
}

/** An object written for a bucket's owner: an access log, a report or an undeliverable event. */
export interface Delivery {
  /** The service principal that writes the object, such as `s3.amazonaws.com`. */
  readonly service: string;
  /** The bucket that the delivered log, report or event is about. */
  readonly source: BucketRecord;
  readonly bucket: string;
  readonly key: string;
  readonly contentType?: string;
  /** The account id or canonical id that must own the destination. */
  readonly expectedOwner?: string | undefined;
  /** Encryption of the delivered object. Absent for the destination bucket's default. */
  readonly encryption?:
    { readonly mode: 'SSE-S3' | 'SSE-KMS'; readonly keyId?: string } | undefined;
}

/** Describes where a bucket's access logs are written. The result's `key` is only a key prefix. */
export function logDelivery(
  source: BucketRecord,
  { bucket, prefix }: LoggingConfiguration,
): Delivery {
  return {
    service: 'logging.s3.amazonaws.com',
    source,
    bucket,
    key: prefix,
    contentType: 'text/plain',
    expectedOwner: source.owner,
  };
}

/**
 * Writes a report or log file to a bucket. Its owner and the bucket's owner get FULL_CONTROL.
 * @throws as `authorizeDelivery` and `storeVersion`
 */
export async function deliver(
  delivery: Delivery,
  content: Uint8Array,
  context: DeliveryContext,
  signal: AbortSignal,
): Promise<void> {
  const { location, caller } = await authorizeDelivery(delivery, context, signal);
  const { bucket } = location;
  const { contentType = DEFAULT_CONTENT_TYPE, encryption } = delivery;
  const owner =
    ownershipOf(bucket) === 'ObjectWriter' ? caller.principal.canonicalId : bucket.owner;
  const grants = [owner, bucket.owner].flatMap((each) => privateAcl(each).grants);
  const attributes = {
    headers: { 'content-type': contentType },
    userMetadata: {},
    tags: NO_TAGS,
    storageClass: null,
    owner,
    acl: owner === bucket.owner ? null : storedAcl({ grants }, owner),
  };
  const bytes: ByteSource = {
    async readInto(sink) {
      if (content.byteLength > 0) await sink(content);
    },
  };
  const source = contentOf(bytes, content.byteLength);
  const version = { source, attributes, encryption, algorithm: null, precondition: null };
  await storeVersion(location, version, caller, context);
}

/**
 * Authorizes writing a report or log to its destination bucket, like a PUT. That bucket must allow
 * either the delivering service principal or the source bucket's account (I-5).
 *
 * @throws S3Error NoSuchBucket, AccessDenied, KeyTooLongError, and as `requireWrites`
 */
export async function authorizeDelivery(
  delivery: Delivery,
  context: DeliveryContext,
  signal: AbortSignal,
): Promise<{ readonly location: ObjectLocation; readonly caller: Caller }> {
  const { key, source } = delivery;
  // A bucket undeleted under a new name may still send its reports to its old name. Another account
  // may have taken that name, so require the same owner.
  const isFormerSelf = formerNamesOf(source).includes(delivery.bucket);
  const expectedOwner = delivery.expectedOwner ?? (isFormerSelf ? source.owner : undefined);
  const bucket = await context.view.bucket(delivery.bucket, signal);
  if (bucket === null) throw new S3Error('NoSuchBucket', { BucketName: delivery.bucket });
  const { principal, asService, asAccount } = senderOf(delivery, context);
  const access: RequestAccess = {
    isAllowed: async (...args) => (await asService(...args)) || asAccount(...args),
    async require(...args) {
      if (!(await access.isAllowed(...args))) throw new S3Error('AccessDenied');
    },
  };
  const location = locateObject(bucket, key, context);
  const decision = decisionOn(() => location, { versionId: null, signal }, context);
  await decision.require((object) =>
    access.require('s3:PutObject', objectTarget(location, null, object)),
  );
  const caller = { principal, access, decision, signal };
  await requireWrites(caller, context);
  checkKeyLength(key);
  const isExpected =
    expectedOwner === undefined || isOwnedBy(bucket, expectedOwner, context.accounts);
  // Never write logs or reports as a paying requester (Requester Pays): nobody agreed to pay.
  if (!isExpected || paysForRequests(bucket, principal.canonicalId))
    throw new S3Error('AccessDenied');
  return { location, caller };
}

/**
 * Checks that the caller may have a bucket's logs or reports sent to a destination. They are
 * written with the rights of the bucket's whole account, which may exceed the caller's. So the
 * caller, or the delivering service's AWS principal, must be allowed to write there.
 *
 * @throws S3Error AccessDenied
 */
export async function requireMayDeliver(
  delivery: Delivery,
  { access, principal, signal }: Caller,
  context: DeliveryContext,
): Promise<void> {
  if (
    principal.kind === 'root' &&
    principal.session === null &&
    principal.canonicalId === delivery.source.owner
  )
    return;
  const { bucket: bucketName, key } = delivery;
  const target = {
    bucket: await context.view.bucket(bucketName, signal),
    bucketName,
    key,
    versionId: null,
  };
  if (await senderOf(delivery, context).asService('s3:PutObject', target)) return;
  // Only a bucket's owner may direct its reports to a bucket that does not exist yet.
  if (target.bucket === null && principal.canonicalId !== delivery.source.owner)
    throw new S3Error('AccessDenied');
  await access.require('s3:PutObject', target);
}

function senderOf(delivery: Delivery, { accounts, authorizer, clock }: DeliveryContext) {
  const { service, source } = delivery;
  const account = accounts.byCanonicalId(source.owner);
  if (account === null) throw new S3Error('AccessDenied');
  const facts: RequestFacts = {
    sourceIp: '',
    isSecure: true,
    nowMs: clock.wallMs(),
    signature: null,
    query: new Map(),
    headers: headersOf(delivery),
  };
  const origin = {
    'aws:SourceArn': [`arn:aws:s3:::${source.name}`],
    'aws:SourceAccount': [account.accountId],
  };
  const as =
    (principal: Principal): RequestAccess['isAllowed'] =>
    async (action, target, conditions) =>
      authorizer.isAllowed({
        principal,
        action,
        target,
        facts,
        conditions: { ...conditions, ...origin },
      });
  const principal = { ...rootOfAccount(account), service };
  return { principal, asService: as({ ...ANONYMOUS, service }), asAccount: as(principal) };
}

/** Describes the write of a log or report as PutObject headers, which policies can test. */
function headersOf({ contentType, expectedOwner, encryption }: Delivery): Headers {
  const headers = Object.entries({
    'content-type': contentType,
    'x-amz-acl': 'bucket-owner-full-control',
    'x-amz-expected-bucket-owner': expectedOwner,
    'x-amz-server-side-encryption': encryption && SSE_ALGORITHMS[encryption.mode],
    'x-amz-server-side-encryption-aws-kms-key-id': encryption?.keyId,
  });
  return new Map(headers.filter((header): header is [string, string] => header[1] !== undefined));
}
