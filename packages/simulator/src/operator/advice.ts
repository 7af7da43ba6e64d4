/** Reads the output of `azimuth status` as an operator does. Pure. */

/** A command that `status` has printed. */
export interface Advice {
  readonly args: readonly string[];
  /** The line of `azimuth status` output that advises this command. */
  readonly line: string;
}

/**
 * Matches `azimuth status` advice that the simulated operator ignores. No fault destroys a machine
 * for good, and none may make it necessary to give up committed metadata.
 */
const INAPPLICABLE = /gone for good|if it is dead|before you run|to go on without/;

/**
 * Extracts the commands that `azimuth status` advises, except read-only ones ("see", "read").
 *
 * @param removed the servers that are gone for good, which a restored cluster may still list
 */
export function parseAdvice(output: string, removed: readonly string[] = []): Advice[] {
  return output.split('\n').flatMap((line) => {
    const isGone = removed.some((name) => line.includes(`node ${name} is down`));
    const [applicable = ''] = isGone ? [line] : line.split(INAPPLICABLE);
    const commands = [...applicable.matchAll(/(?:run|then) `azimuth ([^`]+)`/g)];
    return commands.map(([, command = '']) => ({ args: command.split(' '), line }));
  });
}
