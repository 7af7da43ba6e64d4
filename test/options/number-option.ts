/**
 * Parses a whole number from a command line option.
 *
 * Rejects other values: a loop up to NaN would end at once and look like a success.
 *
 * @throws RangeError with the option and its text
 */
export function wholeNumberOption(name: string, text: string, least: number): number {
  const value = /^\d+$/.test(text) ? Number(text) : NaN;
  if (Number.isSafeInteger(value) && value >= least) return value;
  throw new RangeError(`--${name} takes a whole number from ${String(least)} on, not "${text}"`);
}
