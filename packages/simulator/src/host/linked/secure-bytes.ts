/** Replaces `common/src/adapters/secure-bytes.ts` in the simulator's bundle, and nowhere else. */
import { createHash } from 'node:crypto';

let state = { seed: 0, count: 0 };

/** Seeds `secureBytes`, so that replaying a simulation produces the same ciphertext. */
export function seedSecureBytes(seed: number): void {
  state = { seed, count: 0 };
}

/** A deterministic, insecure stand-in for random bytes, so that simulations can be replayed. */
export function secureBytes(sizeBytes: number): Buffer {
  state.count += 1;
  return createHash('shake128', { outputLength: sizeBytes })
    .update(`${state.seed} ${state.count}`)
    .digest();
}
