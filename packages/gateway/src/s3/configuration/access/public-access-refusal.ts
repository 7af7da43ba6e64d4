import type { AccountDirectory } from '@azimuth/iam';
import type { BucketRecord } from '@azimuth/records';
import { accountAccessBlockOf, bucketAccessBlockOf, S3Error } from '@azimuth/s3-protocol';
import type { PublicAccessBlock } from '@azimuth/s3-protocol';

import type { S3Request } from '../../request';
import { publicAccessBlockFlags } from './public-access-block';

export interface PublicGrant {
  /** The denied action, such as `s3:PutBucketPolicy`. */
  readonly action: string;
  readonly bucket: BucketRecord;
  readonly accounts: AccountDirectory;
}

interface Refusal {
  /** The denial reason, in AWS's wording. */
  readonly because: string;
  /** The Block Public Access flags that must be off for the public policy or ACL to work. */
  readonly inTheWay: readonly (keyof PublicAccessBlock)[];
}

const REFUSALS = {
  blockPublicAcls: {
    because:
      'public access control lists (ACLs) are blocked by the BlockPublicAcls block public access setting',
    inTheWay: ['blockPublicAcls', 'ignorePublicAcls'],
  },
  blockPublicPolicy: {
    because:
      'public policies are prevented by the BlockPublicPolicy setting in S3 Block Public Access',
    inTheWay: ['blockPublicPolicy', 'restrictPublicBuckets'],
  },
} as const satisfies Partial<Record<keyof PublicAccessBlock, Refusal>>;

/**
 * AccessDenied for a public policy or ACL (P-5). The message gives the reason. If the caller's
 * account owns the bucket, it also lists the AWS CLI commands that would lift the block.
 *
 * @see https://docs.aws.amazon.com/AmazonS3/latest/userguide/troubleshoot-403-errors.html
 */
export function publicAccessRefusal(
  flag: keyof typeof REFUSALS,
  { principal, key }: Pick<S3Request, 'principal' | 'key'>,
  { action, bucket, accounts }: PublicGrant,
): S3Error {
  const { because, inTheWay } = REFUSALS[flag];
  const resource = `arn:aws:s3:::${bucket.name}${key === null ? '' : `/${key}`}`;
  const refused =
    `User: ${principal.arn} is not authorized to perform: ${action} on resource: "${resource}" ` +
    `because ${because}.`;
  const isOwner = principal.canonicalId === bucket.owner;
  const commands = [
    [bucketAccessBlockOf(bucket), `aws s3api put-public-access-block --bucket ${bucket.name}`],
    [
      accountAccessBlockOf(bucket, accounts),
      `aws s3control put-public-access-block --account-id ${principal.accountId}`,
    ],
  ] as const;
  const remedies = commands
    .filter(([block]) => isOwner && inTheWay.some((name) => block[name]))
    .map(([block, command]) => {
      const allowed = inTheWay.map((name) => [name, false] as const);
      const flags = publicAccessBlockFlags({ ...block, ...Object.fromEntries(allowed) });
      return `${command} --public-access-block-configuration ${flags}`;
    });
  const message =
    remedies.length === 0
      ? refused
      : `${refused} To allow it, change Block Public Access: ${remedies.join('; ')}`;
  return new S3Error('AccessDenied', {}, { message });
}
