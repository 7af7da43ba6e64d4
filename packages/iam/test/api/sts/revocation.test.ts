/** The rules of docs/operations/revocation.md, through a whole gateway. */
import { once } from 'node:events';
import { request } from 'node:http';

import { IAM } from '@aws-sdk/client-iam';
import { PutObjectCommand, S3 } from '@aws-sdk/client-s3';
import { STS } from '@aws-sdk/client-sts';
import type { Credentials } from '@aws-sdk/client-sts';
import { getSignedUrl } from '@aws-sdk/s3-request-presigner';
import { callOperation } from '@azimuth/admin';
import type { InputOf, OperationName } from '@azimuth/admin';
import { systemClock } from '@azimuth/common';

import { accessTo } from '../../../../admin/test/memory-cluster';
import {
  ClusterGateway,
  refusalOf,
  ROOT,
  trust,
} from '../../../../gateway/test/support/cluster-gateway';
import type { Keys } from '../../../../gateway/test/support/cluster-gateway';

const PolicyArn = 'arn:aws:iam::aws:policy/AdministratorAccess';
let gateway: ClusterGateway;

beforeEach(async () => {
  gateway = await ClusterGateway.start({ consolePort: 0 });
  await gateway.metadata.root('RaiseApplyVersion', { applyVersion: 28 });
});
afterEach(() => gateway.close());

const iam = (keys: Keys) => new IAM(gateway.settings(keys));
const sts = (keys: Keys) => new STS(gateway.settings(keys));

function admin<Name extends OperationName>(name: Name, input: InputOf<Name>, isRemote = true) {
  const cluster = { ...accessTo(gateway.metadata, systemClock), rootAccessKeyId: ROOT.accessKeyId };
  return callOperation(cluster, name, input, { isRemote });
}

function keysOf({ AccessKeyId, SecretAccessKey, SessionToken }: Partial<Credentials> = {}): Keys {
  const keys = { accessKeyId: AccessKeyId!, secretAccessKey: SecretAccessKey! };
  return SessionToken === undefined ? keys : { ...keys, sessionToken: SessionToken };
}

const newKey = async (by: Keys, UserName: string) =>
  keysOf((await iam(by).createAccessKey({ UserName })).AccessKey);
const session = async (by: Keys) => keysOf((await sts(by).getSessionToken({})).Credentials);
const assume = async (by: Keys, RoleArn: string) =>
  keysOf((await sts(by).assumeRole({ RoleArn, RoleSessionName: 'job' })).Credentials);

async function newUser(by: Keys, UserName: string): Promise<Keys> {
  await iam(by).createUser({ UserName });
  await iam(by).attachUserPolicy({ UserName, PolicyArn });
  return newKey(by, UserName);
}

async function newRole(by: Keys, RoleName: string): Promise<string> {
  const { Role } = await iam(by).createRole({
    RoleName,
    AssumeRolePolicyDocument: trust({ AWS: '*' }),
  });
  await iam(by).attachRolePolicy({ RoleName, PolicyArn });
  return Role!.Arn!;
}

/** The names of the credentials that still authenticate. */
async function working(all: Record<string, Keys>): Promise<string[]> {
  const names = [];
  for (const [name, keys] of Object.entries(all))
    if ((await refusalOf(sts(keys).getCallerIdentity())) === 'it was allowed') names.push(name);
  return names;
}

/** Everything that a thief can derive from Alice's key, and the credentials of innocent Bob. */
async function theft() {
  const [stolen, bob] = [await newUser(ROOT, 'alice'), await newUser(ROOT, 'bob')];
  const [first, second] = [await newRole(ROOT, 'first'), await newRole(ROOT, 'second')];
  const role = await assume(stolen, first);
  const chained = await assume(role, second);
  const middle = await newUser(chained, 'middle');
  const planted = await newKey(middle, 'bob');
  await iam(stolen).deleteAccessKey({ UserName: 'middle', AccessKeyId: middle.accessKeyId });
  const backdoor = await newRole(stolen, 'backdoor');
  const all = {
    ...{ stolen, session: await session(stolen), role, chained },
    ...{ planted, viaBackdoor: await assume(bob, backdoor) },
    ...{ bob, bobsRole: await assume(bob, first) },
  };
  return { all, first, backdoor, principal: stolen.accessKeyId };
}

it('ends the sessions of a disabled key, but not the keys that it created', async () => {
  const { all, principal: AccessKeyId } = await theft();
  await iam(ROOT).updateAccessKey({ UserName: 'alice', AccessKeyId, Status: 'Inactive' });
  expect(await working(all)).toEqual(['planted', 'viaBackdoor', 'bob', 'bobsRole']);
});

it('ends all that derives from a revoked principal, also after its reinstatement', async () => {
  const { all, principal, backdoor } = await theft();
  await admin('RevokePrincipal', { principal, dryRun: true });
  expect(await working(all)).toEqual(Object.keys(all));
  expect(await admin('RevokePrincipal', { principal })).toMatchObject({
    derivedKeys: [{ accessKeyId: all.planted.accessKeyId }],
    derivedRoles: [backdoor],
  });
  const fresh = await newKey(ROOT, 'alice');
  expect(await working({ ...all, fresh })).toEqual(['bob', 'bobsRole']);

  await admin('ReinstatePrincipal', { principal });
  const later = await newUser(await session(fresh), 'later');
  expect(await working({ ...all, later })).toEqual(['bob', 'bobsRole', 'later']);
  expect(await refusalOf(assume(all.bob, backdoor))).toBe('AccessDenied');
  await iam(fresh).updateAssumeRolePolicy({
    RoleName: 'backdoor',
    PolicyDocument: trust({ AWS: '*' }),
  });
  await assume(all.bob, backdoor);

  await expect(admin('ReinstatePrincipal', { principal, undo: true })).rejects.toThrow(
    'needs the cluster secret',
  );
  await admin('RevokePrincipal', { principal });
  expect(await working({ fresh, later })).toEqual([]);
});

it('revokes a role with the sessions that were chained from it', async () => {
  const { all, first } = await theft();
  await admin('RevokePrincipal', { principal: first });
  expect(await refusalOf(assume(all.bob, first))).toBe('AccessDenied');
  await admin('ReinstatePrincipal', { principal: first });
  const fresh = await assume(all.bob, first);
  expect(await working({ ...all, fresh })).toEqual([
    'stolen',
    'session',
    'viaBackdoor',
    'bob',
    'fresh',
  ]);
});

it('revokes the root, spares the keys from before the theft, and can undo it', async () => {
  const [app, early] = [await newUser(ROOT, 'app'), await session(ROOT)];
  const since = new Date().toISOString();
  const all = { root: ROOT, early, app, planted: await newKey(ROOT, 'app') };
  await admin('RevokePrincipal', { principal: 'root', yes: true });
  expect(await working(all)).toEqual([]);
  await admin('RevokePrincipal', { principal: 'root', since });
  expect(await working(all)).toEqual(['app']);
  await admin('ReinstatePrincipal', { principal: 'root', undo: true });
  expect(await working(all)).toEqual(Object.keys(all));
});

it('disconnects an upload that is held open, and refuses its presigned URL', async () => {
  const stolen = await newUser(ROOT, 'alice');
  const s3 = new S3({ ...gateway.settings(ROOT), forcePathStyle: true });
  const at = { Bucket: 'photos', Key: 'cat' };
  await s3.createBucket(at);
  const url = await getSignedUrl(gateway.s3(await session(stolen)), new PutObjectCommand(at));
  const upload = request(url, {
    method: 'PUT',
    headers: { 'content-length': 9, expect: '100-continue' },
  });
  await once(upload, 'continue');
  const failed = once(upload, 'error');
  await admin('RevokePrincipal', { principal: stolen.accessKeyId });
  expect(await failed).toMatchObject([{ code: 'ECONNRESET' }]);
  expect(await (await fetch(url, { method: 'PUT' })).text()).toContain('InvalidToken');
});

it('bounds a lineage without forgetting an ancestor, and lets a key rotate freely', async () => {
  let keys = ROOT;
  for (let depth = 1; depth < 32; depth += 1) keys = await newUser(keys, `user-${depth}`);
  const last = await newUser(await newKey(keys, 'user-31'), 'last');
  expect(await refusalOf(newKey(last, 'last'))).toBe('LimitExceededException');
});

it.each([
  { principal: 'alice' },
  { principal: 'root' },
  { principal: ROOT.accessKeyId },
  { principal: 'root', since: '2999-01-01T00:00:00Z' },
  { principal: 'root', subject: 'alice' },
])('refuses %j, and changes nothing', async (input) => {
  await expect(admin('RevokePrincipal', input)).rejects.toThrow(/NOT_FOUND|INVALID_ARGUMENT/);
  expect(await admin('ListRevocations', {})).toEqual([]);
});

it('revocations of invented principals leave space for that of the thief', async () => {
  const stolen = await newUser(ROOT, 'alice');
  const flood = async (): Promise<void> => {
    for (let n = 0; ; n += 1) {
      const principal = `AROA${String(n).padStart(17, '0')}`;
      await admin('RevokePrincipal', { principal, subject: 's'.repeat(255) });
    }
  };
  // Eight large documents stand for the first 4,000 revocations.
  for (let n = 0; n < 8; n += 1) {
    const filler = { name: `filler/${n}`, document: '1'.repeat(262_000), expected: null };
    await gateway.metadata.root('SetDocument', { ...filler, account: 'revocations/other' });
  }
  await expect(flood()).rejects.toThrow('with --data');
  await admin('RevokePrincipal', { principal: stolen.accessKeyId });
  expect(await working({ stolen })).toEqual([]);
});

it('finds a stolen key that the thief has rotated away', async () => {
  let keys = await newUser(ROOT, 'alice');
  const principal = keys.accessKeyId;
  for (let n = 0; n < 10; n += 1) {
    const AccessKeyId = keys.accessKeyId;
    keys = await newKey(keys, 'alice');
    await iam(keys).deleteAccessKey({ UserName: 'alice', AccessKeyId });
  }
  await admin('RevokePrincipal', { principal });
  expect(await working({ keys })).toEqual([]);
});

it('finds a deleted user, and does not mistake a new one of that name for it', async () => {
  const UserName = 'alice';
  const stolen = await newUser(ROOT, UserName);
  const back = await newUser(await session(stolen), 'back');
  const { Arn, UserId } = (await iam(back).getUser({ UserName })).User!;
  await iam(back).deleteAccessKey({ UserName, AccessKeyId: stolen.accessKeyId });
  await iam(back).detachUserPolicy({ UserName, PolicyArn });
  await iam(back).deleteUser({ UserName });
  expect((await admin('RevokePrincipal', { principal: Arn!, dryRun: true })).id).toBe(UserId);
  await iam(back).createUser({ UserName });
  await expect(admin('RevokePrincipal', { principal: Arn! })).rejects.toThrow(UserId);
  await admin('RevokePrincipal', { principal: stolen.accessKeyId });
  expect(await working({ back })).toEqual([]);
});

it('undoes revocations after the reinstatement, and keeps earlier and later ones', async () => {
  const stolen = await newUser(ROOT, 'alice');
  const principal = stolen.accessKeyId;
  const revokeAndReinstate = async () => {
    await admin('RevokePrincipal', { principal });
    await admin('ReinstatePrincipal', { principal });
  };
  await revokeAndReinstate();
  const own = await newKey(ROOT, 'alice');
  const all = { stolen, own, app: await newUser(own, 'app') };
  const since = new Date().toISOString();
  await revokeAndReinstate();
  await admin('ReinstatePrincipal', { principal, undo: true }, false);
  await admin('ReinstatePrincipal', { principal, undo: true }, false);
  expect(await working(all)).toEqual(['own', 'app']);

  const later = await newUser(own, 'later');
  await revokeAndReinstate();
  await revokeAndReinstate();
  expect(await working({ ...all, later })).toEqual([]);
  await admin('ReinstatePrincipal', { principal, undo: true, since }, false);
  expect(await working({ ...all, later })).toEqual(['own', 'app', 'later']);
});

it.each([{}, { rootAccessKeyId: 'GUESSED', isRootAccessKeyUnproven: true }])(
  'does not revoke the root without knowing its key: %j',
  async (settings) => {
    const cluster = { ...accessTo(gateway.metadata, systemClock), ...settings };
    await expect(
      callOperation(cluster, 'RevokePrincipal', { principal: 'root', yes: true }),
    ).rejects.toThrow('root credentials');
    expect(await working({ ROOT })).toEqual(['ROOT']);
  },
);

it('ends a console sign-in, also after the reinstatement', async () => {
  const { accessKeyId, secretAccessKey: secretKey } = await newUser(ROOT, 'alice');
  const url = `http://127.0.0.1:${gateway.service.consolePort}/_console`;
  const headers = { 'x-azimuth-browser': 'b'.repeat(32) };
  const body = JSON.stringify({ accessKeyId, secretKey });
  const signIn = () => fetch(`${url}/session`, { method: 'POST', headers, body });
  const [cookie = ''] = (await signIn()).headers.get('set-cookie')!.split(';');
  const list = () => fetch(`${url}/call?target=/`, { headers: { ...headers, cookie } });
  expect((await list()).status).toBe(200);
  for (const operation of ['RevokePrincipal', 'ReinstatePrincipal'] as const) {
    await admin(operation, { principal: accessKeyId });
    expect([(await list()).status, (await signIn()).status]).toEqual([401, 401]);
  }
});
