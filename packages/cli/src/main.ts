#!/usr/bin/env node
import { join } from 'node:path';

import { StoreError, systemClock, systemRandom } from '@azimuth/common';

import type { CliContext } from './cli-context';
import { exitAfterOutput } from './exit';
import { renderError } from './output/error-text';
import { visibleText } from './output/visible-text';
import { createProgram } from './program';

const EXIT_BY_SIGPIPE = 141;

// Ignore write errors: if the output is a file on a full disk, we lose lines but the process
// continues.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);

// All that commands print passes here, so none can forget to escape what a tenant has chosen.
// A pipe or a file may end in a terminal too.
const context: CliContext = {
  clock: systemClock,
  random: systemRandom,
  env: process.env,
  main: join(__dirname, '..', 'bin', 'azimuth.js'),
  print: (line) => process.stdout.write(`${visibleText(line)}\n`),
  write: (text) =>
    new Promise((resolve, reject) => {
      process.stdout.write(visibleText(text), (error) => {
        if (error == null) resolve();
        else reject(error);
      });
    }),
  terminal: process.stderr.isTTY ? (text) => void process.stderr.write(text) : undefined,
};

createProgram(context)
  .parseAsync()
  .catch((error: unknown) => {
    // The reader has left, as `head` does. Other programs die of SIGPIPE then, without a word.
    if ((error as NodeJS.ErrnoException).code === 'EPIPE') process.exit(EXIT_BY_SIGPIPE);
    const lines =
      error instanceof StoreError
        ? renderError(error)
        : [`azimuth: ${String((error as Error).stack ?? error)}`];
    process.stderr.write(`${visibleText(lines.join('\n'))}\n`);
    return exitAfterOutput(1);
  });
