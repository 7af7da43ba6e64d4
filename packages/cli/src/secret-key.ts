import { invalidArgument, lookUp, StoreError } from '@azimuth/common';

import type { CliContext } from './cli-context';

export const SECRET_KEY_FILE = [
  '--secret-key-file <file>',
  'file that contains only the secret key',
] as const;

/** Arguments are visible to every user of the machine, so a secret key never is one. */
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
