/** Brings a cluster back to health, with nothing but the commands that `status` prints. */
import type { Run } from '../action';
import type { Region } from '../deployment';
import { parseAdvice } from './advice';
import type { Advice } from './advice';
import { readStatus } from './honesty';
import { RegionAdmin } from './region-admin';
import type { Status } from './region-admin';
import { diskIdAt, replaceUnusable, whileStopped } from './restart';

/** Resolves when all damage in a region is repaired, or when the simulation run is ending. */
export async function untilRepaired(run: Run, region: Region): Promise<void> {
  const admin = RegionAdmin.of(run, region);
  await admin.within(Infinity, async () => run.ending.aborted || (await isRepaired(admin)));
}

/** Checks liveness: the advice of `status` must lead to a healthy cluster. */
export function untilHealthy(admin: RegionAdmin): Promise<boolean> {
  return admin.eventually('the advice of status leads to a healthy cluster', () =>
    followStatus(admin),
  );
}

/** Checks that a cluster with three zones eventually reports that it can lose any one of them. */
export async function untilSpread(admin: RegionAdmin): Promise<void> {
  if (new Set(admin.region.servers.map(({ zone }) => zone)).size < 3) return;
  await admin.eventually('a cluster in three zones survives one', async () => {
    if (!(await followStatus(admin))) return false;
    return (await readStatus(admin))?.health.summary.includes('any one zone') === true;
  });
}

/** True when the cluster is healthy and a full verification finds no missing or corrupt shard. */
export async function isRepaired(admin: RegionAdmin): Promise<boolean> {
  if (!(await followStatus(admin))) return false;
  const result = await admin.query('VerifyAllShards', { wait: true, timeLimitSeconds: 100 });
  admin.lastError = `repair verify: ${JSON.stringify(result ?? admin.lastError)}`;
  return result?.shardsMissing === 0 && followStatus(admin);
}

/** Does once what `status` advises. Returns true when the cluster was healthy. */
export async function followStatus(admin: RegionAdmin): Promise<boolean> {
  const status = await readStatus(admin);
  if (status === undefined) return false;
  const removed = admin.removedServers.map(({ name }) => name);
  const verdict = admin.lastError;
  // Ignore advice that says to wait for the rebuild, as long as shards are still moving.
  const isDue = ({ line }: Advice) =>
    status.slots.moving === 0 || !line.includes('wait for the rebuild');
  if (
    parseAdvice(verdict, removed).some(isDue) ||
    status.isDeletionHeld ||
    (status.clock.jump !== null && admin.run.ending.aborted)
  ) {
    const { stdout } = await admin.command(admin.nextServer(), 'status');
    for (const advice of parseAdvice(stdout, removed).filter(isDue))
      await follow(admin, status, advice);
  }
  await replaceUnusable(admin, status);
  admin.lastError = verdict;
  return status.health.level === 'healthy';
}

async function follow(admin: RegionAdmin, status: Status, { args, line }: Advice): Promise<void> {
  const { run } = admin;
  const command = nounAndVerb(args);
  // `clock accept` declares a clock jump correct, so wait until all injected faults have ended.
  if (command === 'clock accept' && !(run.ending.aborted && admin.isCalmSince(admin.nowMs))) return;
  const target = line.endsWith('in that region') ? admin.peer : admin;
  // Do not block: `azimuth status` may recommend further commands while this one takes effect.
  const unblocked = args.filter((each) => each !== '--wait');
  const { exitCode } = await target.command(target.nextServer(), ...unblocked);
  if (exitCode === 0) run.cover(`advice ${command}`);
  if (command === 'disk replace') await swapDisk(admin, status, args[2] ?? '');
  if (command === 'node replace') addSuccessor(admin, args[2] ?? '');
}

function nounAndVerb(args: readonly string[]): string {
  const isNested = args[0] === 'cluster' || args[1] === 'loss';
  return (isNested ? args.slice(1, 3) : args.slice(0, 2)).join(' ');
}

function addSuccessor({ region, removedServers, replaced }: RegionAdmin, name: string): void {
  const gone = removedServers.find((server) => server.name === name);
  if (gone !== undefined && !replaced.has(name)) region.addServer(gone.zone).start();
  replaced.add(name);
}

/** Replaces a failed disk: the first call adds a new one, a later call removes the drained one. */
async function swapDisk(admin: RegionAdmin, status: Status, idPrefix: string): Promise<void> {
  const { ending, disruptions } = admin.run;
  const disks = status.storage.flatMap((node) => node.disks);
  const isDrained = disks.find(({ diskId }) => diskId.startsWith(idPrefix))?.intent === 'drained';
  for (const server of admin.region.servers) {
    const path = server.diskPaths.find((each) => diskIdAt(server, each)?.startsWith(idPrefix));
    const mayStop = server.isStarted && (ending.aborted || disruptions.allows('down', [server]));
    if (path === undefined || !mayStop) continue;
    if (!admin.replaced.has(idPrefix)) {
      admin.replaced.add(idPrefix);
      await whileStopped(admin, 'add a disk', [server], () => server.addDisk());
    } else if (isDrained) {
      await whileStopped(admin, `remove ${path}`, [server], async () => {
        server.removeDisk(path);
        // The server may not know yet that the disk was drained, and refuse to start without it.
        await admin.command(server, 'server', 'declare-lost', path);
      });
    }
  }
}
