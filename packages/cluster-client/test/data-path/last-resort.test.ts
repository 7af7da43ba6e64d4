import { bodyOf, makeBody, makeFixture, withoutZoneC } from './data-path-fixture';
import type { DiskFault } from './memory-storage';

const BODY = makeBody(200_000);
const DEAD = { kind: 'refuse', code: 'UNAVAILABLE' } as const;
const FROZEN = { kind: 'frozen' } as const;

/** Stores a 4+2 body, marks zone c down, and injects faults by disk. */
async function makeOutage(faults: Record<string, DiskFault>) {
  const fixture = makeFixture();
  const stored = bodyOf(await fixture.write(BODY));
  fixture.view.current = withoutZoneC(fixture.view.current);
  for (const [diskId, fault] of Object.entries(faults)) fixture.storage.faults.set(diskId, fault);
  const readsBack = async () => (await fixture.read(stored, 0, BODY.length)).equals(BODY);
  return { ...fixture, readsBack };
}

describe('R5: disks that are marked down', () => {
  it.each<[string, Record<string, DiskFault>]>([
    ['another zone is dead', { a0: DEAD, a1: DEAD }],
    ['another zone is frozen', { a0: FROZEN, a1: FROZEN }],
    ['another shard is corrupt', { b0: { kind: 'corrupt' } }],
    ['they are needed, and slow', { a0: DEAD, a1: DEAD, c0: { kind: 'slow', delayMs: 2_000 } }],
  ])('serve a read when %s', async (_, faults) => {
    expect(await (await makeOutage(faults)).readsBack()).toBe(true);
  });

  it('serve a read although they are suspect too', async () => {
    const { view, readsBack } = await makeOutage({ a0: DEAD, a1: DEAD });
    view.isSuspect = () => true;
    expect(await readsBack()).toBe(true);
  });

  it('get no request, and no hedge, while the others suffice', async () => {
    const { storage, readsBack } = await makeOutage({ a0: { kind: 'slow', delayMs: 600 } });
    expect(await readsBack()).toBe(true);
    expect(storage.reads).toHaveLength(4);
  });

  it('cost one timeout when they are unreachable, and the next read less', async () => {
    const { clock, dataPath, readsBack } = await makeOutage({ a0: DEAD, c0: FROZEN, c1: FROZEN });
    for (const limitMs of [4_500, 2_500]) {
      const startedMs = clock.monotonicMs();
      await expect(readsBack()).rejects.toMatchObject({ code: 'TOO_FEW_SHARDS' });
      expect(clock.monotonicMs() - startedMs).toBeLessThan(limitMs);
    }
    expect(dataPath.memoryBytes().reading).toBe(0);
  });
});

it('beside a dead zone, a write uses suspect disks that the leader has not marked down', async () => {
  const fixture = await makeOutage({ c0: DEAD, c1: DEAD });
  fixture.view.isSuspect = (diskId) => diskId.startsWith('a');
  const startedMs = fixture.clock.monotonicMs();
  expect((await fixture.write(BODY)).data.missing).toEqual([]);
  expect(fixture.clock.monotonicMs() - startedMs).toBeLessThan(5_000);
});
