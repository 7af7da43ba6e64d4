/** Reads the output of `azimuth status` as an operator does. Pure. */

/** A command that `status` has printed. */
export interface Advice {
  /** The command's arguments, without `azimuth`. */
  readonly args: readonly string[];
  /** The output line that contains the command. */
  readonly line: string;
}

/**
 * The advice after these words does not apply. No fault destroys a machine for good, and none may
 * make it necessary to give up committed metadata.
 */
const INAPPLICABLE = /gone for good|if it is dead|before you run|to go on without/;

/**
 * The commands that `status` tells the operator to run. Those to "see" or "read" change nothing.
 *
 * @param removed the names of the servers that are gone for good. A restore may not know that.
 */
export function parseAdvice(output: string, removed: readonly string[] = []): Advice[] {
  return output.split('\n').flatMap((line) => {
    const isGone = removed.some((name) => line.includes(`node ${name} is down`));
    const [applicable = ''] = isGone ? [line] : line.split(INAPPLICABLE);
    const commands = [...applicable.matchAll(/(?:run|then) `azimuth ([^`]+)`/g)];
    return commands.map(([, command = '']) => ({ args: command.split(' '), line }));
  });
}
