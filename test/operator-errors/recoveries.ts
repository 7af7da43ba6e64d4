/** Scenarios that recover from a lost quorum. Each begins and ends with three running servers. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, truncateSync } from 'node:fs';
import { join } from 'node:path';

import type { ResultOf } from '@azimuth/admin';
import type { Recovery } from '@azimuth/records';
import { systemClock } from '@azimuth/common';

import { soon } from '../chaos/eventually';
import { othersOf } from './scenarios';
import type { Drill } from './scenarios';
import { ZONES } from './site';
import type { Site, Zone } from './site';

export const RECOVERIES = new Map<string, (drill: Drill) => Promise<void>>([
  ['two-metadata-lost', twoMetadataLost],
  ['all-metadata-lost', allMetadataLost],
  ['lost-nodes-return', (drill) => lostNodesReturn(drill, 'survivor')],
  ['lost-nodes-return-first', (drill) => lostNodesReturn(drill, 'lost')],
  ['newer-replica-turns-up', newerReplicaTurnsUp],
  ['newer-server-turns-up', (drill) => newerServerTurnsUp(drill, 0)],
  ['forgotten-epoch', (drill) => newerServerTurnsUp(drill, 1)],
  ['two-forgotten-epochs', (drill) => newerServerTurnsUp(drill, 2)],
]);

/** Settings with which the curator deletes garbage without a grace period. */
const EAGER = { AZIMUTH_GARBAGE_GRACE_MS: '0' };
const QUARANTINED = 'quarantined the metadata replica';

/** Loses two metadata directories, and recovers. Later both reappear, and are mounted again. */
async function twoMetadataLost({ site, note }: Drill): Promise<void> {
  const survivor = site.pick(ZONES);
  const lost = othersOf(survivor);
  const parts = lost.map(() => site.pick(['metadata', 'data'] as const));
  note(`${survivor} survives, ${parts.join(' and ')} lost`);
  await goOnWithout(site, survivor);
  await assert.rejects(site.run(survivor, 'metadata', 'recover', '--yes'), /still respond/);
  await site.stop(...lost);
  const found = site.snapshot(...lost);
  for (const [n, zone] of lost.entries()) site.replace(zone, parts[n]!, null);

  const started = site.start(survivor).catch(() => undefined);
  await site.waitForRefusal(survivor, 'ServiceUnavailable', /quorum of the metadata/);
  await site.stop(survivor);
  await started;
  await assert.rejects(site.run(survivor, 'metadata', 'recover'), ({ cause }: Error) =>
    (cause as { stdout: string }).stdout.includes('nothing has changed'),
  );
  await site.run(survivor, 'metadata', 'recover', '--yes');
  await site.start(survivor);
  for (const [n, zone] of lost.entries())
    await site.run(zone, 'server', 'declare-lost', site.path(zone, parts[n]!));
  await comeBack(site, lost);
  await requireLossReported(site, survivor);

  await site.stop(...lost);
  const undo = lost.map((zone) => site.replace(zone, 'metadata', found));
  const returned = lost.map((zone) => site.start(zone).catch(() => undefined));
  for (const zone of lost) await site.waitForLog(zone, 'from before a recovery');
  await site.stop(...lost);
  await Promise.all(returned);
  for (const each of undo) each();
  await site.startAll(lost);
  await finish(site, survivor);
}

/**
 * Loses all data directories, with the cluster secret, and the disk of one zone. The operator has
 * the root key, and restores on a machine whose own copy of the backup is corrupt.
 */
async function allMetadataLost({ site, note }: Drill): Promise<void> {
  const first = site.pick(ZONES);
  const [helper, burnt] = othersOf(first) as [Zone, Zone];
  note(`${first} restores, ${helper} serves its copy, ${burnt} has lost its disk too`);
  await site.stop(...ZONES);
  await Promise.all(ZONES.map((zone) => site.start(zone, [], EAGER)));
  await site.waitUntilProtected();
  const rootKey = (await site.run(first, 'server', 'root-key')).trim();
  await site.run(first, 'backup', 'create');
  const deleted = await site.writeUnlocked(first, 'kept');
  await site.write(helper);
  assert.match(await site.run(first, 'backup', 'create'), /verified .* on 3 disks/);
  await site.deleteVersion(helper, deleted);
  const { Key: lostKey } = await site.writeUnlocked(helper, 'lost');
  await soon(60_000, async () =>
    assert.match(await site.run(first, 'status'), /kept for backups: [1-9]/),
  );
  await site.stop(...ZONES);

  for (const zone of ZONES) site.replace(zone, 'data', null);
  site.replace(burnt, 'disk', null);
  const copy = join(site.path(first, 'disk'), 'backups');
  for (const name of readdirSync(copy).filter((each) => each.startsWith('chunk')))
    truncateSync(join(copy, name), 10);
  const settings = (zone: Zone): string[] => {
    const { port } = site.server(zone);
    return ['--disks', site.path(zone, 'disk'), '--host', '127.0.0.1', '--port', `${port}`];
  };
  const restore = ['backup', 'restore', '--yes', ...settings(first)];
  site.env.AZIMUTH_CLUSTER_SECRET = randomBytes(32).toString('hex');
  await assert.rejects(site.run(first, ...restore), /needs another root key/);
  Object.assign(site.env, { AZIMUTH_ROOT_KEY: rootKey });
  await assert.rejects(site.run(first, ...restore), /is corrupt/);
  assert.deepEqual(readdirSync(site.path(first, 'data')), []);

  const serving = site.spawn(helper, 'backup', 'serve', ...settings(helper));
  try {
    await once(serving.stdout, 'data');
    restore.push('--from', site.path(first, 'disk'), `azimuth://${site.server(helper).address}`);
    const killed = site.spawn(first, ...restore);
    const ended = once(killed, 'exit');
    while (killed.exitCode === null && !existsSync(join(site.path(first, 'metadata'), 'snapshots')))
      await systemClock.sleep(1);
    killed.kill('SIGKILL');
    assert.deepEqual(await ended, [null, 'SIGKILL']);
    await assert.rejects(site.start(first));
    assert.match(await site.run(first, ...restore), /set-aside/);
  } finally {
    serving.kill();
  }
  await once(serving, 'exit');
  await site.start(first);
  for (const zone of [helper, burnt])
    await site.run(zone, 'server', 'declare-lost', site.path(zone, 'data'));
  await comeBack(site, [helper, burnt]);
  await site.requireMissing(first, lostKey);
  await finish(site, first);
  assert.match(await site.run(first, 'backup', 'create'), /on 3 disks|nothing has changed/);
  await site.run(first, 'backup', 'verify');
}

/**
 * Two whole servers return together, with their quorum. Their metadata has a version that the
 * recovery has lost, and takes one for garbage that the survivor still has.
 *
 * @param first who starts first
 */
async function lostNodesReturn({ site, note }: Drill, first: 'survivor' | 'lost'): Promise<void> {
  const survivor = site.pick(ZONES);
  const lost = othersOf(survivor);
  note(`${survivor} survives`);
  const lostKey = await goOnWithout(site, survivor);
  await site.stop(...lost);
  await site.run(survivor, 'metadata', 'recover', '--yes');
  const startLost = (env = {}) => Promise.all(lost.map((zone) => site.start(zone, [], env)));
  if (first === 'lost') {
    // Until the lost servers learn of the recovery, only the grace period protects their shards.
    await startLost();
    await site.start(survivor);
  } else {
    await site.start(survivor);
    // From their first response on, the returning servers must serve only the new history.
    const asked = lost.flatMap((zone) => [site.requireMissing(zone, lostKey), site.write(zone)]);
    await Promise.all([startLost(EAGER), ...asked]);
  }
  for (const zone of lost) {
    await site.waitForLog(zone, QUARANTINED);
    assert.ok(existsSync(join(site.path(zone, 'metadata'), 'set-aside')));
    await site.requireMissing(zone, lostKey);
  }
  await site.waitUntilProtected();
  await requireLossReported(site, survivor);
  await finish(site, survivor);
  // Without a grace period, the curator would delete shards that later rollbacks need.
  await site.stop(...lost);
  await site.startAll(lost);
}

/** A newer replica reappears after a recovery. The deletion hold has kept its versions' shards. */
async function newerReplicaTurnsUp({ site, note }: Drill): Promise<void> {
  const survivor = site.pick(ZONES);
  const lost = othersOf(survivor);
  const newer = site.pick(lost);
  note(`${survivor} survives, ${newer} turns up`);
  await site.stop(survivor);
  await site.write(newer);
  await site.stop(...lost);
  const found = site.snapshot(newer);
  await site.run(survivor, 'metadata', 'recover', '--yes');
  await site.start(survivor);
  await comeBack(site, lost);

  await site.stop(...ZONES);
  site.replace(newer, 'metadata', found);
  await site.run(newer, 'metadata', 'recover', '--yes');
  await site.start(newer);
  await comeBack(site, othersOf(newer));
  await finish(site, newer);
}

/**
 * A server with a newer replica reappears. It missed the first recovery, and the other two have a
 * quorum.
 *
 * @param forgotten how many recoveries the operator forgets at the first attempt
 */
async function newerServerTurnsUp({ site, note }: Drill, forgotten: number): Promise<void> {
  const survivor = site.pick(ZONES);
  const newer = site.pick(othersOf(survivor));
  const third = othersOf(survivor).filter((zone) => zone !== newer);
  note(`${survivor} survives, ${newer} turns up`);
  await site.stop(survivor);
  await site.write(newer);
  await site.stop(newer, ...third);
  await site.run(survivor, 'metadata', 'recover', '--yes');
  if (forgotten === 2) await site.run(survivor, 'metadata', 'recover', '--yes');
  await site.start(survivor);
  await site.startAll(third, ZONES);
  const { epoch } = JSON.parse(
    await site.run(survivor, 'recovery', 'report', '--json'),
  ) as Recovery;

  await site.stop(...ZONES);
  if (forgotten > 0) {
    await site.run(newer, 'metadata', 'recover', '--yes');
    await site.start(newer);
    await site.startAll(othersOf(newer), ZONES);
    await site.waitForLog(newer, `--above-epoch ${epoch}`);
    await site.stop(...ZONES);
  }
  await site.run(newer, 'metadata', 'recover', '--above-epoch', `${epoch}`, '--yes');
  await site.start(newer);
  await comeBack(site, othersOf(newer));
  await finish(site, newer);
}

/**
 * Stops `survivor`. The others then delete a version that stays in the ledger, and write one that
 * does not enter it. Returns the key of that one.
 */
async function goOnWithout(site: Site, survivor: Zone): Promise<string> {
  const other = site.pick(othersOf(survivor));
  const deleted = await site.writeUnlocked(survivor, 'kept');
  await site.write(other);
  await site.waitUntilRecorded();
  await site.stop(survivor);
  await site.deleteVersion(other, deleted);
  const { Key } = await site.writeUnlocked(other, 'lost');
  await site.waitUntilRecorded();
  return Key;
}

async function requireLossReported(site: Site, zone: Zone): Promise<void> {
  const text = await site.run(zone, 'recovery', 'report', '--json');
  const report = JSON.parse(text) as ResultOf<'ReportRecovery'>;
  assert.ok(report?.lost != null && report.blobs.count > 0 && report.blobs.isComplete, text);
}

/** Starts the other servers after a recovery or a restore, and waits for three voters. */
async function comeBack(site: Site, zones: readonly Zone[]): Promise<void> {
  await site.startAll(zones, ZONES);
  await site.waitUntilProtected();
}

/** Checks the hold and the mark in the lock trail, ends the hold, and writes again. */
async function finish(site: Site, zone: Zone): Promise<void> {
  await site.waitUntilProtected();
  assert.match(await site.run(zone, 'status'), /DELETION IS ON HOLD/);
  assert.match(await site.run(zone, 'audit', 'verify'), /a recovery at[^]*is intact/);
  await site.run(zone, 'recovery', 'finish');
  assert.doesNotMatch(await site.run(zone, 'status'), /ON HOLD/);
  await site.write(zone);
}
