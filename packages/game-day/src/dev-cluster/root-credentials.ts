import type { Random } from '@azimuth/common';

export interface RootCredentials {
  readonly accessKey: string;
  readonly secretKey: string;
}

const ACCESS_KEY_ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567';

/** Generates random root credentials that a server accepts as hard enough to guess. */
export function generateCredentials(random: Random): RootCredentials {
  const accessKey = Array.from(
    { length: 18 },
    () => ACCESS_KEY_ALPHABET[random.below(ACCESS_KEY_ALPHABET.length)],
  ).join('');
  return { accessKey: `AZ${accessKey}`, secretKey: random.bytes(30).toString('base64url') };
}
