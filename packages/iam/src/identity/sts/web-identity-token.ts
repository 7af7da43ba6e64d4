import { isDictionary, lookUp } from '@azimuth/common';
import { compactVerify, decodeJwt, decodeProtectedHeader } from 'jose';
import * as z from 'zod';

import { QueryError } from '../query/query-error';
import type { TokenKey } from './json-web-keys';
import { tagsOfToken } from './session-tags';

/** A well-formed token. Nothing in it is verified, but it is enough to find the issuer and key. */
export interface UnverifiedToken {
  readonly text: string;
  readonly header: z.infer<typeof headerSchema>;
  readonly payload: z.infer<typeof payloadSchema>;
}

export interface TokenIssuer {
  /** `https://idp.example.com/realm`, exactly as in `iss`. */
  readonly issuer: string;
  /** The URL in ARNs and condition keys: `idp.example.com/realm`. */
  readonly url: string;
  readonly clientIds: readonly string[];
  readonly keys: readonly TokenKey[];
}

const TOKEN_LENGTH_MAX = 20_000;
/** How far a provider's clock may be ahead. The tolerance does not extend a token's expiry. */
const CLOCK_SKEW_SECONDS_MAX = 60;
const NOT_A_JWT = 'The ID Token provided is not a valid JWT.';

const headerSchema = z.looseObject({
  alg: z.string(),
  kid: z.string().optional(),
  crit: z.unknown().optional(),
});
const payloadSchema = z.looseObject({
  iss: z.string().min(1),
  sub: z.string().min(1).max(255),
  aud: z.union([z.string(), z.array(z.string()).min(1)]),
  azp: z.string().optional(),
  exp: z.number().int().positive(),
  nbf: z.number().optional(),
  iat: z.number().optional(),
});

/** Decodes a JWT without verifying it. @throws QueryError InvalidIdentityToken */
export function parseWebIdentityToken(text: string): UnverifiedToken {
  if (text.length > TOKEN_LENGTH_MAX) throw refused('The token is too long.');
  // Decoders also accept invalid base64url, so require the canonical encoding.
  const isCanonical = (part: string): boolean =>
    Buffer.from(part, 'base64url').toString('base64url') === part;
  if (!text.split('.').every(isCanonical)) throw refused(NOT_A_JWT);
  const payload = parsePart(() => decodeJwt(text), payloadSchema);
  const header = parsePart(() => decodeProtectedHeader(text), headerSchema);
  // The token has an extension that must be understood, but we know none (RFC 7515, 4.1.11).
  if (header.crit !== undefined) throw refused('The token needs an unknown extension.');
  return { text, header, payload };
}

/**
 * Verifies an OpenID Connect token (RFC 7519). Only the issuer's keys decide who may sign it, and
 * with which algorithm. The token's own `alg` only selects among these keys, and `jku` and `jwk`
 * are ignored.
 *
 * @param issuer the provider that the token names; null when there is none.
 * @throws QueryError InvalidIdentityToken, ExpiredTokenException
 */
export async function verifyWebIdentityToken(
  token: UnverifiedToken,
  issuer: TokenIssuer | null,
  nowMs: number,
) {
  const { payload } = token;
  if (issuer?.issuer !== payload.iss) {
    throw refused('No OpenIDConnect provider found in your account for the issuer of the token.');
  }
  await requireSignature(token, issuer);
  // Check the claims ourselves: the JWT library ignores `azp` (authorized party), and its allowance
  // for clock skew would also accept tokens that have just expired.
  const audience = audienceOf(payload, issuer);
  requireTime(payload, nowMs);
  const tags = tagsOfToken(payload);
  return { issuer: issuer.issuer, url: issuer.url, subject: payload.sub, audience, tags };
}

/**
 * Returns the values of a claim for a condition; undefined when it has none. A list gives several.
 *
 * @param name in lower case. Dots reach into objects, as in `realm_access.roles`.
 */
export function claimValues(claims: unknown, name: string): readonly string[] | undefined {
  if (!isDictionary(claims)) return undefined;
  const keys = Object.keys(claims);
  // Ignore case, but prefer an exact match, so that a custom claim `EMAIL` cannot shadow `email`.
  const key = keys.includes(name) ? name : keys.find((each) => each.toLowerCase() === name);
  if (key !== undefined)
    return [lookUp(claims, key)]
      .flat()
      .filter((each) => typeof each !== 'object')
      .map(String);
  const parent = keys.find((each) => name.startsWith(`${each.toLowerCase()}.`));
  return parent === undefined
    ? undefined
    : claimValues(lookUp(claims, parent), name.slice(parent.length + 1));
}

/** Verifies the signature with the key that the token names or, without a `kid`, with any key. */
async function requireSignature(
  { text, header }: UnverifiedToken,
  { keys }: TokenIssuer,
): Promise<void> {
  for (const { keyId, algorithm, key } of keys) {
    if (header.kid !== undefined && header.kid !== keyId) continue;
    if (await compactVerify(text, key, { algorithms: [algorithm] }).catch(() => false)) return;
  }
  throw refused("Couldn't verify the signature of the token.");
}

function audienceOf(
  { aud, azp }: z.infer<typeof payloadSchema>,
  { clientIds }: TokenIssuer,
): string {
  const audiences = typeof aud === 'string' ? [aud] : aud;
  const audience = audiences.find((each) => clientIds.includes(each));
  const isForUs = azp === undefined || clientIds.includes(azp);
  if (audience !== undefined && isForUs) return audience;
  throw refused('Incorrect token audience');
}

function requireTime({ exp, nbf, iat }: z.infer<typeof payloadSchema>, nowMs: number): void {
  const nowSeconds = nowMs / 1000;
  if (nowSeconds >= exp) {
    throw new QueryError(
      'ExpiredTokenException',
      `Token expired: current date/time must be before the expiration date/time`,
    );
  }
  for (const start of [nbf, iat]) {
    if (start !== undefined && start > nowSeconds + CLOCK_SKEW_SECONDS_MAX) {
      throw refused('The token is not valid yet.');
    }
  }
}

function parsePart<Schema extends z.ZodType>(
  decode: () => unknown,
  schema: Schema,
): z.infer<Schema> {
  let value: unknown;
  try {
    value = decode();
  } catch (error) {
    throw refused(NOT_A_JWT, error);
  }
  const parsed = schema.safeParse(value);
  if (!parsed.success) throw refused('Missing a required claim, or one of another type.');
  return parsed.data;
}

function refused(message: string, cause?: unknown): QueryError {
  return new QueryError('InvalidIdentityToken', message, cause);
}
