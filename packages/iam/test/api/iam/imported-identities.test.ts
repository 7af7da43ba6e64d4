/** What the identities of MinIO may do here. `test/services` compares this with a real MinIO. */
import { IAM } from '@aws-sdk/client-iam';
import { S3 } from '@aws-sdk/client-s3';
import { STS } from '@aws-sdk/client-sts';
import { clusterRootPrincipal, translateMinioBucketPolicy } from '@azimuth/iam';

import {
  CLUSTER_ID,
  ClusterGateway,
  refusalOf,
  ROOT,
  trust,
} from '../../../../gateway/test/support/cluster-gateway';
import {
  ALL,
  allow,
  deny,
  planImport,
  policyOf,
  SECRET,
  serviceAccount,
  USER,
} from '../../identity/minio-source';
import type { Export } from '../../identity/minio-source';

const { accountId } = clusterRootPrincipal(CLUSTER_ID);
const [Bucket, Body, Tagging] = ['docs', 'text', 'team=blue'];
const at = (Key: string) => ({ Bucket, Key });

let gateway: ClusterGateway;
let root: S3;

beforeEach(async () => {
  gateway = await ClusterGateway.start({ consolePort: 0 });
  root = new S3(gateway.settings(ROOT));
  for (const name of [Bucket, 'other']) await root.createBucket({ Bucket: name });
  await root.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  await root.putObject({ ...at('read'), Body, Tagging });
});
afterEach(() => gateway.close());

const settingsOf = (accessKeyId: string) =>
  gateway.settings({ accessKeyId, secretAccessKey: SECRET });

/** Imports the user `bob` with a policy. */
async function importBob(statements: readonly object[], more: Export = {}): Promise<void> {
  const files = {
    policies: { own: policyOf(...statements) },
    users: { bob: USER },
    user_mappings: { bob: { policy: 'own' } },
    ...more,
  };
  const snapshot = gateway.metadata.view.identities();
  const { changes } = planImport(files, { snapshot, accountId });
  await gateway.metadata.root('CommitIdentities', { expectedRevision: snapshot.revision, changes });
}

async function version() {
  const { VersionId } = await root.putObject({ ...at('old'), Body });
  return { ...at('old'), VersionId };
}

const REQUESTS: Readonly<Record<string, (s3: S3) => Promise<unknown>>> = {
  get: (s3) => s3.headObject(at('read')),
  getVersion: async (s3) => s3.headObject(await version()),
  put: (s3) => s3.putObject({ ...at('new'), Body }),
  putTagged: (s3) => s3.putObject({ ...at('new'), Body, Tagging }),
  putPrivate: (s3) => s3.putObject({ ...at('new'), Body, ACL: 'private' }),
  copyTagged: (s3) => s3.copyObject({ ...at('new'), CopySource: `${Bucket}/read` }),
  delete: (s3) => s3.deleteObject(at('new')),
  deleteVersion: async (s3) => s3.deleteObject(await version()),
  list: (s3) => s3.listObjectsV2({ Bucket }),
  listVersions: (s3) => s3.listObjectVersions({ Bucket }),
  listBuckets: (s3) => s3.listBuckets(),
  getTags: (s3) => s3.getObjectTagging(at('read')),
  putTags: (s3) =>
    s3.putObjectTagging({ ...at('read'), Tagging: { TagSet: [{ Key: 'a', Value: 'b' }] } }),
};
const allBut = (names: string) =>
  Object.keys(REQUESTS).filter((name) => !names.split(' ').includes(name));
const only = (names: string) => names.split(' ');
const USUAL = allow('GetObject PutObject DeleteObject ListBucket', 'docs docs/*');

/** Returns the names of the requests that are allowed. */
async function rightsOf(s3: S3): Promise<string[]> {
  const allowed = [];
  for (const [name, send] of Object.entries(REQUESTS)) {
    try {
      await send(s3);
      allowed.push(name);
    } catch (error) {
      expect(error).toMatchObject({ $metadata: { httpStatusCode: 403 } });
    }
  }
  return allowed;
}

const anonymous = () =>
  new S3({ ...settingsOf('none'), signer: { sign: (request) => Promise.resolve(request) } });

describe('a translated policy', () => {
  const ofGroup = { Condition: { StringEquals: { 'aws:groups': ['x'] } } };

  it.each([
    ['denies DeleteObject', [ALL, deny('DeleteObject', '*')], allBut('delete deleteVersion')],
    ['denies GetObject', [ALL, deny('GetObject', '*')], allBut('get getVersion copyTagged')],
    ['denies all on the objects', [ALL, deny('*', 'docs/*')], only('listBuckets')],
    ['denies tags', [ALL, deny('*Tagging', '*')], allBut('getTags putTags')],
    ['allows all on the objects', [allow('*', 'docs/*')], allBut('')],
    ['allows the usual four', [USUAL], allBut('getTags putTags')],
    [
      'is readonly',
      [allow('GetBucketLocation GetObject', '*')],
      only('get getVersion listBuckets'),
    ],
    ['is writeonly', [allow('PutObject', '*')], only('put putTagged putPrivate')],
    ['allows with an unknown key', [allow('*', '*', ofGroup)], []],
    ['denies with an unknown key', [ALL, deny('*', '*', ofGroup)], []],
    ['allows with an unknown variable', [allow('GetObject', 'docs/${jwt:sub}*')], []],
    [
      'denies with an unknown variable',
      [ALL, deny('GetObject', 'docs/r${jwt:sub}')],
      allBut('get copyTagged'),
    ],
  ])('that %s', async (_, statements, rights) => {
    await importBob(statements);
    expect(await rightsOf(new S3(settingsOf('bob')))).toEqual(rights);
  });

  it('of a bucket decides only for anonymous callers', async () => {
    const statements = [allow('GetObject PutObject', 'docs/*'), deny('PutObject', 'docs/*')];
    const text = JSON.stringify(
      policyOf(...statements.map((each) => ({ ...each, Principal: '*' }))),
    );
    await root.deletePublicAccessBlock({ Bucket });
    await root.putBucketPolicy({ Bucket, Policy: translateMinioBucketPolicy(text, Bucket).policy });
    await importBob([allow('PutObject', '*')]);

    expect(await rightsOf(anonymous())).toEqual(only('get getVersion'));
    expect(await rightsOf(new S3(settingsOf('bob')))).toEqual(only('put putTagged putPrivate'));
  });

  it('shows only the buckets that its user may use', async () => {
    await importBob([USUAL]);
    expect((await new S3(settingsOf('bob')).listBuckets()).Buckets).toMatchObject([
      { Name: Bucket },
    ]);
  });
});

describe('azimuth:Implied', () => {
  const implied = { Condition: { Bool: { 'azimuth:Implied': 'true' } } };

  it.each([
    ['grants nothing to a policy without it', [USUAL], only('get put delete list')],
    ['takes nothing from a policy without it', [ALL], allBut('')],
    [
      'does not get around a Deny without it',
      [ALL, allow('*', '*', implied), deny('*Tagging PutObjectAcl ListAllMyBuckets', '*')],
      only('get getVersion put delete deleteVersion list listVersions'),
    ],
    ['allows no request by itself', [allow('*', '*', implied)], []],
  ])('%s', async (_, statements, rights) => {
    await importBob([], { user_mappings: {} });
    const PolicyDocument = JSON.stringify(policyOf(...statements));
    const iam = new IAM(gateway.settings(ROOT));
    await iam.putUserPolicy({ UserName: 'bob', PolicyName: 'ordinary', PolicyDocument });
    expect(await rightsOf(new S3(settingsOf('bob')))).toEqual(rights);
  });

  it('does not make a public policy look private', async () => {
    const Policy = JSON.stringify(policyOf(allow('*', 'docs/*', { ...implied, Principal: '*' })));
    expect(await refusalOf(root.putBucketPolicy({ Bucket, Policy }))).toBe('AccessDenied');
  });
});

describe('an imported key', () => {
  const ALLOWED = 'it was allowed';
  const svcaccts = {
    svc: serviceAccount('bob'),
    narrow: serviceAccount('bob', { sessionPolicy: policyOf(allow('GetObject', '*')) }),
    expires: serviceAccount('bob', { expiration: '2999-01-01T00:00:00Z' }),
    expired: serviceAccount('bob', { expiration: '2020-01-01T00:00:00Z' }),
    off: serviceAccount('bob', { status: 'off' }),
    'jörg/b': serviceAccount('bob'),
  };
  beforeEach(() => importBob([USUAL], { svcaccts }));

  it.each([
    ['bob', ALLOWED, ALLOWED],
    ['svc', ALLOWED, ALLOWED],
    ['narrow', 'AccessDenied', 'AccessDenied'],
    ['expires', ALLOWED, 'AccessDenied'],
    ['expired', 'ExpiredToken', 'ExpiredToken'],
    ['off', 'InvalidAccessKeyId', 'InvalidClientTokenId'],
  ])('%s: an upload gets "%s", and GetSessionToken "%s"', async (key, upload, session) => {
    const settings = settingsOf(key);
    expect(await refusalOf(new S3(settings).putObject({ ...at('new'), Body }))).toBe(upload);
    expect(await refusalOf(new STS(settings).getSessionToken({}))).toBe(session);
  });

  it('gives a session the rights of its user', async () => {
    const { Credentials } = await new STS(settingsOf('bob')).getSessionToken({});
    const { AccessKeyId = '', SecretAccessKey = '', SessionToken = '' } = Credentials ?? {};
    const keys = {
      accessKeyId: AccessKeyId,
      secretAccessKey: SecretAccessKey,
      sessionToken: SessionToken,
    };
    expect(await rightsOf(new S3(gateway.settings(keys)))).toEqual(allBut('getTags putTags'));
  });

  it.each([
    ['bob', ALLOWED],
    ['narrow', 'AccessDenied'],
  ])('%s asks for a role that trusts its user: %s', async (key, outcome) => {
    const { Role } = await new IAM(gateway.settings(ROOT)).createRole({
      RoleName: 'role',
      AssumeRolePolicyDocument: trust({ AWS: `arn:aws:iam::${accountId}:user/bob` }),
    });
    const input = { RoleArn: Role?.Arn, RoleSessionName: 'session' };
    expect(await refusalOf(new STS(settingsOf(key)).assumeRole(input))).toBe(outcome);
  });

  it('keeps its expiry when IAM enables it', async () => {
    const iam = new IAM(gateway.settings(ROOT));
    for (const Status of ['Inactive', 'Active'] as const)
      await iam.updateAccessKey({ UserName: 'bob', AccessKeyId: 'expired', Status });
    expect(await refusalOf(new S3(settingsOf('expired')).listBuckets())).toBe('ExpiredToken');
  });

  it.each([
    ['bob', 200, 200],
    ['jörg/b', 200, 200],
    ['expires', 200, 200],
    ['narrow', 200, 403],
    ['expired', 401, 401],
    ['off', 401, 401],
  ])(
    '%s: the console responds to a sign-in with %d, and to a listing with %d',
    async (key, ...statuses) => {
      const url = `http://127.0.0.1:${gateway.service.consolePort}/_console`;
      const headers = { 'x-azimuth-browser': 'b'.repeat(32) };
      const body = JSON.stringify({ accessKeyId: key, secretKey: SECRET });
      const signIn = await fetch(`${url}/session`, { method: 'POST', headers, body });
      const [cookie = ''] = signIn.headers.get('set-cookie')?.split(';') ?? [];
      const listing = await fetch(`${url}/call?target=/${Bucket}`, {
        headers: { ...headers, cookie },
      });
      expect([signIn.status, listing.status]).toEqual(statuses);
    },
  );
});
