/** Runs the drivers in this directory. ../special-characters.test.ts states their contract. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { installed, outputOf } from '../service';

/** Time limit of a driver and its child processes, because some clients retry without limit. */
const TIME_LIMIT = '180s';

/** The command line of a driver, without the names. */
export interface Driver {
  readonly command: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

type Target = Readonly<Record<'endpoint' | 'accessKey' | 'secretKey' | 'bucket', string>>;

/** Returns the lines that a driver prints. Rejects with its output when it fails. */
export async function runClient(
  { command, env: more }: Driver,
  { endpoint, accessKey, secretKey, bucket }: Target,
  names: readonly string[],
): Promise<string[]> {
  const cwd = mkdtempSync(join(tmpdir(), 'azimuth-client-'));
  const env = {
    HOME: cwd,
    LC_ALL: 'C.UTF-8',
    HOST: new URL(endpoint).host,
    BUCKET: bucket,
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: accessKey,
    AWS_SECRET_ACCESS_KEY: secretKey,
    AWS_REGION: 'us-east-1',
    AWS_EC2_METADATA_DISABLED: 'true',
    ...more,
  };
  try {
    return (
      await outputOf('timeout', ['--verbose', TIME_LIMIT, ...command, ...names], { cwd, env })
    )
      .trimEnd()
      .split('\n');
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** The driver of a client in libraries.js. */
export function javaScript(client: string): Driver {
  const packages = 'bun@1.5.0 s3mini@1.0.2 @tus/s3-store@2.1.0';
  const NPM_PREFIX = installed('npm-clients', `npm install --prefix npm-clients ${packages}`);
  const script = join(__dirname, 'libraries.js');
  if (client !== 'bun') return { command: [process.execPath, script, client], env: { NPM_PREFIX } };
  const bun = join(NPM_PREFIX, 'node_modules/.bin/bun');
  // Without a region, Bun signs for `auto`.
  return { command: [bun, script, client], env: { NPM_PREFIX, AWS_REGION: undefined } };
}
