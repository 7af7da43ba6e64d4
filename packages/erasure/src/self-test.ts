import { createCodec } from './codec';
import { encodeShards, reconstructShards } from './shard-codec';

/** Chosen, with `SHARD_BYTES`, so that the self-test runs every function of the SIMD kernel. */
const PROFILE = { k: 4, m: 3 };
const SHARD_BYTES = 17 * 16;
const ARENA_BYTES = 65_536;

/**
 * Tests a codec against `reed-solomon-erasure`: it must compute the same parity, and recover the
 * data from it. A faulty compiler or emulator would otherwise go unnoticed until a disk is lost.
 */
export function passesSelfTest(codec = createCodec({ arenaBytes: ARENA_BYTES })): boolean {
  const reference = createCodec({ arenaBytes: ARENA_BYTES, usesSimd: false });
  // An odd factor makes every byte value occur in each shard.
  const data = Array.from({ length: PROFILE.k }, (_, shard) =>
    new Uint8Array(SHARD_BYTES).map((_byte, at) => at * (2 * shard + 1) + shard),
  );
  const parity = encodeShards(reference, PROFILE, data);
  const survivors = [null, null, null, ...data.slice(3), ...parity];
  return (
    encodeShards(codec, PROFILE, data).join() === parity.join() &&
    reconstructShards(codec, PROFILE, survivors, [0, 1, 2]).join() === data.slice(0, 3).join()
  );
}
