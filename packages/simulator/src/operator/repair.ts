/** Brings a cluster back to health, with nothing but the commands that `status` prints. */
import type { Run } from '../action';
import type { Region } from '../deployment';
import { parseAdvice } from './advice';
import type { Advice } from './advice';
import { readStatus } from './honesty';
import { RegionAdmin } from './region-admin';
import { diskIdAt, replaceDirectories, whileStopped } from './restart';

/** Resolves when all damage in a region is repaired, or when the schedule is over. */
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

/** Checks liveness: a cluster in three zones must come to survive the loss of one. */
export async function untilSpread(admin: RegionAdmin): Promise<void> {
  if (new Set(admin.region.servers.map(({ zone }) => zone)).size < 3) return;
  await admin.eventually('a cluster in three zones survives one', async () => {
    if (!(await followStatus(admin))) return false;
    return (await readStatus(admin))?.health.summary.includes('any one zone') === true;
  });
}

/** `status` cannot know of corrupt shards that nobody has read, so this has all of them read. */
export async function isRepaired(admin: RegionAdmin): Promise<boolean> {
  if (!(await followStatus(admin))) return false;
  const result = await admin.ask('VerifyAllShards', { wait: true, timeLimitSeconds: 100 });
  admin.lastError = `repair verify: ${JSON.stringify(result ?? admin.lastError)}`;
  return result?.shardsMissing === 0 && followStatus(admin);
}

/** Does once what `status` advises. Returns true when the cluster was healthy. */
export async function followStatus(admin: RegionAdmin): Promise<boolean> {
  const status = await readStatus(admin);
  if (status === undefined) return false;
  const verdict = admin.lastError;
  // The command line costs a process, so it runs only when it may have something to add.
  if (parseAdvice(verdict).length > 0 || status.isDeletionHeld || status.clock.jump !== null) {
    const { stdout } = await admin.command(admin.nextServer(), 'status');
    for (const advice of parseAdvice(stdout)) await follow(admin, advice);
  }
  admin.lastError = verdict;
  return status.health.level === 'healthy';
}

async function follow(admin: RegionAdmin, { args, line }: Advice): Promise<void> {
  const { run, region } = admin;
  const command = args.slice(0, 2).join(' ');
  // Until the schedule is over, a clock may be wrong by the time that the command arrives.
  if (command === 'clock accept' && !(run.ending.aborted && admin.isCalmSince(admin.nowMs))) return;
  if (line.includes('is fenced; replace it')) await replaceDisk(admin, args.at(-1) ?? '');
  const other = run.deployment.regions.find((each) => each !== region) ?? region;
  const target = line.endsWith('in that region') ? RegionAdmin.of(run, other) : admin;
  const { exitCode } = await target.command(target.nextServer(), ...args);
  if (exitCode === 0) run.cover(`advice ${command}`);
}

async function replaceDisk(admin: RegionAdmin, idPrefix: string): Promise<void> {
  const { disruptions } = admin.run;
  for (const server of admin.region.servers) {
    const paths = server.diskPaths.filter((path) => diskIdAt(server, path)?.startsWith(idPrefix));
    if (paths.length === 0 || !disruptions.allows('damaged', [server])) continue;
    const end = disruptions.begin('a fenced disk is replaced', 'damaged', [server]);
    await whileStopped(admin, 'new disk', [server], () => replaceDirectories(admin, server, paths));
    await untilRepaired(admin.run, admin.region);
    end();
  }
}
