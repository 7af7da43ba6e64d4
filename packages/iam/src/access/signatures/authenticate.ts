import type { Dictionary } from '@azimuth/common';
import { invalidRequest, S3Error } from '@azimuth/s3-protocol';
import type { RequestHead } from '@azimuth/s3-protocol';

import type { SignatureFacts } from '../authorize';
import type { CredentialStore } from '../principals/credentials';
import { ANONYMOUS } from '../principals/principal';
import type { Principal } from '../principals/principal';
import { canonicalRequest } from './canonical-request';
import { parsePayloadMode } from './payload-mode';
import type { PayloadMode } from './payload-mode';
import { hexBytes, requireScope, requireSignedHeaders, requireTime } from './signature-checks';
import type { ExpectedScope } from './signature-checks';
import type { SignedPolicy, SignedPolicyV2 } from './signed-policy';
import { parseSignature, unsupportedMechanism } from './signed-request';
import type { AuthMechanism, SignedRequest } from './signed-request';
import {
  isSignatureV2,
  isSignedByV2,
  mismatchHintV2,
  parseSignatureV2,
  stringToSignV2,
} from './sigv2';
import {
  ALGORITHM,
  isSignature,
  parseCredentialScope,
  parseTimestamp,
  scopeText,
  sign,
  SigningKeyCache,
  stringToSign,
} from './sigv4';
import type { CredentialScope } from './sigv4';
import { ChunkSignatureChain } from './sigv4-streaming';

export const S3_SERVICE = 's3';
/** Clients sign for this region before they know any other, and for services without regions. */
const DEFAULT_REGION = 'us-east-1';
/** Dummy secret for an unknown key id, so that it takes as long to reject as a wrong secret. */
const NO_SECRET = 'a key that does not exist has no secret';
const UNSIGNED = 'UNSIGNED-PAYLOAD';

/** The caller, and how the body that follows must be verified. */
export interface AuthenticatedRequest {
  readonly principal: Principal;
  readonly payload: PayloadMode;
  /** Verifies the chunks of the body. Null when the chunks are not signed. */
  readonly chunkSignatures: ChunkSignatureChain | null;
  /** Null for anonymous requests. */
  readonly signature: SignatureFacts | null;
}

export interface AuthenticatorOptions {
  /** Other regions that a signature may name, so clients keep their settings after a failover. */
  readonly otherRegions?: ExpectedScope['otherRegions'];
  /** Accepts Signature Version 2 in the Authorization header. Off by default. */
  readonly allowsSignatureV2?: boolean;
  /** Rejects SigV2 in presigned URLs and POST forms. Default: false, as SDKs still use it there. */
  readonly refusesPresignedV2?: boolean;
}

/** Names a credential. It has no secret. */
export interface CredentialName {
  readonly accessKeyId: string;
  readonly sessionToken: string | null;
}

const LIKE_SIGNED: SignatureFacts = {
  version: ALGORITHM,
  type: 'REST-HEADER',
  ageMs: 0,
  contentSha256: UNSIGNED,
};

/** Verifies every kind of signature that is accepted. No other code does this. */
export class Authenticator {
  readonly #credentials: CredentialStore;
  readonly #region: string;
  readonly #otherRegions: ExpectedScope['otherRegions'];
  /** The regions besides ours that a client may sign for if it does not know ours yet. */
  readonly #defaultRegions: ExpectedScope['otherRegions'];
  readonly #options: AuthenticatorOptions;
  readonly #signingKeys = new SigningKeyCache();
  readonly #vouched = new WeakMap<RequestHead, CredentialName>();

  constructor(credentials: CredentialStore, region: string, options: AuthenticatorOptions = {}) {
    this.#credentials = credentials;
    this.#region = region;
    this.#otherRegions = options.otherRegions ?? [];
    this.#defaultRegions =
      this.#otherRegions === 'any' ? 'any' : [DEFAULT_REGION, ...this.#otherRegions];
    this.#options = options;
  }

  /** Treats a request as signed with `credential`, after the web console has authenticated it. */
  vouchFor(head: RequestHead, credential: CredentialName): void {
    this.#vouched.set(head, credential);
  }

  /** True if the credential with which `principal` authenticated earlier is no longer valid. */
  isRevoked(principal: Principal): boolean {
    return this.#credentials.isRevoked?.(principal) === true;
  }

  /**
   * Returns the sender of an S3 request. A request without a signature is anonymous.
   *
   * @param nowMs wall clock.
   * @throws S3Error as in G-1 to G-4 and G-9 to G-11; InvalidToken, ExpiredToken.
   */
  // `async` turns thrown errors into rejections, so that callers need to handle only one form.
  // eslint-disable-next-line @typescript-eslint/require-await
  async authenticate(head: RequestHead, nowMs: number): Promise<AuthenticatedRequest> {
    const principal = this.#vouchedFor(head, nowMs);
    if (principal !== null) return { ...anonymousRequest(head), principal, signature: LIKE_SIGNED };
    const found = parseSignature(head);
    switch (found.kind) {
      case 'none':
        return anonymousRequest(head);
      case 'v2':
        return this.#authenticateV2(head, found.mechanism, nowMs);
      case 'v4':
        return this.#authenticateV4(head, found.signed, nowMs);
    }
  }

  /**
   * Returns the signer of a non-S3 request (IAM, STS), given its body's hash; null if unsigned.
   *
   * @throws S3Error as `authenticate`.
   */
  authenticateQuery(
    head: RequestHead,
    bodySha256Hex: string,
    service: string,
    nowMs: number,
  ): Principal | null {
    const vouched = this.#vouchedFor(head, nowMs);
    if (vouched !== null) return vouched;
    const found = parseSignature(head);
    if (found.kind === 'none') return null;
    if (found.kind === 'v2') throw unsupportedMechanism();
    const { signed } = found;
    const declared = head.headers.get('x-amz-content-sha256');
    if (declared !== undefined && declared !== bodySha256Hex && declared !== UNSIGNED) {
      throw new S3Error('XAmzContentSHA256Mismatch', {
        ClientComputedContentSHA256: declared,
        S3ComputedContentSHA256: bodySha256Hex,
      });
    }
    const expected = { service, region: this.#region, otherRegions: this.#defaultRegions };
    // The signature must cover the body that arrived, whatever hash the request declares.
    return this.#verify(head, signed, bodySha256Hex, { expected, nowMs }).principal;
  }

  /**
   * Returns the signer of a POST form's policy.
   *
   * @throws S3Error InvalidArgument, InvalidAccessKeyId, SignatureDoesNotMatch, InvalidToken, …
   */
  authenticatePolicy(signed: SignedPolicy, nowMs: number): Principal {
    if (signed.algorithm !== ALGORITHM)
      throw invalidRequest(`x-amz-algorithm must be ${ALGORITHM}`);
    const scope = parseCredentialScope(signed.credential);
    if (scope === null) throw invalidRequest('x-amz-credential is malformed');
    if (parseTimestamp(signed.timestamp) === null) throw invalidRequest('x-amz-date is malformed');
    requireScope('query', scope, signed.timestamp, {
      service: S3_SERVICE,
      region: this.#region,
      otherRegions: this.#otherRegions,
    });
    const key = this.#signingKey(scope, signed.sessionToken);
    const { policy, signatureHex } = signed;
    if (!isSignature(sign(key.signingKey, policy), signatureHex) && key.principal !== null) {
      throw mismatch(scope.accessKeyId, policy, signatureHex);
    }
    return requireCurrent(key.principal, scope.accessKeyId, nowMs);
  }

  /**
   * Verifies the Signature Version 2 of a POST upload's policy, and returns the signer.
   *
   * @throws S3Error InvalidRequest (SigV2 is off), InvalidAccessKeyId, SignatureDoesNotMatch, …
   */
  authenticatePolicyV2(signed: SignedPolicyV2, nowMs: number): Principal {
    if (this.#options.refusesPresignedV2 === true) throw unsupportedMechanism();
    const { policy, accessKeyId, signature, sessionToken } = signed;
    const credential = this.#credentials.lookup(accessKeyId, sessionToken);
    const isGood = isSignedByV2(policy, signature, credential?.secretKey ?? NO_SECRET);
    if (!isGood && credential !== null) throw mismatch(accessKeyId, policy, signature);
    return requireCurrent(credential?.principal ?? null, accessKeyId, nowMs);
  }

  #vouchedFor(head: RequestHead, nowMs: number): Principal | null {
    const name = this.#vouched.get(head);
    if (name === undefined) return null;
    const credential = this.#credentials.lookup(name.accessKeyId, name.sessionToken);
    return requireCurrent(credential?.principal ?? null, name.accessKeyId, nowMs);
  }

  #authenticateV4(head: RequestHead, signed: SignedRequest, nowMs: number): AuthenticatedRequest {
    const { mechanism, timestamp, scope } = signed;
    const payloadHash = payloadHashOf(mechanism, head);
    const payload = parsePayloadMode(payloadHash);
    if (mechanism === 'query' && payload.kind === 'chunked') {
      throw invalidRequest('A presigned request cannot have an aws-chunked body.');
    }
    const expected: ExpectedScope = {
      service: S3_SERVICE,
      region: this.#region,
      // Also accept the default region for GetBucketLocation: the client does not know ours yet.
      otherRegions: head.query.has('location') ? this.#defaultRegions : this.#otherRegions,
    };
    const { principal, signingKey } = this.#verify(head, signed, payloadHash, { expected, nowMs });
    const isChunkSigned = payload.kind === 'chunked' && payload.isSigned;
    return {
      principal,
      payload,
      chunkSignatures: isChunkSigned
        ? new ChunkSignatureChain(signingKey, timestamp, scopeText(scope), signed.signatureHex)
        : null,
      signature: {
        version: ALGORITHM,
        type: mechanism === 'header' ? 'REST-HEADER' : 'REST-QUERY-STRING',
        ageMs: nowMs - signed.timestampMs,
        contentSha256: payloadHash,
      },
    };
  }

  /** Verifies a request's V4 signature, with its scope, time and signed headers. */
  #verify(
    head: RequestHead,
    signed: SignedRequest,
    payloadHash: string,
    { expected, nowMs }: { readonly expected: ExpectedScope; readonly nowMs: number },
  ): { readonly principal: Principal; readonly signingKey: Buffer } {
    const { mechanism, scope, timestamp } = signed;
    requireScope(mechanism, scope, timestamp, expected);
    requireTime(signed, nowMs);
    requireSignedHeaders(signed, head);
    const { signingKey, principal } = this.#signingKey(scope, sessionTokenOf(mechanism, head));
    const canonical = canonicalRequest(head, signed.signedHeaders, payloadHash);
    // For ListenBucketNotification, MinIO's `mc` signs the repeated `events` parameter unsorted.
    // Accepting that is safe: every value is still signed, and their order has no meaning.
    const isSignedAsSent =
      expected.service === S3_SERVICE &&
      isListener(head) &&
      isSignatureOf(
        canonicalRequest(head, signed.signedHeaders, payloadHash, 'events'),
        signed,
        signingKey,
      );
    if (!isSignedAsSent)
      requireSignature(signed, canonical, { signingKey, isKeyKnown: principal !== null });
    return { signingKey, principal: requireCurrent(principal, scope.accessKeyId, nowMs) };
  }

  /** Returns a credential's signing key. An unknown id gets a dummy, for constant timing. */
  #signingKey(
    scope: CredentialScope,
    sessionToken: string | null,
  ): { readonly signingKey: Buffer; readonly principal: Principal | null } {
    const credential = this.#credentials.lookup(scope.accessKeyId, sessionToken);
    if (credential === null) {
      const signingKey = this.#signingKeys.get(NO_SECRET, { ...scope, accessKeyId: '' });
      return { signingKey, principal: null };
    }
    const { secretKey, principal } = credential;
    return { signingKey: this.#signingKeys.get(secretKey, scope), principal };
  }

  #authenticateV2(
    head: RequestHead,
    mechanism: AuthMechanism,
    nowMs: number,
  ): AuthenticatedRequest {
    const { allowsSignatureV2 = false, refusesPresignedV2 = false } = this.#options;
    const isAccepted = mechanism === 'header' ? allowsSignatureV2 : !refusesPresignedV2;
    if (!isAccepted) throw unsupportedMechanism();
    const signed = parseSignatureV2(head, mechanism, nowMs);
    const { accessKeyId } = signed;
    const payload = unchainedPayload(head);
    const credential = this.#credentials.lookup(accessKeyId, sessionTokenOf(mechanism, head));
    if (!isSignatureV2(signed, head, credential?.secretKey ?? NO_SECRET) && credential !== null) {
      const text = stringToSignV2(signed, head);
      const detail = { StringToSignBytes: hexBytes(text), ...mismatchHintV2(head) };
      throw mismatch(accessKeyId, text, signed.signature, detail);
    }
    return {
      principal: requireCurrent(credential?.principal ?? null, accessKeyId, nowMs),
      payload,
      chunkSignatures: null,
      signature: {
        version: 'AWS',
        type: mechanism === 'header' ? 'REST-HEADER' : 'REST-QUERY-STRING',
        ageMs: signed.timestampMs === null ? 0 : nowMs - signed.timestampMs,
        contentSha256: head.headers.get('x-amz-content-sha256') ?? UNSIGNED,
      },
    };
  }
}

function anonymousRequest(head: RequestHead): AuthenticatedRequest {
  return {
    principal: ANONYMOUS,
    payload: unchainedPayload(head),
    chunkSignatures: null,
    signature: null,
  };
}

/** Parses `x-amz-content-sha256` of a request without SigV4, which may not use signed chunks. */
function unchainedPayload({ headers }: RequestHead): PayloadMode {
  const payload = parsePayloadMode(headers.get('x-amz-content-sha256') ?? UNSIGNED);
  if (payload.kind === 'chunked' && payload.isSigned) {
    throw invalidRequest('Signed chunks need an AWS4-HMAC-SHA256 signature of the request.');
  }
  return payload;
}

function unknownKey(accessKeyId: string): S3Error {
  return new S3Error('InvalidAccessKeyId', { AWSAccessKeyId: accessKeyId });
}

function mismatch(
  accessKeyId: string,
  text: string,
  signature: string,
  more: Dictionary = {},
): S3Error {
  const detail = { AWSAccessKeyId: accessKeyId, StringToSign: text, SignatureProvided: signature };
  return new S3Error('SignatureDoesNotMatch', { ...detail, ...more });
}

function requireCurrent(
  principal: Principal | null,
  accessKeyId: string,
  nowMs: number,
): Principal {
  if (principal === null) throw unknownKey(accessKeyId);
  if (principal.session !== null && nowMs >= principal.session.expiresMs) {
    throw new S3Error('ExpiredToken');
  }
  return principal;
}

/** Returns the session token from the header or the query. The signature covers either. */
function sessionTokenOf(mechanism: AuthMechanism, { headers, query }: RequestHead): string | null {
  const inHeader = headers.get('x-amz-security-token');
  const inQuery = query.get('X-Amz-Security-Token') ?? query.get('x-amz-security-token');
  if (inHeader !== undefined && inQuery !== undefined) throw new S3Error('InvalidToken');
  if (mechanism === 'header' && inQuery !== undefined) throw new S3Error('InvalidToken');
  return inHeader ?? inQuery ?? null;
}

/** Returns the text that stands for the body in the canonical request. */
function payloadHashOf(mechanism: AuthMechanism, head: RequestHead): string {
  const declared = head.headers.get('x-amz-content-sha256');
  if (declared !== undefined) return declared;
  if (mechanism === 'query') return UNSIGNED;
  throw invalidRequest('Missing required header for this request: x-amz-content-sha256');
}

/** True for MinIO's ListenBucketNotification and ListenNotification. */
function isListener({ method, key, control, query }: RequestHead): boolean {
  return key === null && method === 'GET' && control === null && query.has('events');
}

function isSignatureOf(canonical: string, signed: SignedRequest, signingKey: Buffer): boolean {
  const text = stringToSign(signed.timestamp, scopeText(signed.scope), canonical);
  return isSignature(sign(signingKey, text), signed.signatureHex);
}

function requireSignature(
  signed: SignedRequest,
  canonical: string,
  key: { readonly signingKey: Buffer; readonly isKeyKnown: boolean },
): void {
  if (isSignatureOf(canonical, signed, key.signingKey)) return;
  if (/[\u0080-\u00ff]/.test(canonical)) {
    // The Node and Python SDKs send non-ASCII header values as ISO 8859-1 but sign them as UTF-8.
    // AWS accepts that, so try the UTF-8 form too.
    const asUtf8 = Buffer.from(canonical, 'utf8').toString('latin1');
    if (isSignatureOf(asUtf8, signed, key.signingKey)) return;
  }
  if (!key.isKeyKnown) throw unknownKey(signed.scope.accessKeyId);
  const text = stringToSign(signed.timestamp, scopeText(signed.scope), canonical);
  // Redact cookies from the error, or a script in an HTML object could read HttpOnly cookies.
  const shown = canonical.replace(/^cookie:[^\n]*/gm, 'cookie:(hidden)');
  throw mismatch(signed.scope.accessKeyId, text, signed.signatureHex, {
    StringToSignBytes: hexBytes(text),
    CanonicalRequest: shown,
    CanonicalRequestBytes: hexBytes(shown),
  });
}
