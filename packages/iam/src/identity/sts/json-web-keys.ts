import { createPublicKey } from 'node:crypto';
import type { KeyObject } from 'node:crypto';

import { StoreError } from '@azimuth/common';
import * as z from 'zod';

const KEYS_MAX = 64;
const RSA_BITS_MIN = 2_048;
/** Maximum RSA key size, because larger keys are slow to verify with. */
const RSA_BITS_MAX = 8_192;

/** The accepted signature algorithms. `none` and HMAC cannot prove who issued a token. */
export type TokenAlgorithm = 'RS256' | 'ES256';

/** A public key of an issuer, for one algorithm. */
export interface TokenKey {
  /** The key's `kid`, or null if it has none. */
  readonly keyId: string | null;
  readonly algorithm: TokenAlgorithm;
  readonly key: KeyObject;
}

const text = z.string().min(1);
const rsaKey = z.object({ kty: z.literal('RSA'), n: text, e: text });
const ecKey = z.object({ kty: z.literal('EC'), crv: z.literal('P-256'), x: text, y: text });
const keySchema = z.looseObject({
  kty: text,
  kid: text.optional(),
  use: text.optional(),
  alg: text.optional(),
});
const jsonWebKeySetSchema = z.looseObject({ keys: z.array(keySchema).max(KEYS_MAX) });

/**
 * Returns those keys of a JSON Web Key Set (RFC 7517) that can verify tokens.
 *
 * @throws StoreError INVALID_ARGUMENT when it is not a key set, or none of its keys can be used.
 */
export function parseJsonWebKeys(document: unknown): readonly TokenKey[] {
  const parsed = jsonWebKeySetSchema.safeParse(document);
  if (!parsed.success) throw new StoreError('INVALID_ARGUMENT', { jwks: 'not a JSON Web Key Set' });
  const keys = parsed.data.keys.flatMap((each) => {
    if (each.use !== undefined && each.use !== 'sig') return [];
    const algorithm = algorithmOf(each);
    if (algorithm === null) return [];
    return [{ keyId: each.kid ?? null, algorithm, key: publicKeyOf(each) }];
  });
  if (keys.length === 0) {
    throw new StoreError('INVALID_ARGUMENT', { jwks: 'no RS256 or ES256 key for signatures' });
  }
  return keys;
}

/** Derives the signature algorithm from the key, so that a token cannot choose a weaker one. */
function algorithmOf(key: z.infer<typeof keySchema>): TokenAlgorithm | null {
  const isP256 = key.kty === 'EC' && (key['crv'] === undefined || key['crv'] === 'P-256');
  const algorithm = key.kty === 'RSA' ? 'RS256' : isP256 ? 'ES256' : null;
  return key.alg === undefined || key.alg === algorithm ? algorithm : null;
}

function publicKeyOf(key: z.infer<typeof keySchema>): KeyObject {
  const fields = key.kty === 'RSA' ? rsaKey.safeParse(key) : ecKey.safeParse(key);
  if (!fields.success) {
    throw new StoreError('INVALID_ARGUMENT', { jwks: 'a key is malformed', kid: key.kid ?? '' });
  }
  let publicKey: KeyObject;
  try {
    // Use only the public fields, so that a private key in the set is never loaded.
    publicKey = createPublicKey({ key: { ...fields.data }, format: 'jwk' });
  } catch (error) {
    throw new StoreError('INVALID_ARGUMENT', { jwks: 'a key is malformed' }, error);
  }
  const bits = publicKey.asymmetricKeyDetails?.modulusLength;
  if (bits !== undefined && (bits < RSA_BITS_MIN || bits > RSA_BITS_MAX)) {
    throw new StoreError('INVALID_ARGUMENT', {
      jwks: `RSA keys have ${RSA_BITS_MIN} to ${RSA_BITS_MAX} bits`,
    });
  }
  return publicKey;
}
