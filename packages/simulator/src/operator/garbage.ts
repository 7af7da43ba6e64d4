/** Checks on the disks that deleted objects give their space back. */
import { pick } from '../choice';
import { hasThreeZones } from '../deployment';
import type { Server } from '../deployment';
import { procedure, whenHealthy } from './procedure';
import { LIVENESS_MS } from './region-admin';
import type { RegionAdmin } from './region-admin';
import { untilHealthy } from './repair';
import { untilReady, whileStopped } from './restart';
import { takeCensus } from './shard-census';
import { deleteCanaries, referencedBlobs, writeCanaries } from './stored-objects';

/** Key prefix of the canary objects that are written at setup, before any backup. */
export const FIRST_CANARIES = 'first';
/** Settings that delete unreferenced shards almost at once. Unsafe while requests are in flight. */
const EAGER_COLLECTION = { orphanAgeMinMs: 1_000, orphanIntervalMs: 60_000, garbageGraceMs: 0 };

export const DELETE_DURING_OUTAGE = procedure({
  name: 'delete-during-outage',
  weight: 3,
  fits: hasThreeZones,
  async run(admin, random) {
    const { run, region } = admin;
    const { zone } = pick(random, region.servers);
    const down = region.servers.filter((server) => server.zone === zone);
    const up = region.servers.filter((server) => server.zone !== zone);
    if (!run.canWaitHours) return;
    await whenHealthy(admin, ['damaged', down], async () => {
      await releaseGarbage(admin);
      await writeCanaries(admin, 'outage');
      await whileStopped(admin, 'zone outage', down, async () => {
        const blobIds = await deleteCanaries(admin, 'outage');
        const endMs = admin.nowMs + LIVENESS_MS;
        const isFreed = (): boolean => hasNone(admin, up, (blobId) => blobIds.includes(blobId));
        if (await admin.poll(isFreed, () => admin.nowMs > endMs)) run.cover('freed in an outage');
        else run.violate('liveness', 'deletes free space during an outage', admin.lastError);
      });
      await admin.ensure('ConfigureBackups', { deletedPercentMax: 5 });
    });
  },
});

/** Checks that the disks end up with no shard but those of the versions that S3 lists. */
export async function checkNoLeak(admin: RegionAdmin): Promise<void> {
  const { servers } = admin.region;
  await admin.ensure('ConfigureBackups', { everyMinutes: 0 });
  // With a shortened day, each audit report overwrites the last one, which keeps making garbage.
  await admin.ensure('RemoveAuditReport', {});
  await releaseGarbage(admin);
  await closeWindows(admin);
  await deleteCanaries(admin, FIRST_CANARIES);
  await admin.eventually('garbage collection ends', async () => {
    const count = (await admin.query('GetStatus', {}))?.backlog.garbageEntries;
    admin.lastError = `${String(count)} blobs wait for their deletion`;
    return count === 0;
  });
  const isClean = async (): Promise<boolean> => {
    const referenced = new Set((await referencedBlobs(admin)).map(({ blobId }) => blobId));
    return hasNone(admin, servers, (blobId) => !referenced.has(blobId));
  };
  admin.run.cover('leaks checked on the disks');
  if (await isClean()) return;
  await whileStopped(admin, 'collect orphans', servers, () => {
    for (const server of servers) server.settings = { ...server.settings, ...EAGER_COLLECTION };
  });
  await untilReady(admin, servers);
  await untilHealthy(admin);
  if (await admin.eventually('no shard leaks', isClean)) admin.run.cover('orphans collected');
}

/** Stops backups from retaining deleted shards, and resumes garbage collection. */
async function releaseGarbage(admin: RegionAdmin): Promise<void> {
  await admin.ensure('ConfigureBackups', { deletedPercentMax: 0 });
  await admin.ensure('ResumeJob', { name: 'garbage' });
}

async function closeWindows(admin: RegionAdmin): Promise<void> {
  await admin.eventually('closed recovery windows keep nothing', async () => {
    const windows = await admin.query('ListRecoveryWindows', {});
    const open = windows?.buckets.filter(({ days }) => days > 0) ?? [];
    for (const { bucket, id } of open) {
      const args = ['recovery-window', 'set', bucket, '--id', id, '--days', '0', '--yes'];
      await admin.command(admin.nextServer(), ...args);
    }
    admin.lastError = JSON.stringify(windows ?? admin.lastError);
    return windows?.buckets.every(({ kept }) => kept.versions === 0) === true;
  });
}

function hasNone(
  admin: RegionAdmin,
  servers: readonly Server[],
  isDead: (blobId: string) => boolean,
): boolean {
  const dead = [...takeCensus(servers).values()].flat().filter(({ blobId }) => isDead(blobId));
  const names = dead.map((each) => `${each.blobId}/${each.shardIndex}@${each.server.name}`);
  admin.lastError = `${dead.length} shards are left, such as ${names.slice(0, 6).join(', ')}`;
  return dead.length === 0;
}
