import { randomBytes, randomFillSync } from 'node:crypto';

/** Size of the random byte pool. A system call costs 10 µs for any size, so it is amortized. */
const POOL_BYTES = 4096;
const POOLED_BYTES_MAX = 64;
const pool = Buffer.allocUnsafeSlow(POOL_BYTES);
let poolUsedBytes = POOL_BYTES;

function pooledBytes(sizeBytes: number): Buffer {
  if (poolUsedBytes + sizeBytes > POOL_BYTES) {
    randomFillSync(pool);
    poolUsedBytes = 0;
  }
  const source = pool.subarray(poolUsedBytes, poolUsedBytes + sizeBytes);
  poolUsedBytes += sizeBytes;
  const bytes = Buffer.from(source);
  // The caller may use these random bytes as a secret key, so leave no copy behind.
  source.fill(0);
  return bytes;
}

/**
 * Unpredictable bytes from the operating system, for keys, nonces and unique tokens. They do not
 * come from an injected `Random`, so no caller or setting can make a nonce repeat. Only the
 * simulator's own bundle links a seeded replacement.
 */
export function secureBytes(sizeBytes: number): Buffer {
  return sizeBytes <= POOLED_BYTES_MAX ? pooledBytes(sizeBytes) : randomBytes(sizeBytes);
}
