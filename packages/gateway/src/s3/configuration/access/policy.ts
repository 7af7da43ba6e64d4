import { isUtf8 } from 'node:buffer';

import {
  bindPrincipals,
  isKnownIdentity,
  isPublicPolicy,
  parseBucketPolicy,
  parsePolicyDocument,
  POLICY_BYTES_MAX,
  principalIds,
  showPrincipals,
} from '@azimuth/iam';
import type { PolicyPrincipal } from '@azimuth/iam';
import { bucketTarget, changeConfiguration } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import {
  bucketConfiguration,
  invalidRequest,
  publicAccessBlockOf,
  S3Error,
  textElement,
  xmlDocument,
} from '@azimuth/s3-protocol';

import { requireBucket } from '../../bucket-access';
import type { Operation, OperationContext } from '../../operation';
import type { S3Request } from '../../request';
import { getOperation, readConfiguration } from '../configuration-operation';
import { publicAccessRefusal } from './public-access-refusal';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketPolicy.html */
const getBucketPolicy: Operation = {
  name: 'GetBucketPolicy',

  async handle(request, context) {
    const bucket = await requireOwnBucket(request, context);
    const bound = bucketConfiguration(bucket, 'policy');
    if (bound === null) throw new S3Error('NoSuchBucketPolicy', { BucketName: bucket.name });
    const text = showPrincipals(bound, principalIds(context.view.identities()));
    return { status: 200, body: { kind: 'text', contentType: 'application/json', text } };
  },
};

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetBucketPolicyStatus.html */
const getBucketPolicyStatus = getOperation({
  name: 'BucketPolicyStatus',
  configuration: 'policy',
  absent: 'NoSuchBucketPolicy',
  render: (text) =>
    xmlDocument('PolicyStatus', [
      textElement('IsPublic', isPublicPolicy(parsePolicyDocument(text, 'resource'))),
    ]),
});

/** Body limit. It exceeds the policy size limit, so an oversized policy gets a specific error. */
const DOCUMENT_BYTES_MAX = 4 * POLICY_BYTES_MAX;
const CONFIRM = 'x-amz-confirm-remove-self-bucket-access';

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketPolicy.html */
const putBucketPolicy: Operation = {
  name: 'PutBucketPolicy',
  documentBytesMax: DOCUMENT_BYTES_MAX,

  async handle(request, context) {
    const bucket = await requireOwnBucket(request, context);
    const text = decodeText(await readConfiguration(request, DOCUMENT_BYTES_MAX));
    const policy = parseBucketPolicy(text, bucket.name, (principal) =>
      isKnownPrincipal(principal, context),
    );
    const { blockPublicPolicy } = publicAccessBlockOf(bucket, context.accounts);
    if (blockPublicPolicy && isPublicPolicy(policy)) {
      const grant = { action: 's3:PutBucketPolicy', bucket, accounts: context.accounts };
      throw publicAccessRefusal('blockPublicPolicy', request, grant);
    }
    const bound = bindPrincipals(text, principalIds(context.view.identities()));
    await requireKeptAccess(bucket, bound, request);
    await changeConfiguration(bucket, 'policy', bound, context);
    return { status: 204 };
  },
};

function decodeText(document: Buffer): string {
  if (isUtf8(document)) return document.toString();
  throw new S3Error('MalformedPolicy');
}

/**
 * Rejects a bucket policy that would lock its author out of changing it, unless the request has
 * `x-amz-confirm-remove-self-bucket-access` (P-4). The account root can never be locked out.
 */
async function requireKeptAccess(
  bucket: BucketRecord,
  text: string,
  { access, headers, principal }: S3Request,
): Promise<void> {
  if (principal.kind === 'root' || headers.get(CONFIRM)?.toLowerCase() === 'true') return;
  const configurations = { ...bucket.configurations, policy: JSON.stringify(text) };
  const changed: BucketRecord = { ...bucket, configurations };
  if (await access.isAllowed('s3:PutBucketPolicy', bucketTarget({ bucket: changed }))) return;
  throw invalidRequest(
    `This policy would remove your own permission to change it. Send ${CONFIRM}: true to put it.`,
  );
}

/** @see https://docs.aws.amazon.com/AmazonS3/latest/API/API_DeleteBucketPolicy.html */
const deleteBucketPolicy: Operation = {
  name: 'DeleteBucketPolicy',

  async handle(request, context) {
    const bucket = await requireOwnBucket(request, context);
    await changeConfiguration(bucket, 'policy', null, context);
    return { status: 204 };
  },
};

/**
 * The bucket of a request about its policy. Only identities of the owner's account may send such a
 * request, even when a policy allows others.
 *
 * @throws S3Error MethodNotAllowed for others, and as `requireBucket`.
 */
async function requireOwnBucket(
  request: S3Request,
  context: OperationContext,
): Promise<BucketRecord> {
  const bucket = await requireBucket(request, context);
  if (request.principal.canonicalId !== bucket.owner) throw new S3Error('MethodNotAllowed');
  return bucket;
}

/** True when the principal of a policy exists (P-4). */
function isKnownPrincipal(
  principal: PolicyPrincipal,
  { accounts, view }: OperationContext,
): boolean {
  switch (principal.kind) {
    case 'account':
      return accounts.byAccountId(principal.accountId) !== null;
    case 'canonical-user':
      return accounts.byCanonicalId(principal.canonicalId) !== null;
    default:
      return isKnownIdentity(principal, principalIds(view.identities()));
  }
}

export const POLICY_OPERATIONS: readonly Operation[] = [
  getBucketPolicy,
  getBucketPolicyStatus,
  putBucketPolicy,
  deleteBucketPolicy,
];
