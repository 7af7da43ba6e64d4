/**
 * Three servers go to a build with a higher apply version, one at a time and under load. The older
 * build is this one with a lower number, unless `OLDER_PROGRAM` names a real `azimuth.js`.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import { freePort, PROGRAM, ServerProcess } from '@azimuth/testkit';

import { APPLY_VERSION } from '../../../packages/catalog/src/group-state-machine';
import { otherBuild } from '../../formats/other-build';
import { eventually, pause, soon } from '../eventually';

const Bucket = 'upgraded';
const SIZES = [100, 20_000, 300_000];
/** What the Helm chart of 1.0 writes, and settings that now belong to sections. */
const SETTINGS_OF_1_0 = {
  drainMs: 30_000,
  lameDuckMs: 5_000,
  profile: '2+1',
  region: 'us-east-1',
  otherRegions: ['eu-west-1'],
  scrubPeriodMs: 86_400_000,
  // Release 1.0 ignores `consolePort`. Three servers on one machine could not share the port.
  consolePort: 9_443,
};
const credentials = { accessKeyId: 'servertest', secretAccessKey: 'a secret for these tests' };
const directory = mkdtempSync(join(tmpdir(), 'azimuth-upgrade-'));
const settingsFile = join(directory, 'settings.json');
const written = new Map<string, Buffer>();
let servers: readonly ServerProcess[];
let env: Record<string, string>;

beforeAll(async () => {
  writeFileSync(settingsFile, JSON.stringify(SETTINGS_OF_1_0));
  const port = await freePort(18);
  servers = [0, 1, 2].map((n) => new ServerProcess(join(directory, `${n}`), port + 6 * n));
  env = {
    AZIMUTH_ACCESS_KEY: credentials.accessKeyId,
    AZIMUTH_SECRET_KEY: credentials.secretAccessKey,
    AZIMUTH_CLUSTER_SECRET: randomBytes(32).toString('hex'),
    AZIMUTH_JOIN: servers.map(({ address }) => address).join(),
  };
});

afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop('SIGKILL')));
  rmSync(directory, { recursive: true, force: true });
});

const clientOf = ({ address }: ServerProcess): S3 =>
  new S3({ endpoint: `http://${address}`, region: 'us-east-1', credentials: { ...credentials } });

async function restart(server: ServerProcess, program: string): Promise<void> {
  await server.stop('SIGTERM');
  server.program = program;
  await server.start(['--config', settingsFile, '--zone', `z${servers.indexOf(server)}`], env);
}

function waitUntilZoneSafe(): Promise<void> {
  return soon(90_000, async () => {
    await pause(750);
    expect(await servers[0]!.status()).toMatchObject({
      durability: { survives: 'any one zone' },
      metadata: [{ state: 'voter' }, { state: 'voter' }, { state: 'voter' }],
      shardsMissing: 0,
    });
  });
}

/** Restarts `server` with `program`. No write through another server may fail meanwhile. */
async function restartUnderLoad(server: ServerProcess, program: string): Promise<void> {
  const s3 = clientOf(servers[(servers.indexOf(server) + 1) % servers.length]!);
  const done = new AbortController();
  const write = async (): Promise<void> => {
    while (!done.signal.aborted) {
      const [Key, Body] = [`${written.size}`, randomBytes(SIZES[written.size % SIZES.length]!)];
      await Promise.all([s3.putObject({ Bucket, Key, Body }), pause(100)]);
      written.set(Key, Body);
    }
  };
  const restarted = restart(server, program).then(waitUntilZoneSafe);
  await Promise.all([write(), restarted.finally(() => done.abort())]);
}

function knownApplyVersion({ data }: ServerProcess): unknown {
  const text = readFileSync(join(data, 'server.json'), 'utf8');
  return (JSON.parse(text) as { applyVersion?: number }).applyVersion;
}

it('loses no request, and can go back until the last server has the new build', async () => {
  const older =
    process.env['OLDER_PROGRAM'] ??
    otherBuild(join(directory, 'older'), 'APPLY_VERSION', (version) => version - 1);
  const first = servers[0]!;
  await Promise.all(servers.map((server) => restart(server, older)));
  await waitUntilZoneSafe();
  await clientOf(first).createBucket({ Bucket });

  await restartUnderLoad(first, PROGRAM);
  await restartUnderLoad(first, older);
  for (const server of servers) await restartUnderLoad(server, PROGRAM);
  await eventually('each server knows of the upgrade', 60_000, () =>
    servers.every((server) => knownApplyVersion(server) === APPLY_VERSION),
  );

  await expect(restart(first, older)).rejects.toThrow('the cluster is from a newer release');
  await restart(first, PROGRAM);
  for (const server of servers) {
    const s3 = clientOf(server);
    for (const [Key, bytes] of written) {
      const { Body } = await s3.getObject({ Bucket, Key });
      expect([Key, bytes.equals(await Body!.transformToByteArray())]).toEqual([Key, true]);
    }
  }
}, 400_000);
