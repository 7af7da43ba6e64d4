import { InvalidArgumentError } from 'commander';

/** Parses an option that is a positive integer. */
export function positive(text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw new InvalidArgumentError('write a positive integer');
}
