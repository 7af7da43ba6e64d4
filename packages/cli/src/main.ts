#!/usr/bin/env node
import { join } from 'node:path';

import { systemHost } from '@azimuth/runtime';

import { exitAfterOutput } from './exit';
import { runCommand } from './run-command';

// Ignore write errors, so that output to a full disk loses lines but does not crash the process.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);

const stderr = (text: string): void => void process.stderr.write(text);

void runCommand(process.argv.slice(2), {
  host: systemHost,
  env: process.env,
  main: join(__dirname, '..', 'bin', 'azimuth.js'),
  stdout: (text) =>
    new Promise<void>((resolve, reject) => {
      process.stdout.write(text, (error) => (error == null ? resolve() : reject(error)));
    }),
  stderr,
  terminal: process.stderr.isTTY ? stderr : undefined,
}).then(exitAfterOutput);
