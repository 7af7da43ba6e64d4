/** Reads the output of `azimuth status` as an operator does. Pure. */

/** A command that `status` has printed. */
export interface Advice {
  readonly args: readonly string[];
  /** The line of `azimuth status` output that advises this command. */
  readonly line: string;
}

/**
 * Matches `azimuth status` advice to give up a machine or committed metadata. The simulated
 * operator ignores it, because the cluster must recover from injected faults without such losses.
 */
const INAPPLICABLE = /permanently lost|if it is dead|before you run|to go on without/;

/**
 * Extracts the commands that the output of `azimuth status` tells the operator to run.
 *
 * @param removed destroyed servers. Advice such as "if it is dead, run …" applies only to these.
 */
export function parseAdvice(output: string, removed: readonly string[] = []): Advice[] {
  return output.split('\n').flatMap((line) => {
    const isGone = removed.some((name) => line.includes(`node ${name} is down`));
    const [applicable = ''] = isGone ? [line] : line.split(INAPPLICABLE);
    const commands = [...applicable.matchAll(/(?:run|then) `azimuth ([^`]+)`/g)];
    return commands.map(([, command = '']) => ({ args: command.split(' '), line }));
  });
}
