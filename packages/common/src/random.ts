import { assert } from './assert';

/** An injected source of randomness: seeded in tests, the operating system in production. */
export interface Random {
  /** A uniform number in [0, 1). */
  next(): number;
  /** A uniform integer in [0, limit); `limit` is at most {@link RANDOM_LIMIT_MAX}. */
  below(limit: number): number;
  bytes(sizeBytes: number): Buffer;
}

/** The highest limit of `randomInt` of node:crypto, which throws above it. */
export const RANDOM_LIMIT_MAX = 2 ** 48 - 1;

/** A seeded generator (mulberry32): the same seed gives the same sequence. Not for secrets. */
export function seededRandom(seed: number): Random {
  let state = seed >>> 0;
  const next = (): number => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  };
  return {
    next,
    below: (limit) => {
      assert(limit <= RANDOM_LIMIT_MAX, 'the system random would refuse this limit');
      return Math.floor(next() * limit);
    },
    bytes: (sizeBytes) => {
      const bytes = Buffer.allocUnsafe(sizeBytes);
      for (let at = 0; at < sizeBytes; at += 1) bytes[at] = next() * 256;
      return bytes;
    },
  };
}
