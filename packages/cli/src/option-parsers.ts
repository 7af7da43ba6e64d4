import type { Profile } from '@azimuth/placement';
import { InvalidArgumentError } from 'commander';

type Parser = (text: string) => number;

/** Returns the parser of a numeric option. `hint` says what to write instead of a wrong value. */
export function numberWhere(
  isValid: (value: number) => boolean,
  hint: string,
  read: Parser = Number,
): Parser {
  return (text) => {
    const value = read(text);
    if (text.trim() !== '' && isValid(value)) return value;
    throw new InvalidArgumentError(hint);
  };
}

export const positive = numberWhere(
  (value) => Number.isSafeInteger(value) && value > 0,
  'write a positive integer',
);

/** The `--time-limit` option, shared by the commands that wait for background work. */
export const TIME_LIMIT = [
  '--time-limit <seconds>',
  'give up waiting after this time',
  numberWhere((value) => value >= 0 && value < Infinity, 'write a number of seconds'),
  86_400,
] as const;

/** Parses a size: `1.5KiB` → `1536`. Returns NaN for invalid text. */
export function bytesOf(text: string): number {
  const [, number, unit = '', binary] = /^(\d+(?:\.\d+)?) ?(?:([KMGTP])(i)?)?B?$/.exec(text) ?? [];
  return Number(number) * (binary === undefined ? 1_000 : 1_024) ** ' KMGTP'.indexOf(unit);
}

/** Parses an erasure profile such as `6+3`. */
export function parseProfile(text: string): Profile {
  const [, k, m] = /^([1-9]\d?)\+([1-9]\d?)$/.exec(text) ?? [];
  if (k === undefined) throw new InvalidArgumentError('write a profile such as 6+3');
  return { k: Number(k), m: Number(m) };
}
