/** Index groups split and move over twelve real servers, under load and faults. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import { seededRandom } from '@azimuth/common';
import { freePort, runProgram, ServerProcess } from '@azimuth/testkit';

import { ZONE_LOSS } from '../../../packages/game-day/src/scenario';
import { pause, soon } from '../eventually';
import { Workload } from '../workload';
import { runServerGameDay } from './server-game-day';
import type { ServerScenario } from './server-game-day';

const KEYS = { accessKey: 'twelvetest', secretKey: 'a secret for these tests' };
const ZONES = ['a', 'b', 'c'];
const BUCKET = 'things';
const GROUPS = 4;
const SEED = Number(process.env['AZIMUTH_SEED'] ?? 1_212);
const WAIT_MS = 200_000;

interface Node {
  readonly nodeId: string;
  readonly zone: string;
  readonly port: number;
  readonly state: string;
  readonly groups?: readonly string[];
  readonly votesIn: readonly string[];
}

const directory = mkdtempSync(join(tmpdir(), 'azimuth-twelve-'));
const env: Record<string, string> = {
  AZIMUTH_ACCESS_KEY: KEYS.accessKey,
  AZIMUTH_SECRET_KEY: KEYS.secretKey,
  AZIMUTH_GARBAGE_GRACE_MS: '5000',
  AZIMUTH_BACKUP_TRANQUILITY: '0',
};
const random = seededRandom(SEED);
let servers: readonly ServerProcess[];
let first: ServerProcess;
let workload: Workload;

const zoneOf = (server: ServerProcess): string => ZONES[servers.indexOf(server) % ZONES.length]!;
const inZone = (zone: string) => servers.filter((server) => zoneOf(server) === zone);
const serverOf = ({ port }: Node) => servers.findLast((server) => server.port <= port)!;
const endpoint = () => ({ endpoint: `http://${first.address}`, ...KEYS });
const s3 = () =>
  new S3({
    endpoint: endpoint().endpoint,
    region: 'us-east-1',
    forcePathStyle: true,
    maxAttempts: 10,
    credentials: { accessKeyId: KEYS.accessKey, secretAccessKey: KEYS.secretKey },
  });
const azimuth = (...args: string[]) => runProgram([...args, '--data', first.data], env);
const kill = (some: readonly ServerProcess[]) => Promise.all(some.map((s) => s.stop('SIGKILL')));

/** Starts a server. Most get no gateway, because twelve full servers need more than two cores. */
function startOne(server: ServerProcess): Promise<void> {
  const roles = servers.indexOf(server) < ZONES.length ? [] : ['--roles', 'metadata,storage'];
  const cluster = server === first ? [] : ['--join', first.address];
  return server.start(['--zone', zoneOf(server), ...cluster, ...roles], env);
}

async function start(some: readonly ServerProcess[]): Promise<void> {
  for (const server of some) await startOne(server);
}

let hasFailed = false;

/** Declares a test that continues with the cluster state of the previous one. */
function step(name: string, run: () => Promise<void>): void {
  it(
    name,
    async () => {
      if (hasFailed) throw new Error('an earlier step has failed');
      hasFailed = true;
      await run();
      hasFailed = false;
    },
    3 * WAIT_MS,
  );
}

/** Waits until the nodes pass `check`. */
function nodesOnce(check: (nodes: readonly Node[]) => void): Promise<readonly Node[]> {
  return soon(WAIT_MS, async () => {
    await pause(2_000);
    const nodes = JSON.parse(await azimuth('metadata', 'list', '--json')) as Node[];
    check(nodes);
    return nodes;
  });
}

/** Each server has one index group, and no file of another. */
function expectSpread(nodes: readonly Node[]): void {
  expect(nodes).toHaveLength(servers.length);
  for (const node of nodes) {
    expect(node.groups).toHaveLength(1);
    expect(node.votesIn.filter((group) => group !== 'root')).toEqual(node.groups);
    const files = readdirSync(join(serverOf(node).data, 'metadata', 'snapshots'));
    expect(files.sort()).toEqual([...node.groups!, 'root']);
  }
}

async function expectAllObjects(): Promise<void> {
  expect(await workload.verify()).toBeGreaterThan(10);
  expect(workload.violations).toEqual([]);
}

/** Starts a split into `to` index groups, and resolves at a random moment during it. */
async function beginSplit(to: number): Promise<void> {
  await azimuth('metadata', 'split', '--to', `${to}`, '--no-wait');
  await pause(random.below(1_500));
}

/** Resolves when further servers have been chosen for the groups. */
async function beginMove(to: number): Promise<void> {
  await beginSplit(to);
  await nodesOnce((nodes) =>
    expect(nodes.filter(({ groups }) => groups?.length).length).toBeGreaterThan(3 * (to - 1)),
  );
}

function scenarios(): ServerScenario[] {
  const killing = (some: readonly ServerProcess[]) => ({
    inject: () => kill(some),
    heal: () => Promise.all(some.map(startOne)),
    outageMsMax: some === servers ? null : ZONE_LOSS,
  });
  const freezing = (some: readonly ServerProcess[]) => ({
    inject: () => some.forEach((server) => server.signal('SIGSTOP')),
    heal: () => some.forEach((server) => server.signal('SIGCONT')),
    outageMsMax: ZONE_LOSS,
  });
  return [
    { name: 'zone-kill in a split', prepare: () => beginSplit(2), ...killing(inZone('a')) },
    { name: 'zone-freeze in a move', prepare: () => beginMove(3), ...freezing(inZone('b')) },
    { name: 'power-loss in a move', prepare: () => beginMove(GROUPS), ...killing(servers) },
    { name: 'zone-kill', prepare: () => nodesOnce(expectSpread), ...killing(inZone('c')) },
  ];
}

async function empty(Bucket: string): Promise<void> {
  const client = s3();
  const { Uploads = [] } = await client.listMultipartUploads({ Bucket });
  for (const { Key, UploadId } of Uploads)
    await client.abortMultipartUpload({ Bucket, Key, UploadId });
  for (;;) {
    const { Versions = [] } = await client.listObjectVersions({ Bucket });
    if (Versions.length === 0) return;
    for (const { Key, VersionId } of Versions)
      await client.deleteObject({ Bucket, Key, VersionId });
  }
}

beforeAll(async () => {
  const port = await freePort(72);
  servers = Array.from(
    { length: 12 },
    (_, n) => new ServerProcess(join(directory, `${n}`), port + 6 * n),
  );
  first = servers[0]!;
  await startOne(first);
  env['AZIMUTH_CLUSTER_SECRET'] = readFileSync(join(first.data, 'cluster-secret'), 'utf8').trim();
  await azimuth('backup', 'configure', '--every', '0');
  await start(servers.slice(1));
  await s3().createBucket({ Bucket: BUCKET });
  workload = new Workload(endpoint(), BUCKET, SEED);
}, WAIT_MS);

afterAll(async () => {
  await workload.stop();
  await kill(servers);
  rmSync(directory, { recursive: true, force: true });
});

describe(`twelve servers (AZIMUTH_SEED=${SEED})`, () => {
  step('with one index group, only three of them are metadata nodes', async () => {
    await nodesOnce((nodes) =>
      expect(nodes.map(({ state }) => state)).toEqual(ZONES.map(() => 'voter')),
    );
  });

  step("groups split and get their own hosts, under the game day's load and faults", async () => {
    workload.start(1);
    await workload.advance(30);
    await workload.stop();
    const gateways = servers.slice(0, ZONES.length);
    expect(await runServerGameDay(gateways, env, SEED, scenarios())).toBe(true);
    await nodesOnce(expectSpread);
    await expectAllObjects();
  });

  step('status names the group that has lost two of its hosts', async () => {
    const nodes = await nodesOnce(expectSpread);
    const hostsOf = (group: string) =>
      nodes.filter((n) => n.state === 'host' && n.groups?.[0] === group && n.zone !== 'a');
    const group = nodes
      .map(({ groups }) => groups![0]!)
      .find((each) => hostsOf(each).length === 2)!;
    await kill(hostsOf(group).map(serverOf));
    // Without a quorum, the command exits with an error.
    const outputOf = (error: unknown) => ((error as Error).cause as { stdout: string }).stdout;
    await soon(60_000, async () =>
      expect(await azimuth('status').catch(outputOf)).toContain(`${group} has no quorum`),
    );
    await start(hostsOf(group).map(serverOf));
  });

  step('a backup has all groups, from several nodes', async () => {
    await nodesOnce(expectSpread);
    const place = join(directory, 'backup');
    expect(await azimuth('backup', 'create', '--to', place, '--keep', '0')).toContain(
      'took and verified',
    );
  });

  step(
    'after the loss of the metadata of two zones, one server gathers the groups of the third',
    async () => {
      await kill(servers);
      const others = inZone('a')
        .slice(1)
        .map(({ data }) => join(data, 'metadata'));
      await expect(azimuth('metadata', 'recover', '--yes')).rejects.toThrow('--from');
      expect(await azimuth('metadata', 'recover', '--yes', '--from', ...others)).toContain(
        'is copied from',
      );
      await start(servers);
      await nodesOnce(expectSpread);
      await expectAllObjects();
      await azimuth('recovery', 'finish');
    },
  );

  step('a host takes the seat of a lost voter, and its groups', async () => {
    const lost = (await nodesOnce(expectSpread)).find(
      (n) => n.state === 'voter' && n.zone === 'c',
    )!;
    await kill([serverOf(lost)]);
    await azimuth('metadata', 'remove', lost.nodeId);
    await nodesOnce((nodes) => {
      const ofZone = nodes.filter(({ zone }) => zone === 'c');
      expect(ofZone.map(({ state }) => state).sort()).toEqual(['host', 'host', 'voter']);
      expect(ofZone.flatMap(({ votesIn }) => votesIn)).toHaveLength(GROUPS + 1);
    });
    await start([serverOf(lost)]);
    await expectAllObjects();
  });

  step('no group takes a blob for an orphan, and no shard outlives its object', async () => {
    // No upload is in progress, so garbage collection may safely consider blobs of any age.
    await kill(servers);
    Object.assign(env, { AZIMUTH_ORPHAN_AGE_MIN_MS: '10000', AZIMUTH_ORPHAN_INTERVAL_MS: '10000' });
    await Promise.all(servers.map(startOne));
    const { Buckets = [] } = await s3().listBuckets();
    for (const { Name = '' } of Buckets) if (Name !== BUCKET) await empty(Name);
    await pause(60_000);
    await expectAllObjects();

    await empty(BUCKET);
    // A slot may have moved since the last search for strays, and the next is due only in an hour.
    await kill(servers);
    await Promise.all(servers.map(startOne));
    await soon(WAIT_MS, async () => {
      await pause(2_000);
      const { storage, ...status } = await first.status();
      expect(status).toMatchObject({ shardsMissing: 0, backlog: { garbageEntries: 0 } });
      const counts = storage.flatMap(({ disks }) => disks.map(({ shardCount }) => shardCount));
      expect(counts).toEqual(counts.map(() => 0));
    });
  });
});
