/** Operator error scenarios. Each begins and ends with three running servers. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { freePort, runProgram, ServerProcess } from '@azimuth/testkit';

import { ZONES } from './site';
import type { Site, Zone } from './site';

/** Snapshots from the time when the cluster had one, two and three servers. */
export interface Snapshots {
  readonly alone: string;
  readonly two: string;
  readonly three: string;
}

export interface Drill {
  readonly site: Site;
  readonly snapshots: Snapshots;
  /** Reports a random choice. */
  readonly note: (choice: string) => void;
}

export const SCENARIOS = new Map<string, (drill: Drill) => Promise<void>>([
  ['old-first-server', oldFirstServer],
  ['old-copy-runs-alone', rolledBackRunsAlone],
  ['old-copy', rollback],
  ['old-copy-and-late-witness', rollbackAndLateWitness],
  ['two-old-copies', twoRollbacks],
  ['two-old-copies-run-alone', twoRolledBackRunAlone],
  ['copy-beside-original', copyBesideOriginal],
  ['missing-mounts', missingMounts],
  ['foreign-mount', foreignMount],
  ['declared-lost', declaredLost],
  ['wiped-first-server', wipedFirstServer],
  ['wiped-after-restart', wipedAfterRestart],
  ['new-addresses', newAddresses],
]);

/** A rolled-back replica runs alone, and gets a higher term and a longer log than its peers. */
export async function grow(site: Site): Promise<Snapshots> {
  await site.readdress();
  await site.start('a');
  await site.createBucket('a');
  await site.write('a');
  const alone = site.snapshot('a');
  await site.start('b', ['a']);
  await site.waitForVoters(2);
  await site.write('b');
  const two = site.snapshot('a', 'b');
  await site.start('c', ['a']);
  await site.waitUntilProtected();
  return { alone, two, three: site.snapshot(...ZONES) };
}

export function othersOf(...zones: Zone[]): Zone[] {
  return ZONES.filter((zone) => !zones.includes(zone));
}

/**
 * Stops `zone` after some writes. In two of three cases another server has missed these writes, so
 * that only the third one still has them. Returns the servers that are stopped.
 */
async function stopAfterWrites({ site, note }: Drill, zone: Zone): Promise<Zone[]> {
  const lagging = site.pick([[], ...othersOf(zone).map((other) => [other])]);
  note(`lagging: ${lagging.join() || 'none'}`);
  await site.stop(...lagging);
  await site.write(zone);
  await site.stop(zone);
  return [zone, ...lagging];
}

async function oldFirstServer(drill: Drill): Promise<void> {
  const { site, snapshots, note } = drill;
  const part = site.pick(['all', 'data', 'metadata'] as const);
  note(part);
  const stopped = await stopAfterWrites(drill, 'a');
  site.replace('a', part, snapshots.alone);
  await startOrDeclare(site, stopped);
  await site.waitForLog('a', 'quarantined the metadata replica');
  assert.ok(existsSync(join(site.path('a', 'metadata'), 'set-aside')));
}

/** The copy gets a higher term and a longer log than the healthy servers have. */
async function rolledBackRunsAlone({ site, snapshots }: Drill): Promise<void> {
  await site.write('a');
  await site.stop(...ZONES);
  site.replace('a', 'all', snapshots.alone);
  for (let starts = 0; starts < 4; starts += 1) {
    await site.stop('a');
    await site.start('a');
    const client = site.client('a');
    for (let n = 0; n < 50; n += 1) await client.createBucket({ Bucket: `fork-${starts}-${n}` });
  }
  await site.startAll(['b', 'c']);
  await site.waitForLog('a', 'quarantined the metadata replica');
}

async function rollback(drill: Drill): Promise<void> {
  const { site, snapshots, note } = drill;
  const zone = site.pick(ZONES);
  const part = site.pick(['all', 'data', 'metadata', 'disk'] as const);
  const time = site.pick(zone === 'c' ? ['three', 'now'] : ['two', 'three', 'now']);
  note(`${part} of ${zone} from ${time}`);
  const snapshot = time === 'now' ? site.snapshot(zone) : snapshots[time as keyof Snapshots];
  const stopped = await stopAfterWrites(drill, zone);
  site.replace(zone, part, snapshot);
  await startOrDeclare(site, stopped);
}

/** The only server with the last writes returns late. The other two must wait for it. */
async function rollbackAndLateWitness({ site, note }: Drill): Promise<void> {
  const zone = site.pick(ZONES);
  const lagging = site.pick(othersOf(zone));
  note(`all of ${zone}, lagging: ${lagging}`);
  const snapshot = site.snapshot(zone);
  // These restarts advance the history, and show it to the server that will lag.
  for (const each of [zone, lagging]) {
    await site.stop(each);
    await site.start(each);
  }
  await site.server(lagging).stop('SIGTERM');
  await site.write(zone);
  await site.stop(...ZONES);
  site.replace(zone, 'all', snapshot);
  const started = site.startAll([zone, lagging]);
  await site.waitForLog(zone, 'not voting until all voters respond');
  await Promise.all([started, site.startAll(othersOf(zone, lagging))]);
}

/** Rolls back two servers, but not their disks, which hold shards that no other server has. */
async function twoRollbacks({ site, note }: Drill): Promise<void> {
  const pair = othersOf(site.pick(ZONES));
  const part = site.pick(['data', 'metadata'] as const);
  note(`${part} of ${pair.join()}`);
  const snapshot = site.snapshot(...pair);
  await site.write(site.pick(ZONES));
  await site.stop(...pair);
  for (const zone of pair) site.replace(zone, part, snapshot);
  await site.startAll(pair);
}

/** Two rolled-back replicas form a quorum and accept writes, until the third server returns. */
async function twoRolledBackRunAlone({ site }: Drill): Promise<void> {
  const third = site.pick(ZONES);
  const pair = othersOf(third);
  const snapshot = site.snapshot(...pair);
  await site.stop(third);
  await site.start(third);
  await site.write(third);
  // A server that is killed within a second of the writes does not know that they were committed.
  await site.waitUntilRecorded();
  await site.stop(...ZONES);
  const undo = pair.map((zone) => site.replace(zone, 'all', snapshot));
  await site.startAll(pair);
  const returned = site.start(third);
  for (const zone of pair) await site.waitForLog(zone, 'the others have no quorum');
  await site.stop(...pair);
  for (const each of undo) each();
  await Promise.all([returned, site.startAll(pair)]);
}

async function copyBesideOriginal({ site }: Drill): Promise<void> {
  const zone = site.pick(ZONES);
  const copy = join(site.snapshot(zone), zone);
  const twin = new ServerProcess(join(copy, 'data'), await freePort(6));
  await assert.rejects(twin.start(['--disks', join(copy, 'disk')], site.env), /is a copy of it/);
}

async function missingMounts(drill: Drill): Promise<void> {
  const { site, note } = drill;
  const part = site.pick(['data', 'metadata', 'disk'] as const);
  const first = site.pick(ZONES);
  const stopped = await stopAfterWrites(drill, first);
  const pair = [first, site.pick(othersOf(first))];
  note(`${part} of ${pair.join()}`);
  await site.stop(...pair);
  for (const zone of pair) {
    const undo = site.replace(zone, part, null);
    const command = `declare-lost ${site.path(zone, part)} `;
    if (part === 'disk') {
      // The server may lack a quorum, and so never become ready.
      const started = site.start(zone, ZONES).catch(() => undefined);
      await site.waitForLog(zone, 'cannot open a disk; it is down');
      await site.stop(zone);
      await started;
      assert.ok(!existsSync(join(site.path(zone, part), 'disk.json')));
    } else {
      await assert.rejects(site.start(zone, ZONES), (error) => String(error).includes(command));
    }
    undo();
  }
  await site.startAll([...new Set([...stopped, ...pair])]);
}

async function foreignMount(drill: Drill): Promise<void> {
  const { site, snapshots } = drill;
  const zone = site.pick(ZONES);
  const stopped = await stopAfterWrites(drill, zone);
  for (const part of ['metadata', 'disk'] as const) {
    const undo = site.replace(zone, part, snapshots.three, site.pick(othersOf(zone)));
    await assert.rejects(site.start(zone), /belongs to the server/);
    undo();
  }
  await site.startAll(stopped);
}

async function declaredLost(drill: Drill): Promise<void> {
  const { site, note } = drill;
  const zone = site.pick(ZONES);
  const part = site.pick(['data', 'metadata', 'disk'] as const);
  note(`${part} of ${zone}`);
  const stopped = await stopAfterWrites(drill, zone);
  site.replace(zone, part, null);
  await declareLost(site, zone, site.path(zone, part));
  await site.startAll(stopped, ZONES);
}

async function wipedFirstServer(drill: Drill): Promise<void> {
  const { site, note } = drill;
  const secret = site.pick([{}, { AZIMUTH_CLUSTER_SECRET: '' }]);
  note('AZIMUTH_CLUSTER_SECRET' in secret ? 'without the secret' : 'with the secret');
  const stopped = await stopAfterWrites(drill, 'a');
  site.replace('a', 'all', null);
  const bootstrapping = site.start('a', [], secret).catch(() => undefined);
  await site.startAll(stopped.slice(1));
  await site.waitForLog('a', 'has bootstrapped a second cluster');
  assert.notEqual(await site.readiness('a'), 'ok\n');
  await site.stop('a');
  await bootstrapping;
  await assert.rejects(site.start('a', [], secret), /has bootstrapped a second cluster/);
  await declareLost(site, 'a', site.path('a', 'data'));
  await site.start('a', ['b', 'c']);
}

/** A wiped server restarts before its peers report it as down. It must never become ready. */
async function wipedAfterRestart({ site }: Drill): Promise<void> {
  await site.stop(...ZONES);
  await site.startAll(ZONES);
  await site.server('a').stop('SIGKILL');
  const undo = site.replace('a', 'all', null);
  const wasReady = site.start('a').then(
    () => true,
    () => false,
  );
  await site.waitForLog('a', 'has bootstrapped a second cluster');
  await site.stop('a');
  assert.equal(await wasReady, false, 'the wiped server has served clients');
  undo();
  await site.start('a');
}

async function newAddresses(drill: Drill): Promise<void> {
  const { site } = drill;
  await stopAfterWrites(drill, site.pick(ZONES));
  await site.stop(...ZONES);
  await site.readdress();
  await site.startAll(ZONES, ZONES);
}

/** Starts servers. If a rolled-back one names a since replaced disk, declares that disk lost. */
async function startOrDeclare(site: Site, zones: readonly Zone[]): Promise<void> {
  const start = (zone: Zone): Promise<void> => site.start(zone, site.hasMoved ? ZONES : []);
  await Promise.all(
    zones.map((zone) =>
      start(zone).catch(async (error: unknown) => {
        if (!String(error).includes(`is missing from ${site.path(zone, 'disk')}`)) throw error;
        await declareLost(site, zone, site.path(zone, 'disk'));
        await start(zone);
      }),
    ),
  );
}

async function declareLost(site: Site, zone: Zone, directory: string): Promise<void> {
  await runProgram(['server', 'declare-lost', directory, '--data', site.path(zone, 'data')]);
}
