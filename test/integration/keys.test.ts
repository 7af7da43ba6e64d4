/** The secrets of a real server: what its directory gives away, and what a wrong key does. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { IAM } from '@aws-sdk/client-iam';
import { STS } from '@aws-sdk/client-sts';
import { freePort, ServerProcess } from '@azimuth/testkit';

import { soon } from '../chaos/eventually';
import { ROOT_KEYS, SingleServer } from './single-server';

const [OLD, NEW] = [randomBytes(32).toString('base64'), randomBytes(32).toString('base64')];
const withKey = (...keys: string[]) => ({ AZIMUTH_ROOT_KEY: keys.join() });
const [Bucket, Key, Body] = ['vault', 'k', 'the content of an object'];

interface Credentials {
  readonly AccessKeyId?: string | undefined;
  readonly SecretAccessKey?: string | undefined;
  readonly SessionToken?: string | undefined;
}

let server: SingleServer;
let alice: Credentials;

function settings({ AccessKeyId = '', SecretAccessKey = '', SessionToken = '' }: Credentials) {
  return {
    endpoint: `http://${server.process.address}`,
    region: ROOT_KEYS.region,
    maxAttempts: 1,
    credentials: {
      accessKeyId: AccessKeyId,
      secretAccessKey: SecretAccessKey,
      sessionToken: SessionToken,
    },
  };
}

const newSession = async () => (await new STS(settings(alice)).getSessionToken({})).Credentials!;
const statusOf = (credentials: Credentials) =>
  new STS(settings(credentials)).getCallerIdentity({}).then(
    () => 200,
    (error: unknown) =>
      (error as { $metadata: { httpStatusCode: number } }).$metadata.httpStatusCode,
  );

function foundIn(data: string, texts: readonly string[]): string[] {
  const files = readdirSync(data, { recursive: true, encoding: 'utf8' })
    .filter((name) => statSync(join(data, name)).isFile())
    .map((name) => readFileSync(join(data, name)));
  return texts.filter((text) => files.some((file) => file.includes(text)));
}

beforeAll(async () => {
  server = await SingleServer.start(withKey(OLD));
  const iam = new IAM(
    settings({ AccessKeyId: ROOT_KEYS.accessKey, SecretAccessKey: ROOT_KEYS.secretKey }),
  );
  await iam.createUser({ UserName: 'alice' });
  alice = (await iam.createAccessKey({ UserName: 'alice' })).AccessKey!;
  await server.s3.createBucket({ Bucket });
  await server.s3.putObject({ Bucket, Key, Body });
});

afterAll(() => server.remove());

it('keeps no secret in its directory when the root key is elsewhere', async () => {
  const password = randomBytes(12).toString('hex');
  await server.azimuth(
    'notification',
    'target',
    'set',
    'q',
    '--url',
    `redis://u:${password}@localhost`,
  );
  const secrets = [
    await server.azimuth('server', 'cluster-secret'),
    (await newSession()).SecretAccessKey!,
    alice.SecretAccessKey!,
    ROOT_KEYS.secretKey,
    password,
    OLD,
    Body,
    'PRIVATE KEY',
  ];
  // The id of the access key proves that the scan sees the records of identities.
  expect(foundIn(server.process.data, [alice.AccessKeyId!, ...secrets])).toEqual([
    alice.AccessKeyId,
  ]);
  await expect(server.azimuthWith({ AZIMUTH_ROOT_KEY: undefined }, 'status')).rejects.toThrow(
    'the root key is missing',
  );
});

it('prints no key that the server does not use', async () => {
  const AZIMUTH_CLUSTER_SECRET = await server.azimuth('server', 'cluster-secret');
  const shell = {
    AZIMUTH_CLUSTER_SECRET,
    AZIMUTH_ROOT_KEY: undefined,
    AZIMUTH_SECRET_KEY: undefined,
  };

  await expect(server.azimuthWith(shell, 'server', 'root-key')).rejects.toThrow(
    'needs the root key',
  );
  await expect(server.azimuthWith(shell, 'server', 'credentials')).rejects.toThrow(
    'other root credentials',
  );
  expect(await server.azimuth('server', 'root-key')).toBe(OLD);
  expect(JSON.parse(await server.azimuth('server', 'root-key', '--json'))).toEqual({
    rootKey: OLD,
  });
});

it('ends all sessions with the token key', async () => {
  const session = await newSession();
  await server.azimuth('kms', 'rotate-token-key');

  await soon(5_000, async () => expect(await statusOf(session)).toBe(403));
  expect(await statusOf(await newSession())).toBe(200);
});

it('changes the root key only when the servers have it, and shows a step that was left out', async () => {
  const session = await newSession();
  await expect(server.azimuthWith(withKey(NEW, OLD), 'kms', 'reseal')).rejects.toThrow(
    'is not in the settings of',
  );
  await server.restart(withKey(NEW, OLD));

  const early = server.restart(withKey(NEW)).catch(() => 'never ready');
  await soon(20_000, async () => {
    const response = await fetch(`http://127.0.0.1:${server.process.port + 4}/readyz`);
    expect(await response.text()).toContain('kms reseal');
  });
  await soon(10_000, () => expect(server.azimuth('status')).rejects.toThrow('WRONG ROOT KEY'));
  expect([await statusOf(alice), await statusOf(session)]).toEqual([503, 503]);
  await server.process.stop('SIGKILL');
  expect(await early).toBe('never ready');

  await server.restart(withKey(NEW, OLD));
  await server.azimuth('kms', 'reseal');
  expect(await statusOf(session)).toBe(200);
  await server.restart(withKey(NEW), 'SIGKILL');
  expect(String(await server.read(Bucket, Key))).toBe(Body);
  expect([await statusOf(alice), await statusOf(session)]).toEqual([200, 403]);
});

it('gives the directory of a storage server no rights', async () => {
  const secret = await server.azimuth('server', 'cluster-secret');
  const storage = new ServerProcess(join(server.directory, 'storage'), await freePort(6));
  const args = ['--roles', 'storage', '--join', server.process.address];
  const file = join(storage.data, 'cluster-secret');
  mkdirSync(storage.data);
  writeFileSync(file, secret);
  await expect(storage.start(args)).rejects.toThrow('must not keep the cluster secret');

  renameSync(file, `${storage.data}.secret`);
  await storage.start(args, { AZIMUTH_CLUSTER_SECRET: `file:${storage.data}.secret` });
  await storage.stop('SIGKILL');
  expect(foundIn(storage.data, ['clusterId', secret, 'PRIVATE KEY'])).toEqual(['clusterId']);
  await expect(server.azimuth('status', '--data', storage.data)).rejects.toThrow(
    'secret is missing',
  );
});
