/** Index groups split and move over twelve real servers, under load and faults. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import {
  CreateBucketCommand,
  DeleteObjectCommand,
  paginateListObjectsV2,
} from '@aws-sdk/client-s3';
import { freePort, runProgram, ServerProcess } from '@azimuth/testkit';

import { pause, soon } from '../eventually';
import { makeClient, Workload } from '../workload';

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
let servers: readonly ServerProcess[];
let first: ServerProcess;
let workload: Workload;

const zoneOf = (server: ServerProcess): string => ZONES[servers.indexOf(server) % ZONES.length]!;
const inZone = (zone: string) => servers.filter((server) => zoneOf(server) === zone);
const serverOf = ({ port }: Node) => servers.findLast((server) => server.port <= port)!;
const endpoint = () => ({ endpoint: `http://${first.address}`, ...KEYS });
const azimuth = (...args: string[]) => runProgram([...args, '--data', first.data], env);
const kill = (some: readonly ServerProcess[]) => Promise.all(some.map((s) => s.stop('SIGKILL')));

/**
 * One at a time, and most without a gateway, because twelve whole servers need more than two cores.
 */
async function start(some: readonly ServerProcess[]): Promise<void> {
  for (const server of some) {
    const roles = servers.indexOf(server) < ZONES.length ? [] : ['--roles', 'metadata,storage'];
    await server.start(['--zone', zoneOf(server), '--join', first.address, ...roles], env);
  }
}

let hasFailed = false;

/** Each step needs the cluster as the one before has left it. */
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

beforeAll(async () => {
  const port = await freePort(72);
  servers = Array.from(
    { length: 12 },
    (_, n) => new ServerProcess(join(directory, `${n}`), port + 6 * n),
  );
  first = servers[0]!;
  await first.start(['--zone', 'a'], env);
  env['AZIMUTH_CLUSTER_SECRET'] = readFileSync(join(first.data, 'cluster-secret'), 'utf8').trim();
  await azimuth('backup', 'configure', '--every', '0');
  await start(servers.slice(1));
  await makeClient(endpoint(), 10).send(new CreateBucketCommand({ Bucket: BUCKET }));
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

  step('groups split and get their own hosts, although a zone is killed meanwhile', async () => {
    workload.start(1);
    await workload.advance(30);
    await azimuth('metadata', 'split', '--to', `${GROUPS}`, '--no-wait');
    await nodesOnce((nodes) =>
      expect(nodes.some((n) => n.state === 'host' && n.groups?.length)).toBe(true),
    );
    await kill(inZone('b'));
    await workload.recover(performance.now());
    await start(inZone('b'));
    await nodesOnce(expectSpread);
    await kill(inZone('c'));
    await workload.recover(performance.now());
    await start(inZone('c'));
    await workload.stop();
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
      await first.start([], env);
      await start(servers.slice(1));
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

  step('every group deletes the shards of its deleted objects', async () => {
    const client = makeClient(endpoint(), 10);
    for await (const { Contents = [] } of paginateListObjectsV2({ client }, { Bucket: BUCKET })) {
      for (const { Key } of Contents)
        await client.send(new DeleteObjectCommand({ Bucket: BUCKET, Key }));
    }
    await soon(WAIT_MS, async () => {
      await pause(2_000);
      expect(await first.status()).toMatchObject({
        shardsMissing: 0,
        backlog: { garbageEntries: 0 },
      });
    });
  });
});
