import { StoreError, systemClock } from '@azimuth/common';

import { CachedDriver } from '../../src/encryption/drivers/cached-driver';

const KEY = Buffer.alloc(32, 7);

async function withKnownKey() {
  const world = { nowMs: 0, calls: 0, failure: null as Error | null };
  const response = <Value>(value: Value): Promise<Value> => {
    world.calls += 1;
    return world.failure === null ? Promise.resolve(value) : Promise.reject(world.failure);
  };
  const server = {
    generate: () => response({ plaintext: KEY, wrapped: KEY }),
    unwrap: () => response(KEY),
  };
  const driver = new CachedDriver(server, 300_000, {
    ...systemClock,
    monotonicMs: () => world.nowMs,
  });
  await driver.generate('key');
  const unwrapAt = (nowMs: number): Promise<Buffer> => {
    world.nowMs = nowMs;
    return driver.unwrap('key', KEY);
  };
  return { world, driver, unwrapAt };
}

it('bridges an outage with known keys for a bounded time, and makes no new key', async () => {
  const { world, driver, unwrapAt } = await withKnownKey();
  world.failure = new Error('connection refused');
  for (const nowMs of [1, 20_000, 20_001, 299_999]) expect(await unwrapAt(nowMs)).toEqual(KEY);
  expect(world.calls).toBe(3);
  await expect(driver.generate('key')).rejects.toThrow('KMS_UNAVAILABLE');
  await expect(unwrapAt(300_000)).rejects.toThrow('KMS_UNAVAILABLE');
});

it('forgets a refused key, so that a later outage does not bring it back', async () => {
  const { world, unwrapAt } = await withKnownKey();
  world.failure = new StoreError('KMS_KEY_DISABLED');
  await expect(unwrapAt(10_000)).rejects.toThrow('KMS_KEY_DISABLED');
  world.failure = new Error('connection refused');
  await expect(unwrapAt(10_001)).rejects.toThrow('KMS_UNAVAILABLE');
});
