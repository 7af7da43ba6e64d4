/**
 * Attacks a development cluster in one way after the other, without credentials and as a hostile
 * tenant. Meanwhile the script measures the requests, the replication and the events of another
 * tenant. See docs/abuse.md.
 *
 * Usage: npm run suite abuse -- [--seconds N] [--only ATTACK]
 *
 * Exits with 1 when something of the regular tenant failed, or when its p99 latency reached one
 * second.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { startDevCluster } from '@azimuth/testkit';
import type { DevCluster } from '@azimuth/testkit';

import { containsName, namedChoices } from '../options/named-choices';
import { wholeNumberOption } from '../options/number-option';
import type { Attack, Scene } from './attack';
import { CRAFTED_REQUESTS } from './crafted-requests';
import { Deliveries } from './deliveries';
import { FLOODS } from './floods';
import { GREEDY_LOADS } from './greedy-loads';
import { LARGE_RECORDS } from './large-records';
import { LEAKED_URL } from './leaked-url';
import { LEFTOVER_RECORDS } from './leftover-records';
import { OPERATOR_WORK } from './operator-work';
import { RegularClient } from './regular-client';
import { SHARED_LIMITS } from './shared-limits';
import { HOSTILE, identitiesDocument, REGULAR, sendAll } from './tenant';

const ATTACKS: readonly Attack[] = [
  ...FLOODS,
  ...CRAFTED_REQUESTS,
  // These attacks must run before the hostile account has used up its share of identities.
  ...OPERATOR_WORK,
  ...SHARED_LIMITS,
  ...GREEDY_LOADS,
  LEAKED_URL,
  ...LARGE_RECORDS,
  ...LEFTOVER_RECORDS,
];
const P99_MS_MAX = 1_000;
const REPORT_INTERVAL_MS = 500;
/** The attack runs for this time before we measure. */
const WARM_UP_SECONDS = 3;

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      seconds: { type: 'string', default: '20' },
      only: { type: 'string' },
      /** Internal options of the process that sends an attack. */
      attack: { type: 'string' },
      scene: { type: 'string', default: '{}' },
    },
  });
  if (values.attack !== undefined) return send(values.attack, JSON.parse(values.scene) as Scene);
  const seconds = wholeNumberOption('seconds', values.seconds, 1);
  const attacks = namedChoices('only', values.only, ATTACKS, containsName);
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-abuse-'));
  const identities = join(directory, 'identities.json');
  writeFileSync(identities, identitiesDocument());
  // One zone is enough, because we attack only one gateway. Further processes would only use CPU
  // time.
  const cluster = await startDevCluster({
    args: ['--zones', '1', '--regions', '2', '--identities', identities],
  });
  try {
    await attackInTurn(attacks, cluster, seconds);
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
}

async function attackInTurn(
  attacks: readonly Attack[],
  cluster: DevCluster,
  seconds: number,
): Promise<void> {
  const { url } = cluster.gateways[0]!;
  const at = { region: cluster.region, endpoints: [url] };
  const [hostile, regular] = [
    { ...HOSTILE, ...at },
    { ...REGULAR, ...at },
  ];
  const operator = { ...at, accessKey: cluster.accessKey, secretKey: cluster.secretKey };
  const scene = { port: Number(new URL(url).port), hostile, regular, operator };
  const deliveries = new Deliveries(regular, cluster);
  // Once the cluster is fully protected, the gateway has also committed the accounts.
  await cluster.waitUntilProtected(60_000);
  for (const tenant of [hostile, regular]) {
    await sendAll(tenant, [{ method: 'PUT', path: `/${tenant.name}` }]);
  }
  try {
    await deliveries.open();
    process.stdout.write(
      '| attack | sent | requests | failed | p50 | p99 | slowest | replica | event |\n' +
        `${'| --- '.repeat(9)}|\n`,
    );
    for (const attack of [null, ...attacks]) {
      await measure(attack, { scene, cluster, deliveries }, seconds);
    }
  } finally {
    await deliveries.close();
  }
}

async function measure(
  attack: Attack | null,
  { scene, cluster, deliveries }: { scene: Scene; cluster: DevCluster; deliveries: Deliveries },
  seconds: number,
): Promise<void> {
  const pidsOf = (): string => String(cluster.processes().map(({ pid }) => pid));
  const pids = pidsOf();
  const client = new RegularClient(scene.regular);
  await attack?.prepare?.(scene, cluster);
  await client.work(WARM_UP_SECONDS);
  const sender = attack === null ? null : await begin(attack, scene);
  const early = await client.work(WARM_UP_SECONDS);
  const [report, delivered] = await Promise.all([client.work(seconds), deliveries.watch(seconds)]);
  const failures = [...early.failures, ...report.failures, ...delivered.failures];
  await attack?.meanwhile?.(scene).catch((error: unknown) => failures.push(String(error)));
  const { sent = 0, hasFailed = false } = sender?.stop() ?? {};
  await client.close();
  if (hasFailed) failures.push('the attacker got a wrong response');
  if (pidsOf() !== pids) failures.push('a server ended');
  await attack?.check?.(scene, cluster).catch((error: unknown) => failures.push(String(error)));

  const name = attack?.name ?? 'none';
  const { requests, p50Ms, p99Ms, slowestMs } = report;
  const times = [p50Ms, p99Ms, slowestMs, delivered.replicaMs, delivered.eventMs];
  const cells = [
    name,
    sent,
    requests,
    failures.length,
    ...times.map((ms) => `${ms.toFixed(0)} ms`),
  ];
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
  for (const failure of new Set(failures)) process.stderr.write(`${name}: ${failure}\n`);
  if (failures.length > 0 || p99Ms >= P99_MS_MAX) process.exitCode = 1;
}

/**
 * Starts the attack and resolves when requests flow. It runs in its own process, so that its CPU
 * time does not slow down the regular client.
 */
async function begin(
  attack: Attack,
  scene: Scene,
): Promise<{ stop(): { sent: number; hasFailed: boolean } }> {
  let sent = 0;
  const sender = fork(__filename, ['--attack', attack.name, '--scene', JSON.stringify(scene)]);
  sender.on('message', (count) => (sent = Number(count)));
  const ended = once(sender, 'exit');
  while (sent === 0 && sender.exitCode === null) {
    await Promise.race([once(sender, 'message'), ended]);
  }
  return {
    stop() {
      sender.kill('SIGKILL');
      return { sent, hasFailed: sender.exitCode !== null };
    },
  };
}

async function send(name: string, scene: Scene): Promise<void> {
  let sent = 0;
  setInterval(() => process.send?.(sent), REPORT_INTERVAL_MS);
  process.on('disconnect', () => process.exit());
  await ATTACKS.find((attack) => attack.name === name)?.start(scene, () => (sent += 1));
}

main().catch((error: unknown) => {
  process.stderr.write(`${error instanceof Error ? (error.stack ?? '') : String(error)}\n`);
  process.exit(1);
});
