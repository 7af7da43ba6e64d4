import { hash } from 'node:crypto';
import { StringDecoder } from 'node:string_decoder';

import { invalidArgument, refusalError, StoreError } from '@azimuth/common';
import type { NetworkContext } from '@azimuth/common';
import { S3Session } from '@azimuth/s3-protocol';
import type { S3Endpoint } from '@azimuth/s3-protocol';

import type { CallOptions, InputOf, OperationName, ResultOf, StepOf } from '../operations';
import type { AdminCaller } from './admin-caller';
import { ADMIN_PATH, HEARTBEAT_MS, STREAM_TYPE } from './protocol';
import type { ResponseLine } from './protocol';

const LINE_LENGTH_MAX = 256 * 1024 * 1024;
/** How other S3 servers reject an admin call. Unlike other 5xx, it does not mean an outage. */
const NOT_IMPLEMENTED = 501;

/** Calls the operations of a cluster through one of its gateways. It never repeats a call. */
export class AdminClient implements AdminCaller {
  readonly #session: S3Session;
  readonly #url: string;

  /** @param ca PEM certificates to trust instead of those of the system */
  constructor(endpoint: S3Endpoint, context: NetworkContext, ca?: string) {
    this.#url = endpoint.url;
    this.#session = new S3Session(endpoint, context, { idleTimeoutMs: 3 * HEARTBEAT_MS, ca });
  }

  /** @throws StoreError of the operation; UNAVAILABLE or TIMEOUT when its outcome is unknown */
  async call<Name extends OperationName>(
    name: Name,
    input: InputOf<Name>,
    { signal, onProgress }: CallOptions<StepOf<Name>> = {},
  ): Promise<ResultOf<Name>> {
    const body = Buffer.from(JSON.stringify(input));
    const headers = { accept: STREAM_TYPE, 'x-amz-content-sha256': hash('sha256', body) };
    const decoder = new StringDecoder();
    let [rest, last]: [string, ResponseLine] = ['', {}];
    const responseSink = async (chunk: Uint8Array): Promise<void> => {
      const [first, ...others] = decoder.write(chunk).split('\n');
      const lines = [`${rest}${first ?? ''}`, ...others];
      rest = lines.pop() ?? '';
      if (rest.length > LINE_LENGTH_MAX) throw this.#foreign();
      for (const line of lines) {
        last = this.#parse(line);
        if (last.progress !== undefined) await onProgress?.(last.progress);
      }
    };
    const call = { method: 'POST', path: ADMIN_PATH + name, headers, body, responseSink } as const;
    const response = await this.#session.send(call, signal).catch((error: unknown) => {
      if (!(error instanceof StoreError) || !error.isRetryable) throw error;
      const hint =
        'check the endpoint, and AWS_CA_BUNDLE for a private certificate; if a change had begun, it goes on';
      throw new StoreError(error.code, { ...error.detail, endpoint: this.#url, hint }, error);
    });
    if (response.status !== 200) last = this.#parse(response.body.toString(), response.status);
    if (last.error !== undefined) throw refusalError(last.error);
    if ('result' in last) return last.result;
    throw this.#foreign(response.status);
  }

  close(): void {
    this.#session.close();
  }

  #parse(text: string, status = 200): ResponseLine {
    try {
      return { ...(JSON.parse(text) as ResponseLine) };
    } catch {
      throw this.#foreign(status);
    }
  }

  /** The error for a response that did not come from an Azimuth gateway. */
  #foreign(status = 200): StoreError {
    if (status >= 500 && status !== NOT_IMPLEMENTED) {
      const reason = `no gateway behind ${this.#url} takes requests`;
      return new StoreError('UNAVAILABLE', { reason });
    }
    return invalidArgument(`${this.#url} does not respond like Azimuth`, 'name its S3 endpoint');
  }
}
