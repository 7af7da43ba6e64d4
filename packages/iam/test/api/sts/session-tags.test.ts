import { generateKeyPairSync, randomBytes, sign } from 'node:crypto';

import {
  CreateAccessKeyCommand,
  CreateRoleCommand,
  CreateUserCommand,
  PutRolePolicyCommand,
} from '@aws-sdk/client-iam';
import { CreateBucketCommand, GetObjectCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import {
  AssumeRoleCommand,
  AssumeRoleWithWebIdentityCommand,
  GetCallerIdentityCommand,
} from '@aws-sdk/client-sts';
import type { AssumeRoleCommandInput, AssumeRoleResponse, Tag } from '@aws-sdk/client-sts';

import {
  allow,
  ClusterGateway,
  refusalOf,
  trust,
} from '../../../../gateway/test/support/cluster-gateway';
import type { Keys } from '../../../../gateway/test/support/cluster-gateway';

/** A session may read the objects of its team, no matter who opened it and in which way. */
const Bucket = 'bucket';
const OWN_TEAM = allow('s3:GetObject', `arn:aws:s3:::${Bucket}/\${aws:PrincipalTag/team}/*`);
const ISSUER = 'https://idp.example.com';
const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });

let gateway: ClusterGateway;
let account = '';
let alice: Keys;
let roleCount = 0;

beforeAll(async () => {
  const jwks = { keys: [publicKey.export({ format: 'jwk' })] };
  gateway = await ClusterGateway.start({ oidc: [{ issuer: ISSUER, clientIds: ['app'], jwks }] });
  account = (await gateway.sts().send(new GetCallerIdentityCommand({}))).Account ?? '';
  await gateway.s3().send(new CreateBucketCommand({ Bucket }));
  for (const Key of ['red/key', 'blue/key']) {
    await gateway.s3().send(new PutObjectCommand({ Bucket, Key, Body: Key }));
  }
  const UserName = 'alice';
  await gateway.iam().send(new CreateUserCommand({ UserName }));
  const { AccessKey } = await gateway.iam().send(new CreateAccessKeyCommand({ UserName }));
  alice = {
    accessKeyId: AccessKey?.AccessKeyId ?? '',
    secretAccessKey: AccessKey?.SecretAccessKey ?? '',
  };
});

afterAll(() => gateway.close());

async function makeRole(AssumeRolePolicyDocument: string, Tags: Tag[] = []): Promise<string> {
  const RoleName = `role-${(roleCount += 1)}`;
  const made = await gateway
    .iam()
    .send(new CreateRoleCommand({ RoleName, AssumeRolePolicyDocument, Tags }));
  const put = { RoleName, PolicyName: 'own', PolicyDocument: OWN_TEAM };
  await gateway.iam().send(new PutRolePolicyCommand(put));
  return made.Role?.Arn ?? '';
}

const trustAlice = (actions: readonly string[], more: object = {}): string =>
  trustOf({ AWS: `arn:aws:iam::${account}:user/alice` }, actions, more);

function trustOf(principal: object, actions: readonly string[], more: object = {}): string {
  const document = JSON.parse(trust(principal, '', more)) as { Statement: { Action: unknown }[] };
  for (const statement of document.Statement) statement.Action = actions;
  return JSON.stringify(document);
}

const TAGGED = ['sts:AssumeRole', 'sts:TagSession'];

function assume(
  keys: Keys,
  RoleArn: string,
  more: Partial<AssumeRoleCommandInput> = {},
): Promise<AssumeRoleResponse> {
  const call = { RoleArn, RoleSessionName: 'session', ...more };
  return gateway.sts(keys).send(new AssumeRoleCommand(call));
}

const keysOf = ({ Credentials }: AssumeRoleResponse): Keys => ({
  accessKeyId: Credentials?.AccessKeyId ?? '',
  secretAccessKey: Credentials?.SecretAccessKey ?? '',
  sessionToken: Credentials?.SessionToken ?? '',
});

/** Returns the teams whose objects a session can read. */
async function readable(session: AssumeRoleResponse): Promise<readonly string[]> {
  const teams: string[] = [];
  for (const team of ['red', 'blue']) {
    const get = new GetObjectCommand({ Bucket, Key: `${team}/key` });
    const outcome = await refusalOf(gateway.s3(keysOf(session)).send(get));
    if (outcome === 'it was allowed') teams.push(team);
    else expect(outcome).toBe('AccessDenied');
  }
  return teams;
}

const tag = (Key: string, Value: string): Tag => ({ Key, Value });

describe('aws:PrincipalTag', () => {
  it('has the tags of the session before those of the role, whatever their case', async () => {
    const role = await makeRole(trustAlice(TAGGED), [tag('Team', 'red')]);

    expect(await readable(await assume(alice, role))).toEqual(['red']);
    expect(await readable(await assume(alice, role, { Tags: [tag('team', 'blue')] }))).toEqual([
      'blue',
    ]);
  });

  it('passes transitive tags on to the next role, which cannot change them', async () => {
    const first = await makeRole(trustAlice(TAGGED));
    const next = await makeRole(trustOf({ AWS: first }, TAGGED));
    const Tags = [tag('team', 'red')];
    const passing = keysOf(await assume(alice, first, { Tags, TransitiveTagKeys: ['Team'] }));
    const keeping = keysOf(await assume(alice, first, { Tags }));

    expect(await readable(await assume(passing, next))).toEqual(['red']);
    expect(await readable(await assume(keeping, next))).toEqual([]);
    const other = { Tags: [tag('TEAM', 'blue')] };
    expect(await refusalOf(assume(passing, next, other))).toBe('ValidationError');
    expect(await readable(await assume(keeping, next, other))).toEqual(['blue']);
  });
});

describe('the trust policy of a role', () => {
  it('must allow sts:TagSession for tags, also for inherited ones', async () => {
    const untagged = await makeRole(trustAlice(['sts:AssumeRole']));
    const first = await makeRole(trustAlice(TAGGED));
    const next = await makeRole(trustOf({ AWS: first }, ['sts:AssumeRole']));
    const more = { Tags: [tag('team', 'red')], TransitiveTagKeys: ['team'] };

    await assume(alice, untagged);
    expect(await refusalOf(assume(alice, untagged, more))).toBe('AccessDenied');
    const passing = keysOf(await assume(alice, first, more));
    expect(await refusalOf(assume(passing, next))).toBe('AccessDenied');
  });

  it('restricts tags by aws:RequestTag, aws:TagKeys and sts:TransitiveTagKeys', async () => {
    const Condition = {
      StringEquals: { 'aws:RequestTag/team': ['red', 'green'] },
      'ForAllValues:StringEquals': {
        'aws:TagKeys': ['team', 'project'],
        'sts:TransitiveTagKeys': ['team'],
      },
    };
    const role = await makeRole(trustAlice(TAGGED, { Condition }));
    const attempt = (Tags: Tag[], ...TransitiveTagKeys: string[]): Promise<string> =>
      refusalOf(assume(alice, role, { Tags, TransitiveTagKeys }));
    const [red, project] = [tag('team', 'red'), tag('project', 'x')];

    expect(await attempt([red, project], 'team')).toBe('it was allowed');
    expect(await attempt([tag('team', 'blue')])).toBe('AccessDenied');
    expect(await attempt([red, tag('other', 'x')])).toBe('AccessDenied');
    expect(await attempt([red, project], 'project')).toBe('AccessDenied');
    expect(await attempt([])).toBe('AccessDenied');
  });
});

describe('the limits', () => {
  const many = (count: number, value = 'v'): Tag[] =>
    Array.from({ length: count }, (_, index) => tag(`key-${index}`, value));

  it.each<[string, string, Partial<AssumeRoleCommandInput>]>([
    ['50 tags', 'it was allowed', { Tags: many(50) }],
    ['51 tags', 'ValidationError', { Tags: many(51) }],
    [
      'the longest key and value',
      'it was allowed',
      { Tags: [tag('k'.repeat(128), 'v'.repeat(256))] },
    ],
    ['a key of 129 characters', 'ValidationError', { Tags: [tag('k'.repeat(129), 'v')] }],
    ['a value of 257 characters', 'ValidationError', { Tags: [tag('k', 'v'.repeat(257))] }],
    ['an empty key', 'ValidationError', { Tags: [tag('', 'v')] }],
    ['an empty value', 'it was allowed', { Tags: [tag('k', '')] }],
    ['other characters', 'ValidationError', { Tags: [tag('k', '<')] }],
    ['a key of AWS', 'ValidationError', { Tags: [tag('AWS:team', 'v')] }],
    ['a key twice', 'ValidationError', { Tags: [tag('Team', 'a'), tag('team', 'b')] }],
    ['an unknown transitive key', 'ValidationError', { TransitiveTagKeys: ['team'] }],
  ])('for %s: %s', async (_name, outcome, more) => {
    const role = await makeRole(trustAlice(TAGGED));

    expect(await refusalOf(assume(alice, role, more))).toBe(outcome);
  });

  it('hold for tags and policies together, which are packed', async () => {
    const role = await makeRole(trustAlice(TAGGED));
    const random = (): Tag => tag(randomBytes(48).toString('hex'), randomBytes(96).toString('hex'));
    const Tags = Array.from({ length: 50 }, random);

    const few = await assume(alice, role, { Tags: Tags.slice(0, 10) });

    const { PackedPolicySize: percent }: { readonly PackedPolicySize?: unknown } = few;
    expect(percent).toBeGreaterThan(10);
    expect(percent).toBeLessThan(100);
    expect(await refusalOf(assume(alice, role, { Tags }))).toBe('PackedPolicyTooLargeException');
  });
});

describe('a web identity', () => {
  const trustWeb = (actions: readonly string[]): string => {
    const Federated = `arn:aws:iam::${account}:oidc-provider/idp.example.com`;
    return trustOf({ Federated }, actions);
  };
  const assumeWeb = (RoleArn: string, claims: object): Promise<AssumeRoleResponse> => {
    const part = (value: unknown): string =>
      Buffer.from(JSON.stringify(value)).toString('base64url');
    const exp = Math.floor(Date.now() / 1000) + 600;
    const payload = { iss: ISSUER, sub: 'alice', aud: 'app', exp, ...claims };
    const text = `${part({ alg: 'RS256' })}.${part(payload)}`;
    const signature = sign('RSA-SHA256', Buffer.from(text), privateKey).toString('base64url');
    const call = { RoleArn, RoleSessionName: 'session', WebIdentityToken: `${text}.${signature}` };
    return gateway
      .sts({ accessKeyId: '', secretAccessKey: '' })
      .send(new AssumeRoleWithWebIdentityCommand(call));
  };
  const CLAIM = 'https://aws.amazon.com/tags';
  const nested = { [CLAIM]: { principal_tags: { team: ['red'] }, transitive_tag_keys: ['team'] } };
  const flat = {
    [`${CLAIM}/principal_tags/team`]: 'red',
    [`${CLAIM}/transitive_tag_keys`]: 'team',
  };

  it.each([
    ['one claim', nested],
    ['a claim for each tag', flat],
  ])('brings its tags in %s', async (_name, claims) => {
    const web = ['sts:AssumeRoleWithWebIdentity', 'sts:TagSession'];
    const role = await makeRole(trustWeb(web));
    const next = await makeRole(trustOf({ AWS: role }, TAGGED));
    const session = await assumeWeb(role, claims);

    expect(await readable(session)).toEqual(['red']);
    expect(await readable(await assume(keysOf(session), next))).toEqual(['red']);
    const untagged = await makeRole(trustWeb(web.slice(0, 1)));
    expect(await refusalOf(assumeWeb(untagged, claims))).toBe('AccessDenied');
  });

  it.each<[string, object]>([
    ['tags that are no object', { [CLAIM]: 'red' }],
    ['several values of a tag', { [CLAIM]: { principal_tags: { team: ['red', 'blue'] } } }],
    ['a tag in both forms', { ...nested, ...flat }],
  ])('is refused with %s', async (_name, claims) => {
    const role = await makeRole(trustWeb(['sts:AssumeRoleWithWebIdentity', 'sts:TagSession']));

    expect(await refusalOf(assumeWeb(role, claims))).toBe('InvalidIdentityTokenException');
  });
});
