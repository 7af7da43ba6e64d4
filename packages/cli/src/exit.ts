/**
 * Ends the process as soon as its pipes have taken all output; `process.exit` alone drops the rest.
 * Commands exit explicitly because a connection attempt to a node that drops packets cannot be
 * cancelled, and would keep the process alive for minutes.
 *
 * @param code default: `process.exitCode`
 */
export async function exitAfterOutput(code = process.exitCode): Promise<never> {
  // A reader that has left is no failure.
  for (const stream of [process.stdout, process.stderr])
    await new Promise((resolve) => stream.write('', resolve));
  process.exit(code);
}
