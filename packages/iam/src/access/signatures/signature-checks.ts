import { isoSeconds, S3Error } from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

import { malformedScope } from './signed-request';
import type { AuthMechanism, SignedRequest } from './signed-request';
import type { CredentialScope } from './sigv4';

export const CLOCK_SKEW_MS_MAX = 15 * 60 * 1000;
const TERMINAL = 'aws4_request';
/**
 * The region names that a signature may use when any region is accepted. Their length is bounded
 * because the signing key cache stores them. DuckDB signs with an empty name.
 */
const ANY_REGION = /^[ -~]{0,64}$/;

export interface ExpectedScope {
  readonly service: string;
  readonly region: string;
  readonly otherRegions: readonly string[] | 'any';
}

/** Checks the SigV4 credential scope (G-2). @throws S3Error if it is malformed or unexpected */
export function requireScope(
  mechanism: AuthMechanism,
  scope: CredentialScope,
  timestamp: string,
  expected: ExpectedScope,
): void {
  if (!/^\d{8}$/.test(scope.date)) {
    throw malformedScope(
      mechanism,
      `incorrect date format "${scope.date}". This date in the credential must be in the format ` +
        '"yyyyMMdd".',
    );
  }
  if (!timestamp.startsWith(scope.date)) {
    throw malformedScope(
      mechanism,
      `Invalid credential date "${scope.date}". This date is not the same as X-Amz-Date: ` +
        `"${timestamp.slice(0, 8)}".`,
    );
  }
  if (scope.service !== expected.service) {
    throw malformedScope(
      mechanism,
      `incorrect service "${scope.service}". This endpoint belongs to "${expected.service}".`,
    );
  }
  if (scope.terminal !== TERMINAL) {
    throw malformedScope(
      mechanism,
      `incorrect terminal "${scope.terminal}". This endpoint uses "${TERMINAL}".`,
    );
  }
  const { region, otherRegions } = expected;
  if (scope.region === region) return;
  if (otherRegions === 'any' ? ANY_REGION.test(scope.region) : otherRegions.includes(scope.region))
    return;
  throw malformedScope(
    mechanism,
    `the region '${scope.region}' is wrong; expecting '${expected.region}'`,
    { Region: expected.region },
  );
}

/** Checks skew and expiry (G-1, G-9). @throws S3Error RequestTimeTooSkewed, AccessDenied */
export function requireTime(
  { timestamp, timestampMs, expiresSeconds }: SignedRequest,
  nowMs: number,
): void {
  if (expiresSeconds === null) {
    requireNoSkew(timestamp, timestampMs, nowMs);
    return;
  }
  if (timestampMs - nowMs > CLOCK_SKEW_MS_MAX) {
    throw new S3Error('AccessDenied', {}, { message: 'Request is not valid yet' });
  }
  const expiresMs = timestampMs + expiresSeconds * 1000;
  if (nowMs > expiresMs) throw requestExpired(expiresMs, nowMs, expiresSeconds);
}

export function requireNoSkew(timestamp: string, timestampMs: number, nowMs: number): void {
  if (Math.abs(nowMs - timestampMs) <= CLOCK_SKEW_MS_MAX) return;
  throw new S3Error('RequestTimeTooSkewed', {
    RequestTime: timestamp,
    ServerTime: isoSeconds(nowMs),
    MaxAllowedSkewMilliseconds: CLOCK_SKEW_MS_MAX,
  });
}

export function requestExpired(
  expiresMs: number,
  nowMs: number,
  expiresSeconds: number | null,
): S3Error {
  return new S3Error(
    'AccessDenied',
    {
      ...(expiresSeconds === null ? {} : { 'X-Amz-Expires': expiresSeconds }),
      Expires: isoSeconds(expiresMs),
      ServerTime: isoSeconds(nowMs),
    },
    { message: 'Request has expired' },
  );
}

/** Requires `host` and all `x-amz-` headers to be signed, so that nobody can inject one (G-3). */
export function requireSignedHeaders(signed: SignedRequest, head: RequestHead): void {
  let unsigned = signed.signedHeaders.includes('host') ? '' : 'host';
  for (const name of head.receivedHeaders.keys()) {
    // A presigned URL need not list this header: its value is signed as the payload hash.
    if (name === 'x-amz-content-sha256' && signed.mechanism === 'query') continue;
    if (name.startsWith('x-amz-') && !signed.signedHeaders.includes(name)) {
      unsigned = unsigned === '' ? name : `${unsigned}, ${name}`;
    }
  }
  if (unsigned === '') return;
  throw new S3Error(
    'AccessDenied',
    { HeadersNotSigned: unsigned },
    { message: 'There were headers present in the request which were not signed' },
  );
}

/** Formats the bytes as AWS does: `41 57 53 34 …`. */
export function hexBytes(text: string): string {
  const bytes = text.split('').map((each) => each.charCodeAt(0).toString(16).padStart(2, '0'));
  return bytes.join(' ');
}
