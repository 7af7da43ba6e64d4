/** `npm run bench encryption` compares the CPU time of encrypted and unencrypted objects. */
import { cpuSecondsOf, markdownTable, median } from './report';
import { BenchClient } from './s3-client';
import { azimuth, withStore } from './stores';
import type { RunningStore } from './stores';
import { nameOf, runCell } from './workload';
import type { Cell } from './workload';

const CELLS: readonly Cell[] = [
  { sizeBytes: 4 * 2 ** 10, concurrency: 64 },
  { sizeBytes: 16 * 2 ** 20, concurrency: 4 },
].flatMap((cell) => (['PUT', 'GET'] as const).map((operation) => ({ ...cell, operation })));
const [WARM_UP_ROUNDS, ROUNDS] = [3, 9];
const SSE_S3 =
  '<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>';

async function measure({ target, machines }: RunningStore): Promise<string> {
  const client = new BenchClient(target, 64);
  const processes = () => machines.flat().map((pid) => ({ role: 'server', pid }));
  const runs = ['plain', 'encrypted'].map((bucket) => ({
    client,
    bucket,
    processes,
    written: new Map<number, number>(),
    secondsPerCell: 1.5,
    warmUpSeconds: 0,
  }));
  for (const { bucket } of runs) await client.succeed({ method: 'PUT', path: `/${bucket}` });
  await client.succeed({
    method: 'PUT',
    path: '/encrypted',
    query: 'encryption=',
    body: Buffer.from(SSE_S3),
  });
  const rows = [];
  for (const cell of CELLS) {
    const costsMs: [plain: number[], encrypted: number[]] = [[], []];
    for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round += 1) {
      for (const turn of round % 2 === 0 ? [0, 1] : [1, 0]) {
        const result = await runCell(runs[turn]!, cell, () => undefined);
        if (result.errors > 0) throw new Error([...result.failures.keys()].join('\n'));
        if (round >= 0) costsMs[turn]!.push((1_000 * cpuSecondsOf(result)) / result.operations);
      }
    }
    const ratios = costsMs[1].map((ms, round) => ms / costsMs[0][round]!);
    rows.push([
      nameOf(cell),
      ...costsMs.map((each) => median(each).toPrecision(3)),
      median(ratios).toFixed(2),
    ]);
  }
  await client.close();
  return markdownTable(['CPU ms of an operation', 'plain', 'SSE-S3', 'median ratio'], rows);
}

// The servers inherit this variable. Without it they would encrypt both buckets.
process.env['AZIMUTH_ENCRYPT_BY_DEFAULT'] = 'false';
void withStore(azimuth, measure).then(console.log);
