import { required } from '@azimuth/common';
import type { Random } from '@azimuth/common';

/** One of `items`, which must not be empty. */
export function pick<Item>(random: Random, items: readonly Item[]): Item {
  return required(items[random.below(items.length)], 'an item to pick');
}

/** One of `items`, with a probability in proportion to its weight. */
export function pickWeighted<Item extends { readonly weight: number }>(
  random: Random,
  items: readonly Item[],
): Item {
  let left = random.next() * items.reduce((sum, { weight }) => sum + weight, 0);
  return required(
    items.find(({ weight }) => (left -= weight) < 0) ?? items.at(-1),
    'an item to pick',
  );
}

/** True with the given probability. */
export function chance(random: Random, probability: number): boolean {
  return random.next() < probability;
}

/** A number between two positive bounds. Each order of magnitude is equally likely. */
export function logUniform(random: Random, min: number, max: number): number {
  return min * (max / min) ** random.next();
}

/** A seed for an independent generator. */
export function nextSeed(random: Random): number {
  return random.below(2 ** 32);
}
