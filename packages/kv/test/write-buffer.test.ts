import { WriteBuffer } from '../src/write-buffer';

/** A write that `WriteBuffer` counts as 100 bytes. */
const RECORD = [{ key: Buffer.alloc(18), value: Buffer.alloc(50) }];
const LIMITS = { minBytes: 1_000, maxBytes: 8_000 };

function open(tableBytes: number, limits = LIMITS) {
  const tables = {
    bytes: tableBytes,
    flushes: 0,
    onFlush: () => Promise.resolve(),
    sizeBytes: () => Promise.resolve(tables.bytes),
    flush(): Promise<void> {
      tables.flushes += 1;
      return tables.onFlush();
    },
  };
  const buffer = new WriteBuffer(tables, limits);
  const bytesUntilFlush = async (): Promise<number> => {
    const { flushes } = tables;
    let bytes = 0;
    for (; tables.flushes === flushes; bytes += 100) await buffer.add(RECORD);
    return bytes;
  };
  return { tables, buffer, bytesUntilFlush };
}

it.each([
  ['a small store flushes at the minimum', 0, LIMITS, 1_000],
  ['a larger one at a quarter of its tables', 20_000, LIMITS, 5_000],
  ['a huge one at the maximum', 1e12, LIMITS, 8_000],
  [
    'its owner may refuse a step',
    1e12,
    { ...LIMITS, mayGrowTo: (to: number) => to < 3_000 },
    3_000,
  ],
  ['with little memory, the minimum holds', 1e12, { ...LIMITS, maxBytes: 10 }, 1_000],
])('%s, before LevelDB would', async (_, tableBytes, limits, flushedBytes) => {
  const { bytesUntilFlush } = open(tableBytes, limits);
  expect([await bytesUntilFlush(), await bytesUntilFlush()]).toEqual([flushedBytes, flushedBytes]);
  expect(WriteBuffer.backstopBytes(limits)).toBeGreaterThan(flushedBytes);
});

it('shrinks with the store', async () => {
  const { tables, bytesUntilFlush } = open(20_000);
  await bytesUntilFlush();
  tables.bytes = 0;
  expect(await bytesUntilFlush()).toBe(1_000);
});

it('has one flush at a time, and goes on after one that failed', async () => {
  const { tables, buffer, bytesUntilFlush } = open(0);
  const batch = Array.from({ length: 10 }, () => RECORD).flat();
  let fail = (): void => undefined;
  const started = new Promise<void>((resolve) => {
    tables.onFlush = () => {
      resolve();
      return new Promise((_, reject) => (fail = () => reject(new Error('no room'))));
    };
  });
  const first = buffer.add(batch);
  await started;
  await buffer.add(batch);
  expect(tables.flushes).toBe(1);
  fail();
  await first;
  tables.onFlush = () => Promise.resolve();
  expect(await bytesUntilFlush()).toBe(100);
});
