import { createHash, createHmac } from 'node:crypto';
import { connect } from 'node:net';

/**
 * An independent signer and HTTP client. It controls every byte of a request, and shares no code
 * with the gateway or an SDK that could hide a mistake.
 */
export interface Target {
  readonly endpoint: string;
  readonly accessKey: string;
  readonly secretKey: string;
}

export interface RawRequest {
  readonly method: string;
  /** Sent unchanged. Use only ASCII characters that need no encoding. */
  readonly path: string;
  /** Sent unchanged. Parameters must be sorted, for example `delete=`. */
  readonly query?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The value of `x-amz-content-sha256`. Default: the SHA-256 of the body. */
  readonly payloadHash?: string;
  readonly body?: Buffer;
}

export interface SignedHead {
  readonly head: string;
  readonly signature: string;
  readonly signingKey: Buffer;
  readonly timestamp: string;
  readonly scope: string;
}

export interface RawResponse {
  /** The HTTP status; 0 when the connection ended without a response. */
  readonly status: number;
  /** The `<Code>` of the error document. */
  readonly code: string;
}

const RESPONSE_TIMEOUT_MS = 20_000;

export function sha256Hex(data: string | Buffer): string {
  return createHash('sha256').update(data).digest('hex');
}

export function hmac(key: string | Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
}

/** Builds the request line and the headers, and signs all headers with SigV4. */
export function signHead(target: Target, request: RawRequest): SignedHead {
  const timestamp = new Date().toISOString().replaceAll(/[-:]|\.\d+/g, '');
  const date = timestamp.slice(0, 8);
  const scope = `${date}/us-east-1/s3/aws4_request`;
  const body = request.body ?? Buffer.alloc(0);
  const payloadHash = request.payloadHash ?? sha256Hex(body);
  const headers: Record<string, string> = {
    host: new URL(target.endpoint).host,
    'content-length': `${body.length}`,
    'x-amz-content-sha256': payloadHash,
    'x-amz-date': timestamp,
    ...request.headers,
  };
  const names = Object.keys(headers).sort();
  const lines = names.map((name) => `${name}:${headers[name] ?? ''}\n`).join('');
  const { method, path, query = '' } = request;
  const canonical = `${method}\n${path}\n${query}\n${lines}\n${names.join(';')}\n${payloadHash}`;
  const signingKey = ['us-east-1', 's3', 'aws4_request'].reduce<Buffer>(
    (key, part) => hmac(key, part),
    hmac(`AWS4${target.secretKey}`, date),
  );
  const text = `AWS4-HMAC-SHA256\n${timestamp}\n${scope}\n${sha256Hex(canonical)}`;
  const signature = hmac(signingKey, text).toString('hex');
  const authorization =
    `AWS4-HMAC-SHA256 Credential=${target.accessKey}/${scope}, ` +
    `SignedHeaders=${names.join(';')}, Signature=${signature}`;
  const sent = { ...headers, authorization, connection: 'close' };
  const headerLines = Object.entries(sent).map(([name, value]) => `${name}: ${value}\r\n`);
  const url = query === '' ? path : `${path}?${query}`;
  const head = `${method} ${url} HTTP/1.1\r\n${headerLines.join('')}\r\n`;
  return { head, signature, signingKey, timestamp, scope };
}

/** Encodes a body in signed chunks, including the final empty chunk. */
export function signedChunks(signed: SignedHead, chunks: readonly Buffer[]): Buffer {
  const { signingKey, timestamp, scope } = signed;
  let previous = signed.signature;
  const parts = [...chunks, Buffer.alloc(0)].flatMap((chunk) => {
    const text =
      `AWS4-HMAC-SHA256-PAYLOAD\n${timestamp}\n${scope}\n${previous}\n` +
      `${sha256Hex('')}\n${sha256Hex(chunk)}`;
    previous = hmac(signingKey, text).toString('hex');
    const size = chunk.length.toString(16);
    return [Buffer.from(`${size};chunk-signature=${previous}\r\n`), chunk, Buffer.from('\r\n')];
  });
  return Buffer.concat(parts);
}

/** Sends the bytes unchanged and reads the complete response. */
export function exchange(
  target: Target,
  ...pieces: readonly (string | Buffer)[]
): Promise<RawResponse> {
  return talk(target, pieces, false);
}

/** Like `exchange`, but closes the sending side after the last byte. */
export function exchangeAndEnd(
  target: Target,
  ...pieces: readonly (string | Buffer)[]
): Promise<RawResponse> {
  return talk(target, pieces, true);
}

function talk(
  target: Target,
  pieces: readonly (string | Buffer)[],
  isEnded: boolean,
): Promise<RawResponse> {
  const { hostname, port } = new URL(target.endpoint);
  return new Promise((resolve) => {
    const received: Buffer[] = [];
    const socket = connect(Number(port), hostname);
    socket.setTimeout(RESPONSE_TIMEOUT_MS, () => socket.destroy());
    socket.on('data', (chunk: Buffer) => received.push(chunk));
    // The server may reset the connection after it has refused a request.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      const text = Buffer.concat(received).toString('latin1');
      resolve({
        status: Number(/^HTTP\/1\.1 (\d{3})/.exec(text)?.[1] ?? 0),
        code: /<Code>(\w+)<\/Code>/.exec(text)?.[1] ?? '',
      });
    });
    for (const piece of pieces) socket.write(piece);
    if (isEnded) socket.end();
  });
}

/** Signs and sends a whole request. */
export function send(target: Target, request: RawRequest): Promise<RawResponse> {
  return exchange(target, signHead(target, request).head, request.body ?? '');
}
