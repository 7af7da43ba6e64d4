/** Three real servers bootstrap with the erasure profile 2+1, get more disks, and change to 4+2. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { CreateBucketCommand } from '@aws-sdk/client-s3';
import { freePort, runProgram, ServerProcess } from '@azimuth/testkit';

import { eventually, pause, soon } from '../eventually';
import { StoredObjects } from '../stored-objects';
import { makeClient } from '../workload';

const KEYS = { accessKey: 'profiletest', secretKey: 'a secret for these tests' };
const ROOT = {
  AZIMUTH_ACCESS_KEY: KEYS.accessKey,
  AZIMUTH_SECRET_KEY: KEYS.secretKey,
};
const SIZES = [100, 20_000, 300_000, 1_300_000, 5_000_000];
/** Disks per server: enough that the leader runs the placement planner on a separate thread. */
const DISKS = 9;

let directory: string;
let servers: readonly ServerProcess[];

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'azimuth-profile-'));
  const port = await freePort(18);
  servers = [0, 1, 2].map((n) => new ServerProcess(join(directory, `${n}`), port + 6 * n));
});

afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop('SIGKILL')));
  rmSync(directory, { recursive: true, force: true });
});

const endpointOf = ({ address }: ServerProcess) => ({ endpoint: `http://${address}`, ...KEYS });

function disksOf({ data }: ServerProcess, count: number): string[] {
  return ['--disks', Array.from({ length: count }, (_, at) => `${data}-disk${at}`).join()];
}

it('converts old objects to a new profile, waits during a pause, and survives a zone', async () => {
  const [first, second, third] = servers as [ServerProcess, ServerProcess, ServerProcess];
  await first.start(['--zone', 'a', ...disksOf(first, 1)], ROOT);
  const secret = readFileSync(join(first.data, 'cluster-secret'), 'utf8').trim();
  const env = { ...ROOT, AZIMUTH_CLUSTER_SECRET: secret };
  const azimuth = (...args: string[]) => runProgram([...args, '--data', third.data], env);
  const isWhole = (): Promise<void> =>
    soon(120_000, async () => {
      await pause(1_000);
      expect(await third.status()).toMatchObject({
        durability: { survives: 'any one zone' },
        metadata: [{ state: 'voter' }, { state: 'voter' }, { state: 'voter' }],
        placementGroups: { degraded: 0 },
      });
    });
  await second.start(['--zone', 'b', '--join', first.address, ...disksOf(second, 1)], env);
  await third.start(['--zone', 'c', '--join', first.address, ...disksOf(third, 1)], env);
  await isWhole();

  const [objects, client] = [new StoredObjects('photos'), makeClient(endpointOf(third), 10)];
  await client.send(new CreateBucketCommand({ Bucket: objects.bucket }));
  const write = async (prefix: string): Promise<void> => {
    for (const size of SIZES) await objects.put(client, `${prefix}/${size}`, size);
  };
  const explain = (key: string) => azimuth('explain', `s3://${objects.bucket}/${key}`);
  for (const prefix of ['old1', 'old2', 'old3', 'old4']) await write(prefix);
  await expect(azimuth('profile', 'set', '4+2')).rejects.toThrow('too few disks');

  for (const server of servers) {
    await server.stop('SIGTERM');
    await server.start(disksOf(server, DISKS), env);
  }
  await isWhole();
  expect(await azimuth('profile', 'preview', '4+2')).toMatch(/groups with 25\.\d MiB of objects/);

  await azimuth('jobs', 'pause', 'convert');
  await azimuth('profile', 'set', '4+2');
  await eventually('new objects get 4+2', 60_000, async () => {
    await write('new');
    return (await explain('new/5000000')).includes('4+2');
  });
  await pause(12_000);
  expect(await azimuth('profile')).toMatch(/to convert: .* \(paused\)/);
  expect(await explain('old1/5000000')).toContain('2+1');

  await azimuth('jobs', 'resume', 'convert');
  expect(await azimuth('profile', 'set', '4+2', '--wait')).toContain('have the profile 4+2');
  for (const key of objects.keys.filter((each) => /old.\/\d{6}/.test(each))) {
    const text = await explain(key);
    expect([key, text.includes('4+2'), text.includes('2+1')]).toEqual([key, true, false]);
  }
  expect(await objects.mismatches(endpointOf(third))).toEqual([]);

  await first.stop('SIGKILL');
  await write('outage');
  expect(await objects.mismatches(endpointOf(second))).toEqual([]);
  for (const { output } of servers) expect(output).not.toContain('thread of the planner failed');
  client.destroy();
}, 480_000);
