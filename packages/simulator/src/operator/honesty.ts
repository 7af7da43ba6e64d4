/** Checks the health that `azimuth status` reports against the simulated cluster's true state. */
import { RECOVERY_MS } from '../disruptions';
import { Model } from '../model/model';
import { probe } from '../workload';
import type { RegionAdmin, Status } from './region-admin';
import { takeCensus } from './shard-census';
import { referencedBlobs } from './stored-objects';

/**
 * Time allowed for `azimuth status` to notice a stopped server. The server keeps serving for 6 s
 * after SIGTERM, and then a 3 s timeout must expire.
 */
const DETECTION_MS = 12_000;

/** Fetches the status, and checks it against the ground truth. Undefined without a response. */
export async function readStatus(admin: RegionAdmin): Promise<Status | undefined> {
  const { run, region, nowMs: queriedMs } = admin;
  const status = await admin.query('GetStatus', {});
  if (status === undefined) return undefined;
  const { level, problems } = status.health;
  run.cover(`status ${level}`);
  admin.hasSeenHold ||= status.isDeletionHeld;
  admin.isDraining = status.storage.some(({ disks }) =>
    disks.some(({ intent }) => intent !== null && intent !== 'drained'),
  );
  admin.lastError = [level, ...problems.map((each) => `${each.reason}; ${each.advice}`)].join('\n');
  // "Healthy" must mean that no server is down, except that a sole server may be isolated.
  if (level !== 'healthy' || status.storage.length === 1) return status;
  for (const { cause, effect, servers, fromMs } of run.disruptions.during(region)) {
    // Ignore servers that never joined: the cluster cannot know that they are down.
    const down = servers.find(({ name }) => status.storage.some(({ nodeId }) => nodeId === name));
    if (effect === 'down' && down !== undefined && fromMs < queriedMs - DETECTION_MS)
      run.violate('honesty', 'a healthy cluster has no server down', `${down.name}: ${cause}`);
  }
  return status;
}

/**
 * Checks that requests succeed if the cluster reports itself healthy before and after them. Skips
 * the check if a fault began or ended recently.
 */
export async function checkService(admin: RegionAdmin): Promise<void> {
  const { run, region, nowMs: startMs } = admin;
  const faults = () => admin.faultsSince(startMs - RECOVERY_MS);
  const isHealthy = async (): Promise<boolean> =>
    (await readStatus(admin))?.health.level === 'healthy' &&
    faults().every(
      ({ fromMs, untilMs }) => fromMs < startMs - DETECTION_MS && untilMs === Infinity,
    );
  if (!(await isHealthy())) return;
  const failure = await probe(run, region);
  const causes = faults().map(({ cause }) => cause);
  run.cover(`healthy cluster probed${causes.length > 0 ? ' during a fault' : ''}`);
  if (failure !== null && (await isHealthy()))
    run.violate('honesty', 'a healthy cluster serves all data', [...causes, failure].join(': '));
}

/** Checks that a cluster that reports itself healthy has all shards, spread over enough zones. */
export async function checkProtection(admin: RegionAdmin): Promise<void> {
  // Scan the disks twice, because one scan can miss a shard that is being moved or compacted.
  const suspects = await unprotectedBlobs(admin);
  if (suspects.size === 0) return;
  for (const [blobId, detail] of await unprotectedBlobs(admin)) {
    if (suspects.has(blobId))
      admin.run.violate('honesty', 'a healthy cluster has all its shards', detail);
  }
}

async function unprotectedBlobs(admin: RegionAdmin): Promise<ReadonlyMap<string, string>> {
  const unprotected = new Map<string, string>();
  const blobs = await referencedBlobs(admin);
  const status = await readStatus(admin);
  if (status?.health.level !== 'healthy') return unprotected;
  const claimsZone = status.health.summary.includes('any one zone');
  const { hasLostData } = admin.run.shared(Model).of(admin.region);
  const census = takeCensus(admin.region.servers);
  for (const { blobId, profile, zone: onlyZone, object } of blobs) {
    const [k = 0, m = 0] = profile.split('+').map(Number);
    const shards = census.get(blobId) ?? [];
    const countOutside = (zone: string | null): number =>
      new Set(shards.flatMap((each) => (each.server.zone === zone ? [] : each.shardIndex))).size;
    // A blob may have fewer than k shards in total once the operator has accepted data loss.
    if (hasLostData && countOutside(null) < k) continue;
    const zones = claimsZone && onlyZone === null ? status.zones : [];
    if (countOutside(null) >= k + m && zones.every(({ zone }) => countOutside(zone) >= k)) continue;
    const locations = shards.map(({ shardIndex, server }) => `${shardIndex}@${server.name}`);
    unprotected.set(blobId, `${object}, blob ${blobId} of ${profile}: [${locations.join()}]`);
  }
  admin.run.cover('protection checked on the disks');
  return unprotected;
}
