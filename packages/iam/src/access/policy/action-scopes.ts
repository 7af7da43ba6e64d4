/**
 * Matches a pattern against all S3 actions at once, in one step per character. Matching them one by
 * one, a policy with thousands of patterns would block the event loop for seconds.
 *
 * In the bit vectors, each action name takes one bit per character, an end bit and a separator bit.
 * @see Baeza-Yates and Gonnet, "A new approach to text searching" (Shift-And)
 */
import { S3_ACTIONS } from './s3-actions';
import type { ActionScope } from './s3-actions';

let bits: ReturnType<typeof bitsOfNames> | undefined;

/** The resource types (service, bucket, object) of the S3 actions matching a lower-case pattern. */
export function scopesOf(pattern: string): readonly ActionScope[] {
  const { starts, guards, all, positions, ends } = (bits ??= bitsOfNames());
  let reached = starts;
  for (const character of pattern) {
    // `reached` has one bit per position in each action name, set if the pattern so far can end
    // there. `guards` has one extra bit above each name. `*` can skip ahead, so the subtraction
    // borrows from that bit to set all of the name's bits above its lowest set one.
    if (character === '*') reached = (reached | (guards - reached)) & all;
    else reached = (reached & (positions.get(character) ?? 0n)) << 1n;
  }
  return [...ends].filter(([, end]) => (reached & end) !== 0n).map(([scope]) => scope);
}

function bitsOfNames() {
  const positions = new Map<string, bigint>();
  const ends = new Map<ActionScope, bigint>();
  let [starts, guards, bit] = [0n, 0n, 1n];
  for (const [name, scope] of S3_ACTIONS) {
    starts |= bit;
    for (const character of name.toLowerCase()) {
      for (const each of [character, '?']) positions.set(each, (positions.get(each) ?? 0n) | bit);
      bit <<= 1n;
    }
    ends.set(scope, (ends.get(scope) ?? 0n) | bit);
    guards |= bit << 1n;
    bit <<= 2n;
  }
  return { starts, guards, all: guards - starts, positions, ends };
}
