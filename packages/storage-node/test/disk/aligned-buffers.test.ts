import { AlignedBuffers } from '../../src/disk/aligned-buffers';

const take = (pool: AlignedBuffers, count: number): Buffer[] =>
  Array.from({ length: count }, () => pool.take());

it('never gives two callers the same memory', () => {
  const buffers = take(new AlignedBuffers(65_536), 100);
  buffers.forEach((buffer, index) => buffer.fill(index));
  expect(buffers.map((buffer) => buffer[0])).toEqual([...buffers.keys()]);
});

it('uses only its first slab after a burst, so that the later ones can be freed', () => {
  const pool = new AlignedBuffers(65_536);
  const burst = take(pool, 100);
  for (const buffer of burst) pool.give(buffer);
  expect(take(pool, 16).every(({ buffer }) => buffer === burst[0]!.buffer)).toBe(true);
});
