/** Disaster recovery actions. See docs/operations/backup.md, recovery.md and data-loss.md. */
import type { Random } from '@azimuth/common';

import { chance, pick } from '../choice';
import { hasThreeZones } from '../deployment';
import type { Region, Server } from '../deployment';
import type { Period } from '../model/key-history';
import { RECOVERY_MS } from '../disruptions';
import { Model } from '../model/model';
import { procedure, task, whenHealthy } from './procedure';
import { MINUTE_MS } from './region-admin';
import type { RegionAdmin } from './region-admin';
import { untilHealthy, untilRepaired, untilSpread } from './repair';
import { diskIdAt, replaceDirectories, untilReady, whileStopped } from './restart';

/** The most that a healthy Raft follower lags behind its leader. */
const FOLLOWER_LAG_MS = 3_000;

/** A backup that the operator has taken. It holds a state from between `fromMs` and `toMs`. */
interface Backup extends Period {
  readonly id: string;
  /** The server whose scratch directory has the backup; null if it is on the storage disks. */
  readonly holder: Server | null;
  readonly disks: ReturnType<typeof disksOf>;
}

/** The last backup of each region. */
export class Backups {
  readonly last = new Map<Region, Backup>();
}

const directoryOf = (server: Server): string => `${server.scratchDirectory}/backups`;

function disksOf({ servers }: Region) {
  return servers.flatMap((server) =>
    server.diskPaths.map((path) => ({ server, id: diskIdAt(server, path) ?? '' })),
  );
}

async function backUp(admin: RegionAdmin, random: Random): Promise<void> {
  const fromMs = admin.nowMs;
  const server = admin.nextServer();
  const disks = disksOf(admin.region);
  const holder = random.below(3) === 0 ? server : null;
  const target = holder === null ? ['--time-limit', '60'] : ['--to', directoryOf(holder)];
  const { stdout } = await admin.command(server, 'backup', 'create', ...target);
  const id = /^(?:took and verified|nothing has changed since) the backup (\S+)/.exec(stdout)?.[1];
  if (id === undefined) return;
  const { last } = admin.run.shared(Backups);
  const previous = last.get(admin.region);
  if (previous?.id === id) checkUnchanged(admin, { fromMs: previous.toMs, toMs: fromMs });
  last.set(admin.region, { id, fromMs, toMs: admin.nowMs, holder, disks });
  admin.run.cover(holder === null ? 'backup on the disks' : 'backup in a directory');
}

/** Checks that no PUT succeeded in a period for which `backup create` reported no changes. */
function checkUnchanged({ run, region }: RegionAdmin, { fromMs, toMs }: Period): void {
  run.cover('backup reused');
  for (const key of run.shared(Model).of(region).keys) {
    for (const { input, output, ...put } of key.history.mutations) {
      if (input.kind === 'put' && output?.result === 'ok' && put.fromMs > fromMs && put.toMs < toMs)
        run.violate('honesty', 'a backup is reused only when nothing has changed', key.label);
    }
  }
}

const RESTORE = procedure({
  name: 'restore',
  weight: 3,
  operations: ['VerifyBackup', 'FinishRecovery'],
  async run(admin, random) {
    const { run, region } = admin;
    const { last } = run.shared(Backups);
    if (!last.has(region) || chance(random, 0.3)) {
      await backUp(admin, random);
      // Pause, so that garbage collection can run between the backup and the restore.
      await admin.pause(random.below(run.canWaitHours ? 30 * MINUTE_MS : 20_000));
    }
    await whenHealthy(admin, ['down', region.servers], async () => {
      const backup = last.get(region);
      if (backup !== undefined) await restore(admin, backup, random);
      last.delete(region);
    });
  },
});

async function restore(admin: RegionAdmin, backup: Backup, random: Random): Promise<void> {
  const { run, region } = admin;
  const { id, holder, fromMs, toMs } = backup;
  const holders = holder === null ? await intactHolders(admin, id) : [holder];
  const first = holders[random.below(holders.length)];
  if (first === undefined || !region.servers.includes(first)) return;
  const source = ['--id', id, ...(holder === null ? [] : ['--from', directoryOf(holder)])];
  const { stdout } = await admin.command(first, 'backup', 'verify', ...source);
  const entry = (await admin.query('ListBackups', {}))?.backups.find((each) => each.id === id);
  if (!stdout.includes('can be restored')) return;
  const present = disksOf(region).map((disk) => disk.id);
  const gone = backup.disks.filter((disk) => !present.includes(disk.id));
  const zoneCount = (disks: Backup['disks']) =>
    new Set(disks.map(({ server }) => server.zone)).size;
  // Known defect (docs/simulation.md): if disks were replaced since the backup in two zones, or in
  // the only zone, the restored cluster considers their data lost. Tolerate failed reads then.
  const missesMovedShards = zoneCount(gone) >= Math.min(2, zoneCount(backup.disks));
  if (missesMovedShards) run.cover('known defect: restore-misses-moved-shards');
  await loseMetadata(admin, first, random, async () => {
    first.wipe([first.dataDirectory]);
    const { exitCode } = await admin.command(first, 'backup', 'restore', ...source, '--yes');
    if (exitCode !== 0) run.violate('safety', 'a restorable backup restores', admin.lastError);
    run.shared(Model).rollBack(region, {
      fromMs,
      toMs,
      mayLackShards: missesMovedShards || entry?.keepsShards !== true,
    });
  });
  run.cover('restored');
}

/** The servers that have an intact copy of a backup, according to `backup verify`. */
async function intactHolders(admin: RegionAdmin, id: string): Promise<Server[]> {
  const { copies = [] } = (await admin.query('VerifyBackup', { id })) ?? {};
  const intact = copies.flatMap(({ place, damagedObjects }) => (damagedObjects > 0 ? [] : place));
  return disksOf(admin.region).flatMap((disk) => (intact.includes(disk.id) ? disk.server : []));
}

const RECOVER = procedure({
  name: 'recover',
  weight: 2,
  fits: hasThreeZones,
  operations: ['FinishRecovery'],
  run: (admin, random) =>
    whenHealthy(admin, ['down', admin.region.servers], async () => {
      const { run, region } = admin;
      const survivor = pick(random, region.servers);
      const fromMs = admin.nowMs;
      // Let Raft followers catch up. Wait longer after a recent fault, as TCP may be backing off.
      await run.clock.sleep(
        admin.isCalmSince(fromMs - RECOVERY_MS) ? FOLLOWER_LAG_MS : RECOVERY_MS,
      );
      const groups = (await admin.query('GetStatus', {}))?.raftGroups;
      const isOwn = (nodeId: string): boolean => nodeId.startsWith(`${survivor.name}-`);
      if (groups?.every(({ voters }) => voters.some(isOwn)) !== true) return;
      // Recovery will use the replica on `survivor`. Stop it early, so that it misses some writes.
      const end = run.disruptions.begin('lagging survivor', 'impaired', [survivor]);
      await survivor.kill();
      await admin.pause(pick(random, [0, 2_000, 20_000]));
      await loseMetadata(admin, survivor, random, async () => {
        end();
        const { exitCode } = await admin.command(survivor, 'metadata', 'recover', '--yes');
        if (exitCode !== 0) run.violate('safety', 'an intact replica recovers', admin.lastError);
        run.shared(Model).rollBack(region, { fromMs });
      });
      run.shared(Backups).last.delete(region);
      run.cover('recovered');
    }),
});

/**
 * Kills all servers, and calls `rescue` to recover the metadata on `first`. Before each other
 * server restarts, it randomly loses nothing, its metadata, or its whole data directory.
 */
async function loseMetadata(
  admin: RegionAdmin,
  first: Server,
  random: Random,
  rescue: () => Promise<void>,
): Promise<void> {
  const { servers } = admin.region;
  const end = admin.run.disruptions.begin('metadata loss', 'damaged', servers);
  await Promise.all(servers.map((server) => server.kill()));
  await rescue();
  admin.hasSeenHold = false;
  first.start();
  await untilReady(admin, [first]);
  for (const server of servers.filter((each) => each !== first)) {
    const { dataDirectory: data } = server;
    await replaceDirectories(admin, server, pick(random, [[], [data], [`${data}/metadata`]]));
    await admin.ensure('AddZone', { zone: server.zone });
    server.start();
  }
  await untilReady(admin, servers);
  await untilHealthy(admin);
  await untilSpread(admin);
  checkHold(admin);
  end();
}

function checkHold({ run, region, hasSeenHold }: RegionAdmin): void {
  if (!hasSeenHold) run.violate('safety', 'deletion waits for the end of a recovery', region.name);
}

const ROLL_BACK = procedure({
  name: 'roll-back-directory',
  weight: 3,
  fits: hasThreeZones,
  async run(admin, random) {
    const { run, region } = admin;
    const server = pick(random, region.servers);
    const { dataDirectory: data, diskPaths: disks } = server;
    const paths = pick(random, [[data, ...disks], [data], [`${data}/metadata`], disks]);
    if (!run.disruptions.allows('damaged', [server])) return;
    let rollBack = (): void => undefined;
    await whileStopped(admin, 'snapshot', [server], () => (rollBack = server.snapshot(paths)));
    await admin.pause(random.below(MINUTE_MS));
    await whenHealthy(admin, ['damaged', [server]], async () => {
      const end = run.disruptions.begin('rollback', 'damaged', [server]);
      await whileStopped(admin, `roll back ${paths.join(', ')}`, [server], rollBack);
      await untilReady(admin, [server]);
      await untilRepaired(run, region);
      end();
      run.cover('started from a rolled-back directory');
    });
  },
});

const LOSE_BEYOND_PARITY = procedure({
  name: 'lose-beyond-parity',
  weight: 1,
  fits: hasThreeZones,
  operations: ['AcceptLoss', 'RemoveFromTopology'],
  async run(admin, random) {
    const { run, region } = admin;
    const { zone: spared } = pick(random, region.servers);
    const servers = region.servers.filter(({ zone }) => zone !== spared);
    await whenHealthy(admin, ['down', servers], async () => {
      const end = run.disruptions.begin('loss beyond the parity', 'damaged', servers);
      await whileStopped(admin, 'all their disks have died', servers, async () => {
        run.shared(Model).acceptLoss(region);
        for (const server of servers) await replaceDirectories(admin, server, server.diskPaths);
      });
      await untilReady(admin, servers);
      if (await untilHealthy(admin)) run.cover('loss accepted');
      end();
    });
  },
});

export const RECOVERY_ACTIONS = [
  procedure({
    name: 'back-up',
    weight: 4,
    operations: ['CreateBackup', 'ExportBackup'],
    run: backUp,
  }),
  task({
    name: 'configure-backups',
    weight: 1,
    operations: ['ConfigureBackups'],
    run: (admin, random) =>
      admin.change('ConfigureBackups', {
        everyMinutes: pick(random, [5, 20, 60]),
        keepMinutes: pick(random, [10, 150]),
      }),
  }),
  RESTORE,
  RECOVER,
  ROLL_BACK,
  LOSE_BEYOND_PARITY,
];
