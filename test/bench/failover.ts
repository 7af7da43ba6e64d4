/**
 * Measures what three idle servers cost, and how long writes pause when the leader of `root` is
 * lost again and again.
 *
 *     npm run bench failover -- [--times 10] [--only idle|killed|'killed while quiet'|frozen|…]
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { sumOf } from '@azimuth/common';
import { freePort, ServerProcess } from '@azimuth/testkit';

import { pause, soon } from '../chaos/eventually';
import { markdownTable } from './report';
import { BenchClient } from './s3-client';
import { readUsage } from './server-usage';

const PORTS_PER_SERVER = 10;
const KEYS = {
  accessKey: 'benchbench',
  secretKey: randomBytes(20).toString('hex'),
  region: 'us-east-1',
};
/** An object body that is large enough to be spread over all servers. */
const BODY = randomBytes(256 * 1024);
const CLIENTS = 2;
const THINK_MS = 20;
const LOAD_MS = 2_500;
/** Time without a request after which the cluster has quiesced. */
const QUIESCE_MS = 8_000;
const IDLE_MS = 30_000;

interface Fault {
  readonly name: string;
  readonly isFrozen: boolean;
  /** True when the cluster is quiesced at the fault, and the first request follows it at once. */
  readonly isQuiesced: boolean;
}

const FAULTS: readonly Fault[] = [
  { name: 'killed', isFrozen: false, isQuiesced: false },
  { name: 'killed while quiet', isFrozen: false, isQuiesced: true },
  { name: 'frozen', isFrozen: true, isQuiesced: false },
  { name: 'frozen while quiet', isFrozen: true, isQuiesced: true },
];

class Cluster {
  readonly servers: readonly ServerProcess[];
  readonly #env: Readonly<Record<string, string>>;

  constructor(directory: string, port: number) {
    this.servers = [0, 1, 2].map(
      (n) => new ServerProcess(join(directory, `${n}`), port + n * PORTS_PER_SERVER),
    );
    this.#env = {
      AZIMUTH_CLUSTER_SECRET: randomBytes(32).toString('hex'),
      AZIMUTH_JOIN: this.servers.map(({ address }) => address).join(),
      AZIMUTH_ACCESS_KEY: KEYS.accessKey,
      AZIMUTH_SECRET_KEY: KEYS.secretKey,
    };
  }

  start(server: ServerProcess): Promise<void> {
    const flags = [
      `--disks=${server.data}/1,${server.data}/2`,
      `--zone=${this.servers.indexOf(server)}`,
    ];
    return server.start(flags, this.#env);
  }

  clientWithout(lost: ServerProcess | null): BenchClient {
    const endpoints = this.servers
      .filter((server) => server !== lost)
      .map(({ address }) => `http://${address}`);
    return new BenchClient({ ...KEYS, endpoints }, CLIENTS);
  }

  /** Returns the root leader once all storage nodes are up. Flapping nodes are held down longer. */
  leaderWhenHealthy(): Promise<ServerProcess> {
    return soon(300_000, async () => {
      const { raftGroups, zones } = await this.servers[0]!.status();
      if (zones.length < 3 || zones.some(({ storageNodesUp }) => storageNodesUp === 0))
        throw new Error('a storage node is down');
      // The name of a node begins with its zone.
      return this.servers[parseInt(raftGroups.find(({ group }) => group === 'root')!.leader!)]!;
    });
  }
}

/** Writes for a while, and returns the longest time in seconds in which no write succeeded. */
async function longestPause(client: BenchClient): Promise<number> {
  let [lastMs, longestMs] = [performance.now(), 0];
  const endMs = lastMs + LOAD_MS;
  const work = async (): Promise<void> => {
    while (lastMs < endMs) {
      const path = `/bench/${randomBytes(8).toString('hex')}`;
      if ((await client.call({ method: 'PUT', path, body: BODY })).status === 200) {
        longestMs = Math.max(longestMs, performance.now() - lastMs);
        lastMs = performance.now();
      }
      await pause(THINK_MS);
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, work));
  return longestMs / 1000;
}

async function pauseAfter(cluster: Cluster, { isFrozen, isQuiesced }: Fault): Promise<number> {
  const leader = await cluster.leaderWhenHealthy();
  const client = cluster.clientWithout(leader);
  await longestPause(client);
  if (isQuiesced) await pause(QUIESCE_MS + 1000 * Math.random());
  if (isFrozen) leader.signal('SIGSTOP');
  else void leader.stop('SIGKILL');
  const seconds = await longestPause(client);
  await client.close();
  await leader.stop('SIGKILL');
  await cluster.start(leader);
  return seconds;
}

async function idleShare({ servers }: Cluster): Promise<number> {
  const processes = servers.map(({ pid }) => ({ role: 'server', pid: pid! }));
  const cpuSeconds = async (): Promise<number> =>
    sumOf([...(await readUsage(processes)).cpuSecondsByRole.values()]);
  await pause(IDLE_MS);
  const before = await cpuSeconds();
  await pause(IDLE_MS);
  return ((await cpuSeconds()) - before) / (IDLE_MS / 1000);
}

async function measure(cluster: Cluster, times: number, only: string): Promise<string[][]> {
  await Promise.all(cluster.servers.map((server) => cluster.start(server)));
  const client = cluster.clientWithout(null);
  await soon(45_000, () => client.succeed({ method: 'PUT', path: '/bench' }));
  await client.close();
  const rows: string[][] = [];
  if (only === '' || only === 'idle') {
    rows.push(['idle, % of a core', (100 * (await idleShare(cluster))).toFixed(1)]);
  }
  for (const fault of FAULTS.filter(({ name }) => only === '' || only === name)) {
    const pauses: string[] = [];
    while (pauses.length < times) pauses.push((await pauseAfter(cluster, fault)).toFixed(2));
    rows.push([`${fault.name}, s without a write`, pauses.join(' ')]);
  }
  return rows;
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: { times: { type: 'string', default: '10' }, only: { type: 'string', default: '' } },
  });
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-failover-'));
  const cluster = new Cluster(directory, await freePort(3 * PORTS_PER_SERVER));
  try {
    const rows = await measure(cluster, Number(values.times), values.only);
    process.stdout.write(`${markdownTable(['three servers', 'result'], rows)}\n`);
  } finally {
    await Promise.all(cluster.servers.map((server) => server.stop('SIGKILL')));
    rmSync(directory, { recursive: true, force: true });
  }
}

void main();
