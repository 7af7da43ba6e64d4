import { invalidArgument, invalidRequest, S3Error } from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

import { ALGORITHM, formatTimestamp, parseCredentialScope, parseTimestamp } from './sigv4';
import type { CredentialScope } from './sigv4';

/** Where a request carries its signature: the Authorization header or the query string. */
export type AuthMechanism = 'header' | 'query';

/** The signature data of a request. Nothing here is verified yet. */
export interface SignedRequest {
  readonly mechanism: AuthMechanism;
  readonly scope: CredentialScope;
  /** The signing time, such as `20260102T030405Z`. */
  readonly timestamp: string;
  readonly timestampMs: number;
  /** Lower-case names of the signed headers, in signing order. */
  readonly signedHeaders: readonly string[];
  readonly signatureHex: string;
  readonly expiresSeconds: number | null;
}

const EXPIRES_SECONDS_MAX = 7 * 24 * 3600;

/** The kind of signature that a request has. `sigv2.ts` handles `v2`. */
export type RequestSignature =
  | { readonly kind: 'none' }
  | { readonly kind: 'v2'; readonly mechanism: AuthMechanism }
  | { readonly kind: 'v4'; readonly signed: SignedRequest };

/**
 * Parses the signature in a request's header or query.
 * @throws S3Error if it is malformed, or is given in both (G-1, G-2, G-9, G-11).
 */
export function parseSignature(head: RequestHead): RequestSignature {
  // An empty header signs nothing, so the request is anonymous, as without the header.
  const authorization = head.headers.get('authorization') || undefined;
  const isQuery =
    head.query.size > 0 && (isVersion4Query(head.query) || isVersion2Query(head.query));
  if (authorization !== undefined) {
    if (isQuery) {
      throw new S3Error(
        'InvalidArgument',
        { ArgumentName: 'Authorization' },
        { message: `Only one auth mechanism allowed; ${ONE_MECHANISM}` },
      );
    }
    if (/^AWS(?: |$)/.test(authorization)) return { kind: 'v2', mechanism: 'header' };
    return { kind: 'v4', signed: parseAuthorization(authorization, head) };
  }
  if (!isQuery) return { kind: 'none' };
  if (!isVersion4Query(head.query)) return { kind: 'v2', mechanism: 'query' };
  return { kind: 'v4', signed: parsePresigned(head) };
}

/** The error for requests with a V2 signature where that is not accepted. */
export function unsupportedMechanism(): S3Error {
  return invalidRequest(
    'The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256.',
  );
}

const ONE_MECHANISM =
  'only the X-Amz-Algorithm query parameter, Signature query string parameter or the ' +
  'Authorization header should be specified';

function isVersion4Query(query: RequestHead['query']): boolean {
  return (
    query.has('X-Amz-Algorithm') || query.has('X-Amz-Credential') || query.has('X-Amz-Signature')
  );
}

/** True if the query has either SigV2 parameter: half a signature must not count as anonymous. */
function isVersion2Query(query: RequestHead['query']): boolean {
  return query.has('AWSAccessKeyId') || query.has('Signature');
}

function parseAuthorization(authorization: string, head: RequestHead): SignedRequest {
  const blank = authorization.indexOf(' ');
  const algorithm = blank < 0 ? authorization : authorization.slice(0, blank);
  if (algorithm === 'AWS4-ECDSA-P256-SHA256') throw unsupportedMechanism();
  if (algorithm !== ALGORITHM) {
    throw invalidArgument('Unsupported Authorization Type', 'Authorization', algorithm);
  }
  const { credential, signedHeaders, signatureHex } = parseFields(authorization.slice(blank + 1));
  const scope = parseCredentialScope(credential);
  if (scope === null) {
    throw malformedHeader(
      'the Credential is mal-formed; expecting "<YOUR-AKID>/YYYYMMDD/REGION/SERVICE/aws4_request".',
    );
  }
  const { timestamp, timestampMs } = requireTimestamp(head);
  return {
    mechanism: 'header',
    scope: NOT_ASCII.test(credential) ? withDecodedKey(scope) : scope,
    timestamp,
    timestampMs,
    signedHeaders: parseSignedHeaders('header', signedHeaders),
    signatureHex,
    expiresSeconds: null,
  };
}

const NOT_ASCII = /[\u0080-\u00ff]/;

/** Decodes the key id as UTF-8, which imported ids may be. Header text arrives as Latin-1. */
function withDecodedKey(scope: CredentialScope): CredentialScope {
  return { ...scope, accessKeyId: Buffer.from(scope.accessKeyId, 'latin1').toString() };
}

/** Parses `Credential=…, SignedHeaders=…, Signature=…`. The order is free, and each occurs once. */
function parseFields(text: string) {
  let credential = '';
  let signedHeaders = '';
  let signatureHex = '';
  const parts = text.split(',');
  if (parts.length < 3) {
    throw malformedHeader(
      'the authorization header requires three components: Credential, SignedHeaders, and ' +
        'Signature.',
    );
  }
  for (const part of parts) {
    const field = part.trim();
    const equals = field.indexOf('=');
    const name = field.slice(0, equals);
    const value = field.slice(equals + 1);
    if (name === 'Credential' && credential === '') credential = value;
    else if (name === 'SignedHeaders' && signedHeaders === '') signedHeaders = value;
    else if (name === 'Signature' && signatureHex === '') signatureHex = value;
    else throw malformedHeader('it has a field that is unknown, empty or given twice.');
  }
  if (credential === '') throw malformedHeader('missing Credential.');
  if (signedHeaders === '') throw malformedHeader('missing SignedHeaders.');
  if (signatureHex === '') throw malformedHeader('missing Signature.');
  return { credential, signedHeaders, signatureHex };
}

/** Returns the signing time from `x-amz-date`, or else from `Date`. */
function requireTimestamp({ headers }: RequestHead): { timestamp: string; timestampMs: number } {
  const amzDate = headers.get('x-amz-date');
  if (amzDate !== undefined) {
    const timestampMs = parseTimestamp(amzDate);
    if (timestampMs !== null) return { timestamp: amzDate, timestampMs };
  } else {
    const date = headers.get('date');
    const timestampMs = date === undefined ? Number.NaN : Date.parse(date);
    if (!Number.isNaN(timestampMs)) return { timestamp: formatTimestamp(timestampMs), timestampMs };
  }
  throw new S3Error(
    'AccessDenied',
    {},
    { message: 'AWS authentication requires a valid Date or x-amz-date header.' },
  );
}

function parsePresigned({ query }: RequestHead): SignedRequest {
  const required = (name: string): string => {
    const value = query.get(name);
    if (value === undefined) throw new S3Error('AuthorizationQueryParametersError');
    return value;
  };
  const algorithm = required('X-Amz-Algorithm');
  const credential = required('X-Amz-Credential');
  const timestamp = required('X-Amz-Date');
  const expires = required('X-Amz-Expires');
  const signedHeaders = required('X-Amz-SignedHeaders');
  const signatureHex = required('X-Amz-Signature');
  if (algorithm !== ALGORITHM) {
    throw malformedQuery(`X-Amz-Algorithm only supports "${ALGORITHM}"`);
  }
  const scope = parseCredentialScope(credential);
  if (scope === null) {
    throw malformedQuery(
      'Error parsing the X-Amz-Credential parameter; the Credential is mal-formed; expecting ' +
        '"<YOUR-AKID>/YYYYMMDD/REGION/SERVICE/aws4_request".',
    );
  }
  const timestampMs = parseTimestamp(timestamp);
  if (timestampMs === null) {
    throw malformedQuery(`X-Amz-Date must be in the ISO8601 Long Format "yyyyMMdd'T'HHmmss'Z'"`);
  }
  return {
    mechanism: 'query',
    scope,
    timestamp,
    timestampMs,
    signedHeaders: parseSignedHeaders('query', signedHeaders),
    signatureHex,
    expiresSeconds: parseExpires(expires),
  };
}

/** Parses SignedHeaders strictly: a line feed in a name could make two requests sign alike. */
function parseSignedHeaders(mechanism: AuthMechanism, text: string): readonly string[] {
  if (/^[a-z0-9!#$%&'*+.^_`|~;-]+$/.test(text)) return text.split(';');
  const reason = 'SignedHeaders must be lower-case header names, separated by ";".';
  throw mechanism === 'header' ? malformedHeader(reason) : malformedQuery(reason);
}

function parseExpires(text: string): number {
  if (!/^[+-]?\d{1,15}$/.test(text)) throw malformedQuery('X-Amz-Expires should be a number');
  const seconds = Number(text);
  if (seconds < 0) throw malformedQuery('X-Amz-Expires must be non-negative');
  if (seconds > EXPIRES_SECONDS_MAX) {
    throw malformedQuery(
      'X-Amz-Expires must be less than a week (in seconds); that is, the given X-Amz-Expires must ' +
        `be less than ${EXPIRES_SECONDS_MAX} seconds`,
    );
  }
  return seconds;
}

/** Reports a fault in the credential scope, with the error that AWS uses for the mechanism. */
export function malformedScope(
  mechanism: AuthMechanism,
  reason: string,
  detail: Readonly<Record<string, string>> = {},
): S3Error {
  return mechanism === 'header'
    ? malformedHeader(reason, detail)
    : malformedQuery(`Error parsing the X-Amz-Credential parameter; ${reason}`, detail);
}

function malformedHeader(reason: string, detail: Readonly<Record<string, string>> = {}): S3Error {
  return new S3Error('AuthorizationHeaderMalformed', detail, {
    message: `The authorization header is malformed; ${reason}`,
  });
}

function malformedQuery(message: string, detail: Readonly<Record<string, string>> = {}): S3Error {
  return new S3Error('AuthorizationQueryParametersError', detail, { message });
}
