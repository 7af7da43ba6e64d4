/**
 * Large uploads and planned work on three real servers. See docs/operations/game-day.md.
 *
 * Usage: npm run suite uploads [-- --scenario NAME] [--disks N] [--rounds N]
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { systemRandom } from '@azimuth/common';
import { runProgram } from '@azimuth/testkit';

import { pause } from '../chaos/eventually';
import { Site, ZONES } from '../operator-errors/site';
import type { Zone } from '../operator-errors/site';
import { containsName, namedChoices } from '../options/named-choices';
import { wholeNumberOption } from '../options/number-option';
import { probe } from './probe';
import { beginUploads, Bucket } from './uploads';
import type { Uploads } from './uploads';

/** The bytes that the client has sent reach the storage nodes in this time. */
const SETTLE_MS = 1_000;

/** A scenario's setup. `victim` leads the root group, and the client connects to `entry`. */
interface Stage {
  readonly site: Site;
  readonly victim: Zone;
  readonly entry: Zone;
}

/** Runs a scenario, and returns its observations. Rejects when a request has failed. */
type Play = (stage: Stage) => Promise<string>;

const SCENARIOS: readonly { readonly name: string; readonly play: Play }[] = [
  {
    name: 'upload-kill',
    play: withUploads(({ site, victim }) => site.server(victim).stop('SIGKILL')),
  },
  {
    name: 'upload-freeze',
    play: withUploads(async ({ site, victim }, { resume, ended }) => {
      process.kill(site.server(victim).pid!, 'SIGSTOP');
      resume();
      await ended;
      await site.server(victim).stop('SIGKILL');
    }),
  },
  {
    name: 'upload-stop',
    play: withUploads((stage, uploads) =>
      mustWait(stage.site.server(stage.victim).stop('SIGTERM'), uploads),
    ),
  },
  {
    // The client holds its uploads until the server has given up on them.
    name: 'upload-stop-slow',
    play: withUploads(({ site, victim }) => site.server(victim).stop('SIGTERM')),
  },
  {
    name: 'upload-maintenance',
    play: withUploads(async (stage, uploads) => {
      await mustWait(maintain(stage, 'start', '--wait'), uploads, 5 * SETTLE_MS);
      await stage.site.server(stage.victim).stop('SIGKILL');
    }),
  },
  { name: 'pause-calm', play: withProbe(() => pause(5 * SETTLE_MS)) },
  { name: 'pause-restart', play: withProbe(restart) },
  {
    name: 'pause-maintenance',
    play: withProbe(async (stage) => {
      await maintain(stage, 'start', '--wait');
      await restart(stage);
      await maintain(stage, 'end');
    }),
  },
];

/** Injects a fault while uploads are half done. It must leave the victim stopped. */
function withUploads(fault: (stage: Stage, uploads: Uploads) => Promise<void>): Play {
  return async (stage) => {
    const { site, victim, entry } = stage;
    const uploads = await beginUploads(site.client(entry), systemRandom.bytes(4).toString('hex'));
    site.server(entry).output = '';
    await pause(SETTLE_MS);
    await fault(stage, uploads);
    uploads.resume();
    const outcomes = await uploads.ended;
    const errors = outcomes.filter((error) => error !== null);
    assert.deepEqual(errors, [], `${errors.length} of ${outcomes.length} uploads failed`);
    const moves = site.server(entry).output.split('write moved to another').length - 1;
    const other = ZONES.find((zone) => zone !== victim && zone !== entry)!;
    assert.deepEqual(await uploads.verify(site.client(other)), []);
    await site.start(victim);
    await maintain(stage, 'end');
    return `0 of ${outcomes.length} uploads failed, ${moves} moved, all bytes read back`;
  };
}

/** Checks that planned work waits for the uploads, and then lets them end. */
async function mustWait(work: Promise<void>, uploads: Uploads, waitMs = SETTLE_MS): Promise<void> {
  const first = await Promise.race([work.then(() => 'work'), pause(waitMs)]);
  assert.notEqual(first, 'work', 'nobody has waited for the uploads');
  uploads.resume();
  await work;
}

function withProbe(work: (stage: Stage) => Promise<void>): Play {
  return async (stage) => {
    const { requests, errors, longestMs } = await probe(stage.site.client(stage.entry), () =>
      work(stage).then(() => pause(2 * SETTLE_MS)),
    );
    assert.deepEqual(errors, []);
    const [read, write] = [Math.round(longestMs.read), Math.round(longestMs.write)];
    return `0 of ${requests} requests failed, longest read ${read} ms, longest write ${write} ms`;
  };
}

async function restart({ site, victim }: Stage): Promise<void> {
  await site.server(victim).stop('SIGTERM');
  await site.start(victim);
}

async function maintain({ site, victim, entry }: Stage, verb: string, ...more: string[]) {
  const args = ['zone', 'maintenance', verb, victim, '--data', site.server(entry).data, ...more];
  await runProgram(args, site.env);
}

async function stageOf(site: Site): Promise<Stage> {
  await site.waitUntilProtected();
  const { metadata } = await site.server('a').status();
  const victim = metadata.find(({ leads }) => leads.includes('root'))!.zone as Zone;
  return { site, victim, entry: site.pick(ZONES.filter((zone) => zone !== victim)) };
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      scenario: { type: 'string' },
      disks: { type: 'string', default: '2' },
      rounds: { type: 'string', default: '1' },
    },
  });
  const scenarios = namedChoices('scenario', values.scenario, SCENARIOS, containsName);
  const rounds = wholeNumberOption('rounds', values.rounds, 1);
  const directory = mkdtempSync(join(tmpdir(), 'azimuth-uploads-'));
  const site = new Site(directory, systemRandom, wholeNumberOption('disks', values.disks, 1));
  try {
    await site.bootstrap();
    await site.client('a').createBucket({ Bucket });
    for (let round = 0; round < rounds; round += 1) {
      for (const { name, play } of scenarios) {
        console.log(`${name}: PASS, ${await play(await stageOf(site))}`);
      }
    }
    await site.stop(...ZONES);
    rmSync(directory, { recursive: true });
  } catch (error) {
    for (const zone of ZONES)
      writeFileSync(join(directory, `${zone}.log`), site.server(zone).output);
    console.error('FAIL', error, `\nthe data and the logs are in ${directory}`);
    await Promise.all(ZONES.map((zone) => site.server(zone).stop('SIGKILL')));
    process.exitCode = 1;
  }
}

void main().then(() => process.exit());
