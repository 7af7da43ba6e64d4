/** The ways back from a lost majority. Each begins and ends with three running servers. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import type { ResultOf } from '@azimuth/admin';

import { othersOf } from './scenarios';
import type { Drill } from './scenarios';
import { ZONES } from './site';
import type { Site, Zone } from './site';

export const RECOVERIES = new Map<string, (drill: Drill) => Promise<void>>([
  ['two-metadata-lost', twoMetadataLost],
  ['lost-nodes-return', (drill) => lostNodesReturn(drill, 'survivor')],
  ['lost-nodes-return-first', (drill) => lostNodesReturn(drill, 'lost')],
  ['newer-replica-turns-up', newerReplicaTurnsUp],
]);

/** A curator with this setting deletes at once what its metadata takes for garbage. */
const EAGER = { AZIMUTH_GARBAGE_GRACE_MS: '0' };
const SET_ASIDE = 'set the replica of the metadata aside';

/** Later, both lost directories turn up again, and are mounted. */
async function twoMetadataLost({ site, note }: Drill): Promise<void> {
  const survivor = site.pick(ZONES);
  const lost = othersOf(survivor);
  const parts = lost.map(() => site.pick(['metadata', 'data'] as const));
  note(`${survivor} survives, ${parts.join(' and ')} lost`);
  await goOnWithout(site, survivor);
  await assert.rejects(site.run(survivor, 'metadata', 'recover', '--yes'), /still answer/);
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
  const startLost = () => Promise.all(lost.map((zone) => site.start(zone, [], EAGER)));
  if (first === 'lost') {
    await startLost();
    await site.start(survivor);
  } else {
    await site.start(survivor);
    // What they answer or acknowledge from their first moment on must be of the new history.
    const asked = lost.flatMap((zone) => [site.requireMissing(zone, lostKey), site.write(zone)]);
    await Promise.all([startLost(), ...asked]);
  }
  for (const zone of lost) {
    await site.waitForLog(zone, SET_ASIDE);
    assert.ok(existsSync(join(site.path(zone, 'metadata'), 'set-aside')));
    await site.requireMissing(zone, lostKey);
  }
  await site.waitUntilProtected();
  await requireLossReported(site, survivor);
  await finish(site, survivor);
  // An eager curator would not leave the old copies of later scenarios their shards.
  await site.stop(...lost);
  await site.startAll(lost);
}

/** The hold has kept the shards of the versions that the first recovery has lost. */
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
export async function comeBack(site: Site, zones: readonly Zone[]): Promise<void> {
  await site.startAll(zones, ZONES);
  await site.waitUntilProtected();
}

/** Checks the hold and the mark in the lock trail, ends the hold, and writes again. */
export async function finish(site: Site, zone: Zone): Promise<void> {
  await site.waitUntilProtected();
  assert.match(await site.run(zone, 'status'), /DELETION IS ON HOLD/);
  assert.match(await site.run(zone, 'audit', 'verify'), /a recovery at[^]*is intact/);
  await site.run(zone, 'recovery', 'finish');
  assert.doesNotMatch(await site.run(zone, 'status'), /ON HOLD/);
  await site.write(zone);
}
