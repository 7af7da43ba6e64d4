import { createHash, createHmac } from 'node:crypto';

import { encodeValue } from './url-encoding';

export interface S3Credentials {
  readonly region: string;
  readonly accessKey: string;
  readonly secretKey: string;
  readonly sessionToken?: string | undefined;
  /** The SigV4 service name: `s3` by default, or `iam` or `sts` at the same endpoint. */
  readonly service?: string;
}

export interface SignableRequest {
  readonly method: string;
  /** The percent-encoded request path. */
  readonly path: string;
  /** The canonical query string: sorted, percent-encoded, and with `=` after every name. */
  readonly query?: string;
  /** Headers by lowercase name. `x-amz-*` and Content-MD5, which protects the body, are signed. */
  readonly headers?: Readonly<Record<string, string>>;
}

const ALGORITHM = 'AWS4-HMAC-SHA256';
const SERVICE = 's3';
const PAYLOAD_HEADER = 'x-amz-content-sha256';
const UNSIGNED_PAYLOAD = 'UNSIGNED-PAYLOAD';

/**
 * Signs requests with AWS Signature Version 4, in the Authorization header. The body is unsigned,
 * unless the caller supplies its hash in `x-amz-content-sha256`.
 */
export class S3RequestSigner {
  readonly #credentials: S3Credentials;
  #signingKey: { readonly day: string; readonly key: Buffer } | null = null;

  constructor(credentials: S3Credentials) {
    this.#credentials = credentials;
  }

  /** Returns the headers that sign the request. `wallMs` is the time of the request. */
  headers(request: SignableRequest, host: string, wallMs: number): Record<string, string> {
    const { accessKey, sessionToken } = this.#credentials;
    const time = timeOf(wallMs);
    const payload = request.headers?.[PAYLOAD_HEADER] ?? UNSIGNED_PAYLOAD;
    const own: Record<string, string> = { host, [PAYLOAD_HEADER]: payload, 'x-amz-date': time };
    if (sessionToken !== undefined) own['x-amz-security-token'] = sessionToken;
    const signed = Object.entries({ ...request.headers, ...own })
      .filter(([name]) => isSigned(name))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const signedNames = signed.map(([name]) => name).join(';');
    const canonical =
      `${request.method}\n${request.path}\n${request.query ?? ''}\n` +
      `${signed.map(canonicalHeader).join('')}\n${signedNames}\n${payload}`;
    const authorization =
      `${ALGORITHM} Credential=${accessKey}/${this.#scopeOf(time)}, SignedHeaders=${signedNames}, ` +
      `Signature=${this.#sign(canonical, time)}`;
    return { ...own, authorization };
  }

  /**
   * Returns a presigned GET URL for `path`, valid for `seconds` (AWS, "Authenticating requests:
   * using query parameters").
   *
   * @param parameters additional query parameters, not encoded
   */
  presign(
    origin: URL,
    {
      path,
      parameters,
    }: { path: string; parameters: Readonly<Record<string, string | undefined>> },
    seconds: number,
    wallMs: number,
  ): string {
    const { accessKey, sessionToken } = this.#credentials;
    const time = timeOf(wallMs);
    const query = Object.entries({
      ...parameters,
      'X-Amz-Algorithm': ALGORITHM,
      'X-Amz-Credential': `${accessKey}/${this.#scopeOf(time)}`,
      'X-Amz-Date': time,
      'X-Amz-Expires': `${seconds}`,
      'X-Amz-Security-Token': sessionToken,
      'X-Amz-SignedHeaders': 'host',
    })
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .flatMap(([name, value]) => (value === undefined ? [] : `${name}=${encodeValue(value)}`))
      .join('&');
    const canonical = `GET\n${path}\n${query}\nhost:${origin.host}\n\nhost\n${UNSIGNED_PAYLOAD}`;
    return `${origin.origin}${path}?${query}&X-Amz-Signature=${this.#sign(canonical, time)}`;
  }

  #scopeOf(time: string): string {
    const { region, service = SERVICE } = this.#credentials;
    return `${time.slice(0, 8)}/${region}/${service}/aws4_request`;
  }

  #sign(canonical: string, time: string): string {
    const digest = createHash('sha256').update(canonical, 'latin1').digest('hex');
    return createHmac('sha256', this.#keyOf(time.slice(0, 8)))
      .update(`${ALGORITHM}\n${time}\n${this.#scopeOf(time)}\n${digest}`)
      .digest('hex');
  }

  #keyOf(day: string): Buffer {
    if (this.#signingKey?.day === day) return this.#signingKey.key;
    const mac = (key: string | Buffer, text: string): Buffer =>
      createHmac('sha256', key).update(text).digest();
    const { secretKey, region, service = SERVICE } = this.#credentials;
    const key = mac(mac(mac(mac(`AWS4${secretKey}`, day), region), service), 'aws4_request');
    this.#signingKey = { day, key };
    return key;
  }
}

/**
 * Formats a header line for the SigV4 canonical request. Values hold one byte per character, so
 * `trim()` is unsafe: it would strip 0xA0, the last byte of `à` in UTF-8.
 */
function canonicalHeader([name, value]: readonly [string, string]): string {
  return `${name}:${value.replace(/^[ \t]+|[ \t]+$/g, '').replace(/ {2,}/g, ' ')}\n`;
}

function timeOf(wallMs: number): string {
  return new Date(wallMs).toISOString().replace(/[-:]|\.\d{3}/g, '');
}

function isSigned(name: string): boolean {
  return name === 'host' || name === 'content-md5' || name.startsWith('x-amz-');
}
