/**
 * `npm run bench import [-- --rounds N]` copies from a real MinIO into one server, with `azimuth
 * import` and with `mc mirror`, in alternating runs. The time of the import runs from its command
 * to its last version.
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { parseArgs } from 'node:util';

import { AdminClient } from '@azimuth/admin';
import { mapLimited } from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';

import { eventually } from '../chaos/eventually';
import { ROOT_KEYS, SingleServer } from '../integration/single-server';
import { wholeNumberOption } from '../options/number-option';
import { MINIO_ROOT, MinioServer } from '../services/minio-server';
import { markdownTable, median } from './report';

const WORKS = [
  { bucket: 'small', count: 10_000, sizeKib: 4 },
  { bucket: 'large', count: 200, sizeKib: 16 * 1024 },
];
const TIMEOUT_MS = 600_000;

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '3' } } });
const rounds = wholeNumberOption('rounds', values.rounds, 1);

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}

/** Times both tools on a new server. Their order alternates between rounds. */
async function round(minio: MinioServer, { bucket, count }: (typeof WORKS)[number], at: number) {
  const server = await SingleServer.start({ AZIMUTH_BUCKETS: 'mirror' });
  const { address } = server.process;
  const admin = new AdminClient({ ...ROOT_KEYS, url: `http://${address}` }, systemHost);
  const secret = { AZIMUTH_SOURCE_SECRET_KEY: MINIO_ROOT.secretAccessKey };
  const alias = { MC_HOST_ours: `http://${ROOT_KEYS.accessKey}:${ROOT_KEYS.secretKey}@${address}` };
  const mirror = () =>
    secondsOf(() => minio.mc(['mirror', '--quiet', `minio/${bucket}`, 'ours/mirror'], alias));
  const copy = async (): Promise<number> => {
    const seconds = await secondsOf(async () => {
      await server.azimuthWith(
        secret,
        'import',
        'start',
        ...minio.sourceOptions,
        '--bucket',
        bucket,
      );
      await eventually('the first pass', TIMEOUT_MS, async () => {
        return (await admin.call('GetImportStatus', {}))?.buckets[0]?.completeAsOfMs != null;
      });
    });
    const end = await admin.call('FinishImport', { skipVerify: true });
    assert.deepEqual([end.isFinished, end.versions], [true, count]);
    return seconds;
  };
  try {
    if (at % 2 === 0) return { mirror: await mirror(), copy: await copy() };
    return { copy: await copy(), mirror: await mirror() };
  } finally {
    admin.close();
    await server.remove();
  }
}

async function measure(minio: MinioServer): Promise<void> {
  const rows = await mapLimited(WORKS, 1, async (work) => {
    const { bucket, count, sizeKib } = work;
    await minio.root.createBucket({ Bucket: bucket });
    const keys = Array.from({ length: count }, (_, n) => `${bucket}/d${n % 100}/k${n}`);
    await mapLimited(keys, 8, (key) => minio.put(key, randomBytes(sizeKib * 1024)));
    const runs = await mapLimited(Array.from({ length: rounds }), 1, (_, at) =>
      round(minio, work, at),
    );
    return [
      `${count} × ${sizeKib} KiB`,
      median(runs.map(({ mirror }) => mirror)).toFixed(1),
      median(runs.map(({ copy }) => copy)).toFixed(1),
      runs.map(({ mirror, copy }) => (mirror / copy).toFixed(2)).join(', '),
    ];
  });
  console.log(
    markdownTable(['objects', 'mc mirror, s', 'import, s', 'times as fast, each round'], rows),
  );
}

void MinioServer.start().then((minio) => measure(minio).finally(() => minio.remove()));
