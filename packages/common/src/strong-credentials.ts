import { StoreError } from './store-error';

export const ACCESS_KEY_LENGTH_MIN = 8;
export const SECRET_KEY_LENGTH_MIN = 16;
const SECRET_KEY_CHARACTERS_MIN = 6;

/** Example secrets from the manuals of object stores, in lower case. Attackers try them first. */
const WELL_KNOWN_SECRETS: ReadonlySet<string> = new Set([
  'minioadminminioadmin',
  'rustfsadminrustfsadmin',
  'azimuthadminazimuthadmin',
  'changemechangeme',
  'passwordpassword',
  'secretsecretsecret',
  'secretkeysecretkey',
  'wjalrxutnfemi/k7mdeng/bpxrficyexamplekey',
  'zuf+tftesslswru7bj86wekitnifilbzam1kyy3tg',
]);

/**
 * Refuses weak credentials, which would leave the cluster open.
 *
 * @throws StoreError INVALID_ARGUMENT with the broken rule, never with the value.
 */
export function requireStrongCredentials(accessKey?: string, secretKey?: string): void {
  const refuse = (configuration: string): never => {
    throw new StoreError('INVALID_ARGUMENT', { configuration });
  };
  if (
    accessKey !== undefined &&
    (accessKey.length < ACCESS_KEY_LENGTH_MIN || !/^[A-Za-z0-9_-]+$/.test(accessKey))
  ) {
    refuse(`accessKey: at least ${ACCESS_KEY_LENGTH_MIN} letters, digits, - or _`);
  }
  if (secretKey === undefined) return;
  if (secretKey.length < SECRET_KEY_LENGTH_MIN) {
    refuse(`secretKey: at least ${SECRET_KEY_LENGTH_MIN} characters`);
  }
  if (secretKey === accessKey || WELL_KNOWN_SECRETS.has(secretKey.toLowerCase())) {
    refuse('secretKey: well known');
  }
  if (new Set(secretKey).size < SECRET_KEY_CHARACTERS_MIN) {
    refuse('secretKey: too few different characters');
  }
}
