import { BUFFER_STEP_BYTES, BufferPool } from '../../src/store/buffer-pool';

it('reuses a buffer for a similar size, but never for a larger one or twice at a time', () => {
  const pool = new BufferPool(4 * BUFFER_STEP_BYTES);
  const buffer = pool.take(BUFFER_STEP_BYTES + 1);
  pool.give(buffer);
  expect(pool.take(2 * BUFFER_STEP_BYTES + 1)).toHaveLength(3 * BUFFER_STEP_BYTES);
  expect(pool.take(2 * BUFFER_STEP_BYTES) === buffer).toBe(true);
  expect(pool.take(2 * BUFFER_STEP_BYTES) === buffer).toBe(false);
});

it('drops the oldest buffers above its bound, so that it follows a change of sizes', () => {
  const pool = new BufferPool(3 * BUFFER_STEP_BYTES);
  const sizes = [2, 1, 1].map((steps) => steps * BUFFER_STEP_BYTES);
  const given = sizes.map((size) => pool.take(size));
  for (const buffer of given) pool.give(buffer);
  expect(sizes.map((size) => given.includes(pool.take(size)))).toEqual([false, true, true]);
});
