import {
  CreateAccessKeyCommand,
  CreateRoleCommand,
  CreateUserCommand,
  DeleteAccessKeyCommand,
  DeleteRoleCommand,
  DeleteUserCommand,
  GetRoleCommand,
  PutRolePolicyCommand,
  UpdateAssumeRolePolicyCommand,
  UpdateUserCommand,
} from '@aws-sdk/client-iam';
import {
  CreateBucketCommand,
  DeletePublicAccessBlockCommand,
  GetBucketPolicyCommand,
  GetObjectCommand,
  PutBucketPolicyCommand,
  PutObjectCommand,
} from '@aws-sdk/client-s3';
import { AssumeRoleCommand, GetCallerIdentityCommand } from '@aws-sdk/client-sts';

import {
  allow,
  ClusterGateway,
  refusalOf,
  trust,
} from '../../../../gateway/test/support/cluster-gateway';
import type { Keys } from '../../../../gateway/test/support/cluster-gateway';

/**
 * A policy applies to the users and roles that had the names when it was stored. It does not apply
 * to successors with the same names.
 *
 * @see https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_elements_principal.html
 */
const Bucket = 'bucket';
const RESOURCE = `arn:aws:s3:::${Bucket}/*`;

let gateway: ClusterGateway;
let account = '';

beforeAll(async () => {
  gateway = await ClusterGateway.start();
  account = (await gateway.sts().send(new GetCallerIdentityCommand({}))).Account ?? '';
  await gateway.s3().send(new CreateBucketCommand({ Bucket }));
  await gateway.s3().send(new DeletePublicAccessBlockCommand({ Bucket }));
  await gateway.s3().send(new PutObjectCommand({ Bucket, Key: 'key', Body: 'x' }));
});

afterAll(() => gateway.close());

interface User {
  readonly arn: string;
  readonly id: string;
  readonly keys: Keys;
}

async function makeUser(UserName: string): Promise<User> {
  const iam = gateway.iam();
  const made = await iam.send(new CreateUserCommand({ UserName }));
  const { AccessKey } = await iam.send(new CreateAccessKeyCommand({ UserName }));
  return {
    arn: made.User?.Arn ?? '',
    id: made.User?.UserId ?? '',
    keys: {
      accessKeyId: AccessKey?.AccessKeyId ?? '',
      secretAccessKey: AccessKey?.SecretAccessKey ?? '',
    },
  };
}

async function removeUser(UserName: string, { keys }: User): Promise<void> {
  const { accessKeyId: AccessKeyId } = keys;
  await gateway.iam().send(new DeleteAccessKeyCommand({ UserName, AccessKeyId }));
  await gateway.iam().send(new DeleteUserCommand({ UserName }));
}

async function putPolicy(...statements: readonly object[]): Promise<string> {
  const Policy = JSON.stringify(
    {
      Version: '2012-10-17',
      Statement: statements.map((each) => ({
        Action: 's3:GetObject',
        Resource: RESOURCE,
        ...each,
      })),
    },
    null,
    2,
  );
  await gateway.s3().send(new PutBucketPolicyCommand({ Bucket, Policy }));
  return Policy;
}

const policy = async (): Promise<string> =>
  (await gateway.s3().send(new GetBucketPolicyCommand({ Bucket }))).Policy ?? '';

const read = (keys: Keys): Promise<string> =>
  refusalOf(gateway.s3(keys).send(new GetObjectCommand({ Bucket, Key: 'key' })));

async function makeRole(RoleName: string, AssumeRolePolicyDocument: string): Promise<string> {
  const iam = gateway.iam();
  const made = await iam.send(new CreateRoleCommand({ RoleName, AssumeRolePolicyDocument }));
  return made.Role?.Arn ?? '';
}

async function assume(keys: Keys, RoleArn: string): Promise<Keys> {
  const { Credentials } = await gateway
    .sts(keys)
    .send(new AssumeRoleCommand({ RoleArn, RoleSessionName: 'session' }));
  return {
    accessKeyId: Credentials?.AccessKeyId ?? '',
    secretAccessKey: Credentials?.SecretAccessKey ?? '',
    sessionToken: Credentials?.SessionToken ?? '',
  };
}

describe('the policy of a bucket', () => {
  it('is shown as it was written, and grants nothing to a user who gets the name later', async () => {
    const first = await makeUser('alice');
    const text = await putPolicy({ Effect: 'Allow', Principal: { AWS: first.arn } });
    expect(await policy()).toBe(text);
    expect(await read(first.keys)).toBe('it was allowed');

    await removeUser('alice', first);
    const second = await makeUser('alice');

    expect(second.arn).toBe(first.arn);
    expect(await read(second.keys)).toBe('AccessDenied');
    expect(await policy()).toBe(text.replace(first.arn, first.id));
    const again = gateway.s3().send(new PutBucketPolicyCommand({ Bucket, Policy: await policy() }));
    expect(await refusalOf(again)).toBe('MalformedPolicy');

    await putPolicy({ Effect: 'Allow', Principal: { AWS: second.arn } });
    expect(await read(second.keys)).toBe('it was allowed');
  });

  it('follows who is renamed: a denial cannot be shaken off', async () => {
    const user = await makeUser('bob');
    const everybody = { Effect: 'Allow', Principal: '*' };
    await putPolicy(everybody, { Effect: 'Deny', Principal: { AWS: user.arn } });
    expect(await read(user.keys)).toBe('AccessDenied');

    const names = { UserName: 'bob', NewUserName: 'robert', NewPath: '/team/' };
    await gateway.iam().send(new UpdateUserCommand(names));

    expect(await read(user.keys)).toBe('AccessDenied');
    expect(await policy()).toContain(`arn:aws:iam::${account}:user/team/robert`);
  });

  it('exempts from a denial only who was meant by NotPrincipal', async () => {
    const first = await makeUser('carol');
    await putPolicy(
      { Effect: 'Allow', Principal: '*' },
      { Effect: 'Deny', NotPrincipal: { AWS: [first.arn, `arn:aws:iam::${account}:root`] } },
    );
    expect(await read(first.keys)).toBe('it was allowed');

    await removeUser('carol', first);
    const second = await makeUser('carol');

    expect(await read(second.keys)).toBe('AccessDenied');
  });

  it('names roles and their sessions by what cannot be made again', async () => {
    const { keys, arn: user } = await makeUser('dave');
    const role = await makeRole('reader', trust({ AWS: user }));
    const session = `arn:aws:sts::${account}:assumed-role/reader/session`;
    for (const AWS of [role, session]) {
      const text = await putPolicy({ Effect: 'Allow', Principal: { AWS } });
      expect(await policy()).toBe(text);
      expect(await read(await assume(keys, role))).toBe('it was allowed');

      await gateway.iam().send(new DeleteRoleCommand({ RoleName: 'reader' }));
      await makeRole('reader', trust({ AWS: user }));

      expect(await read(await assume(keys, role))).toBe('AccessDenied');
      expect(await policy()).toMatch(/"AROA[A-Z2-7]{17}(?::session)?"/);
    }
  });

  it.each(['user/nobody', 'role/nobody', 'user/other/path/erin', 'user/ERIN'])(
    'does not name %s, who is not there',
    async (name) => {
      if (name === 'user/nobody') await makeUser('erin');
      const AWS = `arn:aws:iam::${account}:${name}`;

      expect(await refusalOf(putPolicy({ Effect: 'Allow', Principal: { AWS } }))).toBe(
        'MalformedPolicy',
      );
    },
  );
});

it('a policy of an earlier version means whoever has the name, until it is put again', async () => {
  const first = await makeUser('grace');
  const text = await putPolicy({ Effect: 'Allow', Principal: { AWS: first.arn } });
  const document = JSON.stringify(text);
  const { bucketId } = (await gateway.metadata.view.bucket(Bucket)) ?? { bucketId: '' };
  const stored = { name: Bucket, bucketId, configuration: 'policy', document };
  await gateway.metadata.root('SetBucketConfiguration', stored);
  await removeUser('grace', first);
  const second = await makeUser('grace');

  expect(await read(second.keys)).toBe('it was allowed');
  expect(await policy()).toBe(text);

  await gateway.s3().send(new PutBucketPolicyCommand({ Bucket, Policy: text }));
  await removeUser('grace', second);

  expect(await read((await makeUser('grace')).keys)).toBe('AccessDenied');
});

describe('the trust policy of a role', () => {
  it('means nobody once the trusted user is deleted', async () => {
    const first = await makeUser('frank');
    const document = trust({ AWS: first.arn });
    const role = await makeRole('trusting', document);
    const PolicyDocument = allow('s3:*');
    const put = { RoleName: 'trusting', PolicyName: 'own', PolicyDocument };
    await gateway.iam().send(new PutRolePolicyCommand(put));
    const shown = async (): Promise<string> => {
      const { Role } = await gateway.iam().send(new GetRoleCommand({ RoleName: 'trusting' }));
      return decodeURIComponent(Role?.AssumeRolePolicyDocument ?? '');
    };
    expect(await shown()).toBe(document);
    await assume(first.keys, role);

    await removeUser('frank', first);
    const second = await makeUser('frank');

    expect(await refusalOf(assume(second.keys, role))).toBe('AccessDenied');
    expect(await shown()).toBe(document.replace(first.arn, first.id));
    const update = { RoleName: 'trusting', PolicyDocument: document };
    await gateway.iam().send(new UpdateAssumeRolePolicyCommand(update));
    await assume(second.keys, role);
  });

  it('names nobody who is not there', async () => {
    const AWS = `arn:aws:iam::${account}:user/nobody`;

    expect(await refusalOf(makeRole('r', trust({ AWS })))).toBe('MalformedPolicyDocumentException');
  });
});
