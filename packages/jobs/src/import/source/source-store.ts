import { hasCode, offAbort, onAbort, readXml, StoreError } from '@azimuth/common';
import type { ByteSink, ByteSource, NetworkContext } from '@azimuth/common';
import { encodeKey, encodeQuery, S3Session, textOf } from '@azimuth/s3-protocol';
import type { QueryParameters, S3ClientResponse, S3Call, S3Endpoint } from '@azimuth/s3-protocol';

const MESSAGE_LENGTH_MAX = 200;
/** The code of a {@link SourceError} for a response body that exceeds the request's size limit. */
export const TOO_LONG = 'ResponseTooLong';
const SUBRESOURCE_BYTES_MAX = 16 * 1024;
const DONE = new StoreError('CANCELLED');

export type SourceHeaders = S3ClientResponse['headers'];

/** A request to the import source. Only read methods are allowed, so it cannot change anything. */
export interface SourceCall {
  readonly method?: 'GET' | 'HEAD';
  readonly bucket: string;
  readonly key?: string;
  readonly query?: QueryParameters;
  readonly headers?: S3Call['headers'];
  readonly responseBytesMax?: number;
}

/** An error for which the import source is at fault, not this cluster. */
export class SourceError extends Error {
  /** The HTTP status. 0 without a readable response; 200 for a success with invalid content. */
  readonly status: number;
  /** The error code of S3; empty when the response has none. */
  readonly code: string;
  readonly headers: SourceHeaders;

  constructor(message: string, { status = 200, code = '', headers = {} } = {}) {
    super(message);
    this.status = status;
    this.code = code;
    this.headers = headers;
  }
}

export interface SourceOptions extends S3Endpoint {
  readonly isMinio: boolean;
  readonly clusterId: string;
}

/** The store that an import reads. Each call throws SourceError, or StoreError CANCELLED. */
export class SourceStore {
  readonly isMinio: boolean;
  readonly #session: S3Session;
  readonly #clusterId: string;
  readonly #userAgent: string;

  constructor(
    options: SourceOptions,
    context: NetworkContext,
    { idleTimeoutMs = 60_000, socketsMax = 128 } = {},
  ) {
    this.isMinio = options.isMinio;
    this.#session = new S3Session(options, context, { idleTimeoutMs, socketsMax });
    this.#clusterId = options.clusterId;
    this.#userAgent = importUserAgent(options.clusterId);
  }

  /** Sends a request to the source. Throws SourceError for a status of 300 or above. */
  async send(
    { method = 'GET', bucket, key, query = {}, headers, responseBytesMax }: SourceCall,
    signal: AbortSignal,
    stream?: Pick<S3Call, 'responseSink' | 'onResponse'>,
  ): Promise<S3ClientResponse> {
    const parameters = encodeQuery(query);
    const call = {
      method,
      path: `/${encodeKey(key === undefined ? bucket : `${bucket}/${key}`)}`,
      ...(parameters !== '' && { query: parameters }),
      headers: { ...headers, 'user-agent': this.#userAgent },
      responseBytesMax,
      ...stream,
    };
    const response = await this.#session.send(call, signal).catch((error: unknown) => {
      if (hasCode(error, 'OVERLOADED'))
        throw new SourceError('the response of the source is too long', { code: TOO_LONG });
      if (!hasCode(error, 'UNAVAILABLE', 'TIMEOUT')) throw error;
      const reason = error.code === 'TIMEOUT' ? 'timed out' : error.reason;
      const what = isInvalidHttp(error.cause) ? 'sent invalid HTTP' : 'does not respond';
      throw new SourceError(`the source ${what}: ${reason}`, { status: 0 });
    });
    if (response.status >= 300) throw refusalOf(response);
    return response;
  }

  /** Sends a HEAD for a made-up object, and returns the response headers whatever the status. */
  async probe(signal: AbortSignal): Promise<SourceHeaders> {
    const call = { method: 'HEAD', bucket: `azimuth-${this.#clusterId}`, key: 'probe' } as const;
    const { headers } = await this.send(call, signal).catch((error: unknown) => {
      if (error instanceof SourceError && error.status > 0) return error;
      throw error;
    });
    return headers;
  }

  /** Returns a response body as text; null if the source lacks the resource or the feature. */
  async find(call: SourceCall, signal: AbortSignal): Promise<string | null> {
    try {
      const { body } = await this.send(call, signal);
      // A store that does not know the subresource of a bucket may list the bucket instead.
      const isAbsent = body.length === 0 || readXml(body)?.name === 'ListBucketResult';
      return isAbsent ? null : body.toString();
    } catch (error) {
      if (error instanceof SourceError && isAbsence(error)) return null;
      throw error;
    }
  }

  /**
   * Reads an object's subresource, such as its tags; empty if there is none. Also empty if
   * `isObject` finds that the store ignored the subresource and is sending the object itself.
   */
  async findOfObject(
    call: SourceCall,
    isObject: (headers: SourceHeaders) => boolean,
    signal: AbortSignal,
  ): Promise<string> {
    const collect = async (headers: SourceHeaders, body: ByteSource): Promise<string> => {
      const chunks: Buffer[] = [];
      if (!isObject(headers)) await body.readInto((chunk) => void chunks.push(Buffer.from(chunk)));
      return Buffer.concat(chunks).toString();
    };
    try {
      return await this.read({ ...call, sizeBytes: null }, signal, collect);
    } catch (error) {
      if (error instanceof SourceError && isAbsence(error)) return '';
      throw error;
    }
  }

  /**
   * Sends a GET, and lets `use` see the headers and then read the body, which must have exactly
   * `sizeBytes` or, with null, at most 16 KiB. Errors of `use` and its sink pass through unchanged.
   */
  async read<Result>(
    { sizeBytes, ...call }: SourceCall & { readonly sizeBytes: number | null },
    signal: AbortSignal,
    use: (headers: SourceHeaders, body: ByteSource) => Promise<Result>,
  ): Promise<Result> {
    signal.throwIfAborted();
    const stop = new AbortController();
    const cancel = (): void => stop.abort(DONE);
    const body = new AwaitedSink(sizeBytes);
    let onResponse: NonNullable<S3Call['onResponse']> = () => undefined;
    const begun = new Promise<Omit<S3ClientResponse, 'body'>>((resolve) => (onResponse = resolve));
    onAbort(signal, cancel);
    const ended = this.send(call, stop.signal, { onResponse, responseSink: body.sink });
    try {
      const { headers } = await Promise.race([begun, ended]);
      return await use(headers, { readInto: (sink) => body.passTo(sink, ended) });
    } finally {
      offAbort(signal, cancel);
      cancel();
    }
  }

  close(): void {
    this.#session.close();
  }
}

/** The import's User-Agent. It lets a gateway detect a source that points at its own cluster. */
export function importUserAgent(clusterId: string): string {
  return `azimuth-import/${clusterId.slice(0, 8)}`;
}

export function headerOf(headers: SourceHeaders, name: string): string | undefined {
  const [value] = Object.hasOwn(headers, name) ? [Reflect.get(headers, name) as unknown] : [];
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** Delays a response body until its consumer is attached. */
class AwaitedSink {
  readonly #sizeBytes: number | null;
  #receivedBytes = 0;
  #reader: ByteSink | null = null;
  #onReader: () => void = () => undefined;
  #readerFailure: { readonly error: unknown } | null = null;

  constructor(sizeBytes: number | null) {
    this.#sizeBytes = sizeBytes;
  }

  readonly sink: ByteSink = async (chunk) => {
    this.#receivedBytes += chunk.length;
    if (this.#receivedBytes > (this.#sizeBytes ?? SUBRESOURCE_BYTES_MAX)) throw this.#wrongLength();
    if (this.#reader === null) await new Promise<void>((resolve) => (this.#onReader = resolve));
    try {
      await this.#reader?.(chunk);
    } catch (error) {
      this.#readerFailure = { error };
      throw error;
    }
  };

  async passTo(reader: ByteSink, ended: Promise<unknown>): Promise<void> {
    this.#reader = reader;
    this.#onReader();
    await ended.catch((error: unknown) => {
      throw this.#readerFailure === null ? error : this.#readerFailure.error;
    });
    if (this.#receivedBytes < (this.#sizeBytes ?? 0)) throw this.#wrongLength();
  }

  #wrongLength(): SourceError {
    if (this.#sizeBytes === null) return new SourceError('its tags or its lock are too large');
    return new SourceError(`the source did not send the ${this.#sizeBytes} bytes that it named`);
  }
}

function isInvalidHttp(cause: unknown): boolean {
  return (cause as NodeJS.ErrnoException | undefined)?.code?.startsWith('HPE_') === true;
}

/** True if the error means that the requested setting is not set, or is not supported. */
function isAbsence({ status, code }: SourceError): boolean {
  if (code === 'NoSuchBucket') return false;
  return [404, 405, 501].includes(status) || code === 'NoSuchObjectLockConfiguration';
}

function refusalOf({ status, headers, body }: S3ClientResponse): SourceError {
  const text = body.toString('utf8', 0, 4_096);
  const code = (headerOf(headers, 'x-minio-error-code') ?? textOf(text, 'Code')).slice(0, 64);
  const said = textOf(text, 'Message').slice(0, MESSAGE_LENGTH_MAX);
  const region = status === 301 ? headerOf(headers, 'x-amz-bucket-region') : undefined;
  const parts = [`${status} ${code}`.trim(), said, region && `the bucket is in ${region}`];
  const message = `the source returned ${parts.filter(Boolean).join(': ')}`;
  return new SourceError(message.replace(/\p{Cc}/gu, ' '), { status, code, headers });
}
