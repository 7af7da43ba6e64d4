/**
 * Compares a pattern with all actions of S3 at once, in one step for each of its characters. One
 * action at a time, a policy with thousands of patterns would hold the thread for seconds.
 *
 * A number has a bit for each place in each name, and for its end. A guard bit follows each name.
 * @see Baeza-Yates and Gonnet, "A new approach to text searching" (Shift-And)
 */
import { S3_ACTIONS } from './s3-actions';
import type { ActionScope } from './s3-actions';

let bits: ReturnType<typeof bitsOfNames> | undefined;

/** The kinds of resources of the actions that match a pattern in lower case; none for no action. */
export function scopesOf(pattern: string): readonly ActionScope[] {
  const { starts, guards, all, places, ends } = (bits ??= bitsOfNames());
  let reached = starts;
  for (const character of pattern) {
    // The subtraction borrows from the guard, so a star reaches all places after the first one.
    if (character === '*') reached = (reached | (guards - reached)) & all;
    else reached = (reached & (places.get(character) ?? 0n)) << 1n;
  }
  return [...ends].filter(([, end]) => (reached & end) !== 0n).map(([scope]) => scope);
}

function bitsOfNames() {
  const places = new Map<string, bigint>();
  const ends = new Map<ActionScope, bigint>();
  let [starts, guards, bit] = [0n, 0n, 1n];
  for (const [name, scope] of S3_ACTIONS) {
    starts |= bit;
    for (const character of name.toLowerCase()) {
      for (const each of [character, '?']) places.set(each, (places.get(each) ?? 0n) | bit);
      bit <<= 1n;
    }
    ends.set(scope, (ends.get(scope) ?? 0n) | bit);
    guards |= bit << 1n;
    bit <<= 2n;
  }
  return { starts, guards, all: guards - starts, places, ends };
}
