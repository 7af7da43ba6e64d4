import { invalidArgument, lookUp, StoreError } from '@azimuth/common';

import type { CliContext } from './cli-context';

export const SECRET_KEY_FILE = [
  '--secret-key-file <file>',
  'file that contains only the secret key',
] as const;

/** Reads a secret key from a file or an environment variable. Arguments would show in `ps`. */
export function readSecretKey(
  file: string | undefined,
  variable: string,
  { env, files }: CliContext,
): string {
  if (file === undefined) {
    const secretKey = lookUp(env, variable) ?? '';
    if (secretKey !== '') return secretKey;
    const hint = `set ${variable}, or pass --secret-key-file FILE`;
    throw invalidArgument('the secret key of the other store is missing', hint);
  }
  try {
    return files.readFileSync(file).toString().trim();
  } catch (error) {
    throw new StoreError('INVALID_ARGUMENT', { reason: `cannot read ${file}` }, error);
  }
}
