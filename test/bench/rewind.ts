/**
 * `npm run bench rewind [-- --keys N]` compares a rewind with a client that copies each old version
 * back, on three real servers and for two sizes of objects.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import type { ResultOf } from '@azimuth/admin';
import { mapLimited, systemRandom } from '@azimuth/common';

import { soon } from '../chaos/eventually';
import { Site, ZONES } from '../operator-errors/site';
import { wholeNumberOption } from '../options/number-option';
import { markdownTable, median } from './report';

const SIZES_KIB = [16, 1024];
const IN_PARALLEL = 16;
const ROUNDS = 3;
/** How long a client retries a request that gets a 503. */
const TIMEOUT_MS = 60_000;

const { values } = parseArgs({ options: { keys: { type: 'string', default: '3000' } } });
const keyCount = wholeNumberOption('keys', values.keys, 1);
const directory = mkdtempSync(join(tmpdir(), 'azimuth-rewind-'));
const site = new Site(directory, systemRandom);

async function measure(): Promise<void> {
  await site.bootstrap();
  const buckets = await mapLimited(SIZES_KIB, 1, damagedBucket);
  // The sizes alternate, so that other load on the machine affects them equally.
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const { Bucket, good, damaged, rewinds } of buckets) {
      rewinds.push(await rewind(Bucket, good));
      await rewind(Bucket, damaged);
    }
  }
  const rows = await mapLimited(buckets, 1, async ({ Bucket, sizeKib, old, rewinds }) => {
    const startMs = performance.now();
    await mapLimited(old, IN_PARALLEL, ({ client, Key, VersionId }) =>
      soon(TIMEOUT_MS, () =>
        client.copyObject({ Bucket, Key, CopySource: `${Bucket}/${Key}?versionId=${VersionId}` }),
      ),
    );
    const copyMs = performance.now() - startMs;
    const commandMs = median(rewinds.map((each) => each.commandMs));
    const jobMs = rewinds.map((each) => each.jobMs);
    return [
      `${keyCount} × ${sizeKib} KiB`,
      copyMs.toFixed(0),
      commandMs.toFixed(0),
      `${median(jobMs)} (${Math.min(...jobMs)} to ${Math.max(...jobMs)})`,
      (copyMs / commandMs).toFixed(1),
    ];
  });
  const headings = ['objects', 'copies, ms', 'rewind, ms', 'its job alone, ms', 'times as fast'];
  console.log(markdownTable(headings, rows));
}

/** Fills a bucket through all servers, and overwrites each key. Notes the time after each step. */
async function damagedBucket(sizeKib: number) {
  const Bucket = `rewind-${sizeKib}`;
  const clients = ZONES.map((zone) => site.client(zone));
  await clients[0]!.createBucket({ Bucket });
  await clients[0]!.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  // Wait until every gateway knows that versioning is enabled.
  await site.waitUntilRecorded();
  const writeAll = (Body: Buffer) =>
    mapLimited([...Array(keyCount).keys()], IN_PARALLEL, async (n) => {
      const [client, Key] = [clients[n % clients.length]!, `${n}`];
      const { VersionId } = await soon(TIMEOUT_MS, () => client.putObject({ Bucket, Key, Body }));
      return { client, Key, VersionId };
    });
  const old = await writeAll(randomBytes(sizeKib * 1024));
  const good = new Date();
  await writeAll(Buffer.from('damaged'));
  const rewinds: Awaited<ReturnType<typeof rewind>>[] = [];
  return { Bucket, sizeKib, old, good, damaged: new Date(), rewinds };
}

/** Runs and times `azimuth bucket rewind`, including the startup of its process. */
async function rewind(bucket: string, to: Date) {
  const startMs = performance.now();
  const command = ['bucket', 'rewind', bucket, '--to', to.toISOString(), '--wait', '--json'];
  const lines = (await site.run('a', ...command)).trim().split('\n');
  const commandMs = performance.now() - startMs;
  const { restore, startedMs, finishedMs } = JSON.parse(lines.at(-1)!) as ResultOf<'RewindBucket'>;
  assert.equal(restore, keyCount);
  return { commandMs, jobMs: finishedMs! - startedMs };
}

void measure().finally(async () => {
  await site.stop(...ZONES);
  rmSync(directory, { recursive: true });
});
