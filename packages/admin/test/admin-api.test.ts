import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IAM } from '@aws-sdk/client-iam';
import { AdminClient } from '@azimuth/admin';
import type { OperationName } from '@azimuth/admin';
import { systemClock, systemNetwork } from '@azimuth/common';
import type { StoreError } from '@azimuth/common';

import { CLUSTER_REGION, ClusterGateway, ROOT } from '../../gateway/test/support/cluster-gateway';
import type { Keys } from '../../gateway/test/support/cluster-gateway';
import { callOperation, OPERATIONS } from '../src/operations';
import { accessTo } from './memory-cluster';

const NAMES = [...OPERATIONS.keys()] as OperationName[];
const TENANT = { accessKeyId: 'TENANTROOTKEY0001', secretAccessKey: 'a secret of the tenant' };
const directory = mkdtempSync(join(tmpdir(), 'azimuth-admin-api-'));
const commands: string[] = [];
let gateway: ClusterGateway;

beforeAll(async () => {
  const identitiesFile = join(directory, 'identities.json');
  const keys = [{ accessKey: TENANT.accessKeyId, secretKey: TENANT.secretAccessKey }];
  const tenant = { id: '111122223333', canonicalId: 'a'.repeat(64), displayName: 'tenant', keys };
  writeFileSync(identitiesFile, JSON.stringify({ accounts: [tenant] }));
  gateway = await ClusterGateway.start(
    { identitiesFile },
    ({ command }) => commands.push(command.name),
    (metadata) => accessTo(metadata, systemClock),
  );
});

afterAll(async () => {
  await gateway.close();
  rmSync(directory, { recursive: true });
});

async function call(
  keys: Keys,
  name: OperationName,
  input: object,
  clock = systemClock,
): Promise<unknown> {
  const { accessKeyId: accessKey, secretAccessKey: secretKey } = keys;
  const endpoint = { url: gateway.url, region: CLUSTER_REGION, accessKey, secretKey };
  const client = new AdminClient(endpoint, { network: systemNetwork, clock });
  return client.call(name, input).finally(() => client.close());
}

/** Calls an operation with invalid input. The error code shows whether it was authorized. */
function attempt(keys: Keys, name: OperationName): Promise<unknown> {
  return call(keys, name, { unknown: true }).catch((error: unknown) => (error as StoreError).code);
}

async function permitted(keys: Keys): Promise<OperationName[]> {
  const found: OperationName[] = [];
  for (const name of NAMES) {
    const code = await attempt(keys, name);
    if (code === 'INVALID_ARGUMENT') found.push(name);
    else expect([name, code]).toEqual([name, 'PERMISSION_DENIED']);
  }
  return found;
}

async function newUser(UserName: string, policy?: string, root: Keys = ROOT): Promise<Keys> {
  const iam = new IAM(gateway.settings(root));
  await iam.createUser({ UserName });
  if (policy !== undefined)
    await iam.attachUserPolicy({ UserName, PolicyArn: `arn:aws:iam::aws:policy/${policy}` });
  const { AccessKeyId, SecretAccessKey } = (await iam.createAccessKey({ UserName })).AccessKey!;
  iam.destroy();
  return { accessKeyId: AccessKeyId!, secretAccessKey: SecretAccessKey! };
}

describe('each operation needs its own permission', () => {
  let user: Keys;
  let iam: IAM;
  const grant = (statement: object) =>
    iam.putUserPolicy({
      UserName: 'someone',
      PolicyName: 'own',
      PolicyDocument: JSON.stringify({
        Version: '2012-10-17',
        Statement: [{ Effect: 'Allow', Resource: '*', ...statement }],
      }),
    });

  beforeAll(async () => {
    user = await newUser('someone');
    iam = new IAM(gateway.settings(ROOT));
  });
  afterAll(() => iam.destroy());

  it.each(NAMES)('%s', async (name) => {
    await grant({ NotAction: `admin:${name}` });
    expect(await attempt(user, name)).toBe('PERMISSION_DENIED');
    await grant({ Action: `admin:${name}` });
    expect(await attempt(user, name)).toBe('INVALID_ARGUMENT');
  });
});

it('gives a tenant none, whatever its own policies say', async () => {
  expect(await permitted(TENANT)).toEqual([]);
  expect(await permitted(await newUser('eve', 'AzimuthOperator', TENANT))).toEqual([]);
});

it('gives a read-only operator exactly the operations that change nothing', async () => {
  expect(await permitted(await newUser('reader', 'AzimuthReadOnlyOperator'))).toEqual(
    NAMES.filter((name) => OPERATIONS.get(name)!.isReadOnly),
  );
  expect(await permitted(await newUser('operator', 'AzimuthOperator'))).toEqual(NAMES);
});

it('refuses a call without a good signature, and changes nothing', async () => {
  const url = `${gateway.url}/_azimuth/admin/PauseJob`;
  const input = { name: 'lifecycle' };
  commands.length = 0;
  expect((await fetch(url, { method: 'POST', body: JSON.stringify(input) })).status).toBe(403);
  await expect(call({ ...ROOT, secretAccessKey: 'wrong' }, 'PauseJob', input)).rejects.toThrow(
    'UNAUTHENTICATED',
  );
  expect(commands).toEqual([]);
  await call(ROOT, 'PauseJob', input);
  expect(commands).toHaveLength(1);
});

it('blames a wrong clock, and not the secret key, here and in IAM', async () => {
  const systemClockOffset = -16 * 60_000;
  const late = { ...systemClock, wallMs: () => Date.now() + systemClockOffset };
  const iam = new IAM({ ...gateway.settings(ROOT), systemClockOffset, maxAttempts: 1 });
  await expect(call(ROOT, 'ListJobs', {}, late)).rejects.toThrow('the request time');
  await expect(iam.listUsers().finally(() => iam.destroy())).rejects.toMatchObject({
    name: 'SignatureDoesNotMatch',
    message: expect.stringContaining('the request time') as string,
  });
});

it('tells nobody about requests without the root key', async () => {
  const body = JSON.stringify({ question: { kind: 'activity', fromSlot: 0 } });
  expect((await fetch(`${gateway.url}/_azimuth/peer`, { method: 'POST', body })).status).toBe(403);
});

it('describes each operation in its OpenAPI document', async () => {
  const response = await fetch(`${gateway.url}/_azimuth/admin/openapi.json`);
  const { paths } = (await response.json()) as { paths: object };
  const described = Object.keys(paths).map((path) => path.split('/').at(-1));
  expect(described).toEqual(NAMES.filter((name) => !OPERATIONS.get(name)!.needsLocalCaller));
});

it('lets not even the root end a recovery window at once, or purge it', async () => {
  await gateway.metadata.root('RaiseApplyVersion', { applyVersion: 28 });
  await call(ROOT, 'SetDefaultRecoveryWindow', { days: 14 });
  await call(ROOT, 'SetDefaultRecoveryWindow', { days: 0, yes: true });
  expect(await call(ROOT, 'ListRecoveryWindows', {})).toMatchObject({
    defaultDays: 14,
    defaultPending: { days: 0 },
  });
  await expect(call(ROOT, 'PurgeKey', { bucket: 'photos', key: 'cat' })).rejects.toThrow('--data');
});

it('lets only a local caller choose the directory of the audit trail', async () => {
  const input = { directory: join(directory, 'trail') };
  await expect(call(ROOT, 'SetAuditTrail', input)).rejects.toThrow('with --data');
  await callOperation(accessTo(gateway.metadata, systemClock), 'SetAuditTrail', input);
  await call(ROOT, 'SetAuditTrail', { ...input, dataEvents: 'writes' });
  const outside = { directory: `${input.directory}/..` };
  await expect(call(ROOT, 'SetAuditTrail', outside)).rejects.toThrow('with --data');
});
