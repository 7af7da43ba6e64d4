/** The rows of `npm run bench scale` that measure the curator's jobs. */
import { countIdleHours, countRollingUpgrade } from '../../../packages/curator/test/counted-jobs';
import type { ScaleRow } from './scale-row';

const SIZE = { servers: 60, disksPerServer: 12, groups: 4_000 };
const IDLE_DAYS = 3;

const percent = (share: number): string => `${(100 * share).toFixed(2)} %`;

async function rollingUpgrade(): Promise<readonly ScaleRow[]> {
  const work = await countRollingUpgrade({ ...SIZE, blobsPerGroup: 10_000 });
  const { read, oldRead, written, listed, hashed, shards, groupsUnverified } = work;
  return [
    {
      name: 'bytes read after a rolling upgrade',
      target: 'only what was written meanwhile',
      result: `${percent(read / written)} of that, and ${oldRead} older shards`,
      isMet: oldRead === 0 && groupsUnverified === 0,
    },
    {
      name: 'shards listed then, and keys that their disks hash',
      target: '-',
      result: `${percent(listed / shards)} of all; each key ${(hashed / shards).toFixed(1)} times`,
      isMet: true,
    },
  ];
}

async function idleHours(): Promise<readonly ScaleRow[]> {
  const { worst, total } = await countIdleHours({ ...SIZE, blobsPerGroup: 20 }, 24 * IDLE_DAYS);
  return [
    {
      name: `shards listed in an idle hour, the worst of ${IDLE_DAYS} days`,
      target: 'at most 0.5 %',
      result: `${percent(worst.listed)}, and ${percent(worst.hashed)} of the keys hashed`,
      isMet: worst.listed <= 0.005 && worst.read === 0 && total.listed > 0,
    },
  ];
}

export const JOB_ROWS = [rollingUpgrade, idleHours];
