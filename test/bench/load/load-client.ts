/** Builds and drives `main.go`. */
import { execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { CACHE } from '../../services/service';
import type { S3Target } from '../s3-client';
import type { Cell } from '../workload';

const PROGRAM = join(CACHE, 'load');

export interface Turn {
  readonly done: number;
  readonly failed: number;
  readonly seconds: number;
}

export interface LoadClient {
  turn(seconds: number): Promise<Turn>;
  close(): void;
}

export function buildLoadClient(): void {
  execFileSync('go', ['build', '-o', PROGRAM], { cwd: __dirname, stdio: ['ignore', 2, 2] });
}

/** Starts the Go load generator. Resolves once it has stored the objects that it will read. */
export async function startLoadClient(target: S3Target, cell: Cell): Promise<LoadClient> {
  const hosts = target.endpoints.map((url) => new URL(url).host);
  const args = [cell.operation, `${cell.sizeBytes}`, `${cell.concurrency}`, ...hosts];
  const { stdin, stdout } = spawn(PROGRAM, args, {
    env: { AWS_ACCESS_KEY_ID: target.accessKey, AWS_SECRET_ACCESS_KEY: target.secretKey },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const lines = createInterface(stdout)[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done === true) throw new Error('the load client has ended');
    return line.value;
  };
  await nextLine();
  return {
    async turn(seconds) {
      stdin.write(`${seconds}\n`);
      return JSON.parse(await nextLine()) as Turn;
    },
    close: () => void stdin.end(),
  };
}
