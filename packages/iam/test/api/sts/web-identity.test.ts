import { generateKeyPairSync, sign } from 'node:crypto';

import {
  CreateOpenIDConnectProviderCommand,
  CreateRoleCommand,
  DeleteOpenIDConnectProviderCommand,
  GetOpenIDConnectProviderCommand,
  IAM,
  ListOpenIDConnectProvidersCommand,
  PutRolePolicyCommand,
} from '@aws-sdk/client-iam';
import { CreateBucketCommand, ListBucketsCommand } from '@aws-sdk/client-s3';
import { AssumeRoleWithWebIdentityCommand, GetCallerIdentityCommand } from '@aws-sdk/client-sts';
import type { AssumeRoleWithWebIdentityResponse } from '@aws-sdk/client-sts';
import { callOperation } from '@azimuth/admin';
import { systemClock } from '@azimuth/common';

import { accessTo } from '../../../../admin/test/memory-cluster';
import {
  allow,
  ClusterGateway,
  refusalOf,
  ROOT,
  trust,
} from '../../../../gateway/test/support/cluster-gateway';
import type { Keys } from '../../../../gateway/test/support/cluster-gateway';

const ISSUER = 'https://idp.example.com/realm';
const HOST = 'idp.example.com/realm';
const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });

let gateway: ClusterGateway;
let account = '';
let roleArn = '';

beforeEach(async () => {
  const jwks = { keys: [{ ...publicKey.export({ format: 'jwk' }), kid: 'k' }] };
  gateway = await ClusterGateway.start({
    oidc: [{ issuer: ISSUER, clientIds: ['app', 'other-app'], jwks }],
  });
  account = (await gateway.sts().send(new GetCallerIdentityCommand({}))).Account ?? '';
  const Federated = `arn:aws:iam::${account}:oidc-provider/${HOST}`;
  const document = trust({ Federated }, 'sts:AssumeRoleWithWebIdentity', {
    Condition: { StringEquals: { [`${HOST}:sub`]: 'alice', [`${HOST}:aud`]: 'app' } },
  });
  const made = await gateway
    .iam()
    .send(new CreateRoleCommand({ RoleName: 'web', AssumeRolePolicyDocument: document }));
  roleArn = made.Role?.Arn ?? '';
  const PolicyDocument = allow('s3:ListAllMyBuckets');
  await gateway
    .iam()
    .send(new PutRolePolicyCommand({ RoleName: 'web', PolicyName: 'own', PolicyDocument }));
});

afterEach(() => gateway.close());

function token(claims: Readonly<Record<string, unknown>> = {}): string {
  const part = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const exp = Math.floor(Date.now() / 1000) + 600;
  const payload = { iss: ISSUER, sub: 'alice', aud: 'app', exp, ...claims };
  const text = `${part({ alg: 'RS256', kid: 'k' })}.${part(payload)}`;
  return `${text}.${sign('RSA-SHA256', Buffer.from(text), privateKey).toString('base64url')}`;
}

function assume(
  WebIdentityToken: string,
  RoleArn = roleArn,
): Promise<AssumeRoleWithWebIdentityResponse> {
  const call = new AssumeRoleWithWebIdentityCommand({
    RoleArn,
    RoleSessionName: 'session',
    WebIdentityToken,
  });
  return gateway.sts({ accessKeyId: '', secretAccessKey: '' }).send(call);
}

describe('AssumeRoleWithWebIdentity', () => {
  it('gives whom the provider vouches for the role that trusts it', async () => {
    const response = await assume(token());
    const session = {
      accessKeyId: response.Credentials?.AccessKeyId ?? '',
      secretAccessKey: response.Credentials?.SecretAccessKey ?? '',
      sessionToken: response.Credentials?.SessionToken ?? '',
    };

    await gateway.s3(session).send(new ListBucketsCommand({}));
    const identity = await gateway.sts(session).send(new GetCallerIdentityCommand({}));
    const write = gateway.s3(session).send(new CreateBucketCommand({ Bucket: 'bucket' }));

    expect(response).toMatchObject({
      SubjectFromWebIdentityToken: 'alice',
      Audience: 'app',
      Provider: ISSUER,
    });
    expect(identity.Arn).toBe(`arn:aws:sts::${account}:assumed-role/web/session`);
    expect(await refusalOf(write)).toBe('AccessDenied');
  });

  it.each<[string, string, () => Promise<unknown>]>([
    ['another subject', 'AccessDenied', () => assume(token({ sub: 'bob' }))],
    [
      'another audience than the role asks for',
      'AccessDenied',
      () => assume(token({ aud: 'other-app' })),
    ],
    [
      'another issuer',
      'InvalidIdentityTokenException',
      () => assume(token({ iss: 'https://x.test' })),
    ],
    ['an expired token', 'ExpiredTokenException', () => assume(token({ exp: 1 }))],
    [
      'a changed token',
      'InvalidIdentityTokenException',
      () => assume(token().replace(/.{8}$/, 'AAAAAAAA')),
    ],
    ['an unknown role', 'AccessDenied', () => assume(token(), `${roleArn}x`)],
  ])('refuses %s as %s', async (_name, code, attempt) => {
    expect(await refusalOf(attempt())).toBe(code);
  });

  it('accepts only the audiences of the provider that the account has', async () => {
    const iam = gateway.iam();
    const { OpenIDConnectProviderArn } = await iam.send(
      new CreateOpenIDConnectProviderCommand({ Url: ISSUER, ClientIDList: ['somebody-else'] }),
    );
    const listed = await iam.send(new ListOpenIDConnectProvidersCommand({}));
    const found = await iam.send(new GetOpenIDConnectProviderCommand({ OpenIDConnectProviderArn }));
    const refused = await refusalOf(assume(token()));
    await iam.send(new DeleteOpenIDConnectProviderCommand({ OpenIDConnectProviderArn }));

    expect(listed.OpenIDConnectProviderList).toEqual([{ Arn: OpenIDConnectProviderArn }]);
    expect(found).toMatchObject({ Url: HOST, ClientIDList: ['somebody-else'] });
    expect(refused).toBe('InvalidIdentityTokenException');
    await assume(token());
  });

  it('is the only action that needs no signature', async () => {
    for (const action of ['AssumeRole', 'GetCallerIdentity', 'GetSessionToken']) {
      const response = await fetch(gateway.url, {
        method: 'POST',
        body: `Action=${action}&Version=2011-06-15&RoleArn=${roleArn}&RoleSessionName=session`,
      });
      expect([action, response.status]).toEqual([action, 403]);
    }
  });
});

describe('the access key of a web identity', () => {
  const OF_ROLE = { UserName: 'role:web' };
  const iamOf = (keys: Keys): IAM => new IAM(gateway.settings(keys));
  const outcomeWith = (keys: Keys) => refusalOf(gateway.s3(keys).send(new ListBucketsCommand({})));

  async function makeKey() {
    const own = allow('iam:*AccessKey*', `arn:aws:sts::${account}:assumed-role/web/*`);
    await iamOf(ROOT).putRolePolicy({ RoleName: 'web', PolicyName: 'keys', PolicyDocument: own });
    const {
      AccessKeyId = '',
      SecretAccessKey = '',
      SessionToken,
    } = (await assume(token())).Credentials!;
    const alice = iamOf({
      accessKeyId: AccessKeyId,
      secretAccessKey: SecretAccessKey,
      sessionToken: SessionToken!,
    });
    const made = (await alice.createAccessKey({})).AccessKey!;
    const key = { accessKeyId: made.AccessKeyId!, secretAccessKey: made.SecretAccessKey! };
    expect(await outcomeWith(key)).toBe('it was allowed');
    return { alice, key, AccessKeyId: key.accessKeyId };
  }

  it('gives no way to the keys of others, and no key that lasts longer', async () => {
    const { alice, key } = await makeKey();
    await iamOf(ROOT).createUser({ UserName: 'boss' });
    expect([
      await refusalOf(alice.createAccessKey({ UserName: 'boss' })),
      await refusalOf(alice.listAccessKeys(OF_ROLE)),
      await refusalOf(iamOf(key).createAccessKey({})),
    ]).toEqual(['AccessDenied', 'AccessDenied', 'AccessDenied']);
  });

  it('stays disabled when an administrator has disabled it', async () => {
    const { alice, key, AccessKeyId } = await makeKey();
    const { AccessKeyMetadata } = await iamOf(ROOT).listAccessKeys(OF_ROLE);
    expect(AccessKeyMetadata).toMatchObject([{ UserName: 'alice', AccessKeyId }]);
    await iamOf(ROOT).updateAccessKey({ ...OF_ROLE, AccessKeyId, Status: 'Inactive' });
    expect(await refusalOf(alice.updateAccessKey({ AccessKeyId, Status: 'Active' }))).toBe(
      'AccessDenied',
    );
    expect(await outcomeWith(key)).toBe('InvalidAccessKeyId');
    await iamOf(ROOT).deleteAccessKey({ ...OF_ROLE, AccessKeyId });
    expect((await alice.listAccessKeys({})).AccessKeyMetadata).toEqual([]);
  });

  it('ends with its role, as the session does', async () => {
    const { alice, key } = await makeKey();
    for (const PolicyName of ['own', 'keys'])
      await iamOf(ROOT).deleteRolePolicy({ RoleName: 'web', PolicyName });
    await iamOf(ROOT).deleteRole({ RoleName: 'web' });
    expect(await outcomeWith(key)).toBe('InvalidAccessKeyId');
    expect(await refusalOf(alice.listAccessKeys({}))).toBe('InvalidClientTokenId');
  });
});

it('revokes one subject of a role, whatever it calls its session', async () => {
  await gateway.metadata.root('RaiseApplyVersion', { applyVersion: 28 });
  const revoke = (subject: string) =>
    callOperation(accessTo(gateway.metadata, systemClock), 'RevokePrincipal', {
      principal: roleArn,
      subject,
    });
  await revoke('bob');
  const { AccessKeyId, SecretAccessKey, SessionToken } = (await assume(token())).Credentials!;
  const s3 = gateway.s3({
    accessKeyId: AccessKeyId!,
    secretAccessKey: SecretAccessKey!,
    sessionToken: SessionToken!,
  });
  await s3.send(new ListBucketsCommand({}));
  await revoke('alice');
  expect(await refusalOf(s3.send(new ListBucketsCommand({})))).toBe('InvalidToken');
  expect(await refusalOf(assume(token()))).toBe('AccessDenied');
});

it.each([
  ['email', 'eve@example.com', { email: 'eve@example.com' }],
  ['email', 'eve@example.com', { EMAIL: 'bob@example.com', email: 'eve@example.com' }],
  ['email_verified', 'false', { email_verified: false }],
  ['cognito:Groups', 'guests', { 'cognito:Groups': ['staff', 'guests'] }],
  ['realm_access.roles', 'guest', { realm_access: { roles: ['guest'] } }],
])('applies a Deny on the claim %s', async (claim, value, claims) => {
  const Principal = { Federated: `arn:aws:iam::${account}:oidc-provider/${HOST}` };
  const all = { Effect: 'Allow', Principal, Action: 'sts:AssumeRoleWithWebIdentity' };
  const Condition = { StringEquals: { [`${HOST}:${claim}`]: value } };
  const PolicyDocument = JSON.stringify({
    Statement: [all, { ...all, Effect: 'Deny', Condition }],
  });
  await new IAM(gateway.settings(ROOT)).updateAssumeRolePolicy({ RoleName: 'web', PolicyDocument });
  await assume(token());
  expect(await refusalOf(assume(token(claims)))).toBe('AccessDenied');
});
