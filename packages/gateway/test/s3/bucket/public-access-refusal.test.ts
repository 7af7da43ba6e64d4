import type { Account, Principal } from '@azimuth/iam';
import type { BucketRecord } from '@azimuth/records';

import { publicAccessRefusal } from '../../../src/s3/configuration/access/public-access-refusal';

const OWNER = 'a'.repeat(64);
const ALICE = {
  arn: 'arn:aws:iam::111122223333:user/alice',
  accountId: '111122223333',
  canonicalId: OWNER,
} as Principal;
const MALLORY = { ...ALICE, accountId: '444455556666', canonicalId: 'b'.repeat(64) };

const EVERYTHING = {
  blockPublicAcls: true,
  ignorePublicAcls: true,
  blockPublicPolicy: true,
  restrictPublicBuckets: true,
};
const POLICY =
  `User: ${ALICE.arn} is not authorized to perform: s3:PutBucketPolicy on resource: ` +
  '"arn:aws:s3:::photos" because public policies are prevented by the BlockPublicPolicy setting ' +
  'in S3 Block Public Access.';
const ACL =
  `User: ${ALICE.arn} is not authorized to perform: s3:PutObjectAcl on resource: ` +
  '"arn:aws:s3:::photos/cat.jpg" because public access control lists (ACLs) are blocked by the ' +
  'BlockPublicAcls block public access setting.';
const ON_BUCKET =
  'aws s3api put-public-access-block --bucket photos --public-access-block-configuration';
const ON_ACCOUNT =
  'aws s3control put-public-access-block --account-id 111122223333 ' +
  '--public-access-block-configuration';
const ACLS_ALLOWED =
  'BlockPublicAcls=false,IgnorePublicAcls=false,BlockPublicPolicy=true,RestrictPublicBuckets=true';
const POLICIES_ALLOWED =
  'BlockPublicAcls=true,IgnorePublicAcls=true,BlockPublicPolicy=false,RestrictPublicBuckets=false';

describe('P-5: a refused public policy or ACL says what blocks it, in the words of AWS', () => {
  const messageOf = (
    flag: 'blockPublicAcls' | 'blockPublicPolicy',
    blocked: { readonly bucket: boolean; readonly account: boolean },
    principal: Principal = ALICE,
  ): string => {
    const block = (isOn: boolean): string | null => (isOn ? JSON.stringify(EVERYTHING) : null);
    const ofBucket = block(blocked.bucket);
    const bucket = {
      name: 'photos',
      owner: OWNER,
      configurations: ofBucket === null ? {} : { 'public-access-block': ofBucket },
    } as unknown as BucketRecord;
    const account = { publicAccessBlock: block(blocked.account) } as Account;
    const accounts = {
      byAccountId: () => account,
      byCanonicalId: () => account,
      byEmail: () => null,
    };
    const isAcl = flag === 'blockPublicAcls';
    const action = isAcl ? 's3:PutObjectAcl' : 's3:PutBucketPolicy';
    const request = { principal, key: isAcl ? 'cat.jpg' : null };
    const refusal = publicAccessRefusal(flag, request, { action, bucket, accounts });
    expect(refusal).toMatchObject({ code: 'AccessDenied', status: 403 });
    return refusal.message;
  };

  it('the command for a bucket leaves alone what is not in the way', () => {
    const bucket = { bucket: true, account: false };
    expect(messageOf('blockPublicPolicy', bucket)).toBe(
      `${POLICY} To allow it, change Block Public Access: ${ON_BUCKET} ${POLICIES_ALLOWED}`,
    );
    expect(messageOf('blockPublicAcls', bucket)).toBe(
      `${ACL} To allow it, change Block Public Access: ${ON_BUCKET} ${ACLS_ALLOWED}`,
    );
  });

  it('so does the one for the account, which may be needed as well', () => {
    expect(messageOf('blockPublicPolicy', { bucket: false, account: true })).toBe(
      `${POLICY} To allow it, change Block Public Access: ${ON_ACCOUNT} ${POLICIES_ALLOWED}`,
    );
    expect(messageOf('blockPublicAcls', { bucket: true, account: true })).toBe(
      `${ACL} To allow it, change Block Public Access: ${ON_BUCKET} ${ACLS_ALLOWED}; ${ON_ACCOUNT} ${ACLS_ALLOWED}`,
    );
  });

  it('other accounts learn nothing of the settings', () => {
    expect(messageOf('blockPublicAcls', { bucket: true, account: true }, MALLORY)).toBe(ACL);
  });
});
