import { countIdleHours, countRollingUpgrade } from './counted-jobs';

// The short forms of `npm run bench scale`.
describe('background work is in proportion to what changed', () => {
  it('a rolling upgrade reads only what was written meanwhile, and lists little more', async () => {
    const size = { servers: 12, disksPerServer: 2, groups: 24, blobsPerGroup: 1_000 };
    const work = await countRollingUpgrade(size);
    expect(work).toMatchObject({ oldRead: 0, groupsUnverified: 0 });
    expect(work.read).toBeGreaterThan(0);
    expect(work.listed).toBeLessThanOrEqual(work.written);
  });

  it('an idle hour lists at most 0.5 % of the shards, also under a new curator', async () => {
    const size = { servers: 6, disksPerServer: 2, groups: 600, blobsPerGroup: 4 };
    const { worst, total } = await countIdleHours(size, 12);
    expect(total.listed).toBeGreaterThan(0);
    expect(worst.listed).toBeLessThanOrEqual(0.005);
    expect(worst.read).toBe(0);
  });
});
