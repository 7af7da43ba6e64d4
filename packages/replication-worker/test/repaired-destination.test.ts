import type { VersionHead } from '@azimuth/records';

import { CopyRepair } from '../../admin/src/regions/repair-copies';
import { Region } from './region-story';

let region: Region;
let lost: readonly VersionHead[];

async function write(): Promise<void> {
  for (const key of ['a', 'b', 'c']) {
    await region.put(key);
    await region.pass(2);
  }
}

async function beginRepair(missing: readonly VersionHead[]): Promise<CopyRepair> {
  const repair = new CopyRepair(region, (await region.view.bucket('photos'))!, 'photos');
  for (const head of missing) await repair.add({ ...head, verdict: 'missing', differences: [] });
  return repair;
}

beforeEach(async () => {
  region = await Region.open(7);
  region.start('a');
  await region.pass(10);
  await write();
  lost = await region.heads();
  region.other.copies.clear();
});

describe('P5: the recovery point of a destination that has lost its copies', () => {
  it('is taken back by the first copy of a repair', async () => {
    expect(region.other.completeMs).toBeGreaterThan(0);
    await (await beginRepair(lost.slice(0, 1))).finish();
    await region.pass(5);
    expect([region.other.copies.size, region.other.completeMs]).toEqual([1, 0]);
  });

  it('does not return after a repair that was cut off, but after a complete one', async () => {
    await beginRepair(lost);
    await write();
    expect(await region.missingBeforeRecoveryPoint()).toEqual([]);
    await (await beginRepair(lost)).finish();
    await region.pass(5);
    await write();
    await region.expectEqual();
    expect(region.clock.wallMs() - region.other.completeMs).toBeLessThan(5_000);
  });
});
