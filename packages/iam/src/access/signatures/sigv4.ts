import { createHmac, hash, timingSafeEqual } from 'node:crypto';

export const ALGORITHM = 'AWS4-HMAC-SHA256';
export const EMPTY_SHA256 = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';
const SIGNING_KEYS_MAX = 1024;

/** The parts of a SigV4 `Credential` value. `terminal` is normally `aws4_request`. */
export interface CredentialScope {
  readonly accessKeyId: string;
  readonly date: string;
  readonly region: string;
  readonly service: string;
  readonly terminal: string;
}

export function scopeText(scope: CredentialScope): string {
  return `${scope.date}/${scope.region}/${scope.service}/${scope.terminal}`;
}

/** Parses a credential scope; null with fewer than five parts. The key id may contain slashes. */
export function parseCredentialScope(text: string): CredentialScope | null {
  const parts = text.split('/');
  if (parts.length < 5) return null;
  const [date, region, service, terminal] = parts.slice(-4) as [string, string, string, string];
  return { accessKeyId: parts.slice(0, -4).join('/'), date, region, service, terminal };
}

/** @see https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_sigv-create-signed-request.html */
export function deriveSigningKey(secretKey: string, scope: CredentialScope): Buffer {
  const dateKey = hmac(`AWS4${secretKey}`, scope.date);
  const regionKey = hmac(dateKey, scope.region);
  const serviceKey = hmac(regionKey, scope.service);
  return hmac(serviceKey, scope.terminal);
}

/** A bounded cache of signing keys by key id and scope. It saves four HMACs per request. */
export class SigningKeyCache {
  readonly #keys = new Map<string, { readonly secretKey: string; readonly key: Buffer }>();

  get(secretKey: string, scope: CredentialScope): Buffer {
    const name = `${scope.accessKeyId}/${scope.date}/${scope.region}/${scope.service}`;
    const cached = this.#keys.get(name);
    // A rotated secret keeps its key id, so the cached key of the old secret must not be used.
    if (cached?.secretKey === secretKey) return cached.key;
    if (this.#keys.size >= SIGNING_KEYS_MAX) this.#keys.clear();
    const key = deriveSigningKey(secretKey, scope);
    this.#keys.set(name, { secretKey, key });
    return key;
  }
}

/** SHA-256 of a Latin-1 text, because header values are signed as the bytes received. */
export function sha256Hex(text: string): string {
  return hash('sha256', Buffer.from(text, 'latin1'), 'hex');
}

export function stringToSign(timestamp: string, scope: string, canonicalRequest: string): string {
  return `${ALGORITHM}\n${timestamp}\n${scope}\n${sha256Hex(canonicalRequest)}`;
}

/** Returns the signature in hex, as requests contain it. */
export function sign(signingKey: Buffer, text: string): string {
  return createHmac('sha256', signingKey).update(text, 'latin1').digest('hex');
}

/** Compares in constant time. Returns false for anything but 64 lower-case hex digits. */
export function isSignature(expectedHex: string, signatureHex: string): boolean {
  if (!isSha256Hex(signatureHex)) return false;
  return timingSafeEqual(Buffer.from(expectedHex, 'latin1'), Buffer.from(signatureHex, 'latin1'));
}

export function isSha256Hex(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

const TIMESTAMP = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/;

/** The last parsed timestamp. Thousands of requests per second have the same one. */
let lastTimestamp: { readonly text: string; readonly milliseconds: number | null } = {
  text: '',
  milliseconds: null,
};

/** Converts `20260102T030405Z` to milliseconds since the epoch. Returns null for any other text. */
export function parseTimestamp(text: string): number | null {
  if (text !== lastTimestamp.text) {
    lastTimestamp = { text, milliseconds: parseNewTimestamp(text) };
  }
  return lastTimestamp.milliseconds;
}

function parseNewTimestamp(text: string): number | null {
  if (!TIMESTAMP.test(text)) return null;
  const milliseconds = Date.parse(text.replace(TIMESTAMP, '$1-$2-$3T$4:$5:$6Z'));
  // Date turns 31 February into a day of March. Refuse a timestamp that changes in this way.
  return Number.isNaN(milliseconds) || formatTimestamp(milliseconds) !== text ? null : milliseconds;
}

export function formatTimestamp(milliseconds: number): string {
  return new Date(milliseconds).toISOString().replaceAll(/[-:]|\.\d+/g, '');
}

function hmac(key: string | Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
}
