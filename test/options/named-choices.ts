/**
 * Selects choices by the text of a command line option. Returns all choices without the option.
 *
 * Rejects a text that selects nothing, because a run without any work would look like a success.
 *
 * @throws RangeError with the option, its text and the possible names
 */
export function namedChoices<Choice extends { readonly name: string }>(
  option: string,
  text: string | undefined,
  choices: readonly Choice[],
  picks: (name: string, text: string) => boolean = (name, wanted) => name === wanted,
): readonly Choice[] {
  if (text === undefined) return choices;
  const picked = choices.filter(({ name }) => picks(name, text));
  if (picked.length > 0) return picked;
  const names = choices.map(({ name }) => `  ${name}\n`).join('');
  throw new RangeError(`--${option} "${text}" picks none of these:\n${names}`);
}

/** Selects each name that contains the text. */
export function containsName(name: string, text: string): boolean {
  return name.includes(text);
}
