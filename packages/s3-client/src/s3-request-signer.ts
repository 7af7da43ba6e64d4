import { createHash, createHmac } from 'node:crypto';

export interface S3Credentials {
  readonly region: string;
  readonly accessKey: string;
  readonly secretKey: string;
  /** `s3` when absent; `iam` and `sts` are served at the same endpoint. */
  readonly service?: string;
}

/** The parts of a request that are signed, besides its host and time. */
export interface SignableRequest {
  readonly method: string;
  /** Percent-encoded. */
  readonly path: string;
  /** Sorted and percent-encoded. Every name needs a `=`. */
  readonly query?: string;
  /**
   * Headers with lowercase names. `x-amz-*` headers are signed, as AWS requires. So is Content-MD5,
   * because it protects the body.
   */
  readonly headers?: Readonly<Record<string, string>>;
}

const SERVICE = 's3';
const PAYLOAD_HEADER = 'x-amz-content-sha256';
const UNSIGNED_PAYLOAD = 'UNSIGNED-PAYLOAD';

/**
 * AWS Signature Version 4 in the Authorization header ("Authenticating requests: using the
 * Authorization header"). It uses the cheapest permitted form: it does not sign the body, unless
 * the request has its hash in `x-amz-content-sha256`, and derives the signing key only once a day.
 */
export class S3RequestSigner {
  readonly #credentials: S3Credentials;
  #signingKey: { readonly day: string; readonly key: Buffer } | null = null;

  constructor(credentials: S3Credentials) {
    this.#credentials = credentials;
  }

  /** Returns the headers that sign the request. `wallMs` is the time of the request. */
  headers(request: SignableRequest, host: string, wallMs: number): Record<string, string> {
    const { region, accessKey, service = SERVICE } = this.#credentials;
    const time = new Date(wallMs).toISOString().replace(/[-:]|\.\d{3}/g, '');
    const day = time.slice(0, 8);
    const payload = request.headers?.[PAYLOAD_HEADER] ?? UNSIGNED_PAYLOAD;
    const own = { host, [PAYLOAD_HEADER]: payload, 'x-amz-date': time };
    const signed = Object.entries({ ...request.headers, ...own })
      .filter(([name]) => isSigned(name))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const signedNames = signed.map(([name]) => name).join(';');
    const canonical =
      `${request.method}\n${request.path}\n${request.query ?? ''}\n` +
      `${signed.map(canonicalHeader).join('')}\n${signedNames}\n${payload}`;
    const scope = `${day}/${region}/${service}/aws4_request`;
    const digest = createHash('sha256').update(canonical, 'latin1').digest('hex');
    const signature = createHmac('sha256', this.#keyOf(day))
      .update(`AWS4-HMAC-SHA256\n${time}\n${scope}\n${digest}`)
      .digest('hex');
    const authorization =
      `AWS4-HMAC-SHA256 Credential=${accessKey}/${scope}, SignedHeaders=${signedNames}, ` +
      `Signature=${signature}`;
    return { ...own, authorization };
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
 * Headers travel as one byte for each character, with spaces that do not count. `trim()` would also
 * cut the byte 0xA0, with which `à` ends in UTF-8.
 */
function canonicalHeader([name, value]: readonly [string, string]): string {
  return `${name}:${value.replace(/^[ \t]+|[ \t]+$/g, '').replace(/ {2,}/g, ' ')}\n`;
}

function isSigned(name: string): boolean {
  return name === 'host' || name === 'content-md5' || name.startsWith('x-amz-');
}
