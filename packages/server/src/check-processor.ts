import { StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import { HAS_SIMD, passesSelfTest } from '@azimuth/erasure';

/**
 * Runs the self-test of the erasure code, and warns when the processor has no SIMD. Workers do not
 * call it, so that a server warns once.
 *
 * @throws StoreError INTERNAL when the self-test fails
 */
export function checkProcessor(logger: Logger): void {
  if (!passesSelfTest()) {
    throw new StoreError('INTERNAL', {
      reason: 'the erasure code failed its self-test, so this machine would write corrupt shards',
      hint: 'try another version of Node.js or another virtual CPU type, and test the hardware',
    });
  }
  if (HAS_SIMD) return;
  logger.warn(
    { hint: 'in a virtual machine, choose the CPU type x86-64-v2 or host' },
    'the processor has no WebAssembly SIMD (SSE4.1); erasure coding and MD5 use slower fallbacks',
  );
}
