import { textOf } from '@azimuth/s3-protocol';
import type { S3Call, S3Session } from '@azimuth/s3-protocol';

import type { ObjectInput, ObjectOutput } from '../checkers/object-model';
import type { UploadInput } from '../checkers/upload-model';
import type { KeyInUse } from './keys-in-use';
import {
  describe,
  isDone,
  md5,
  newBody,
  positionOf,
  requireOk,
  sendRead,
  sendTimed,
  sendWrite,
} from './workload-request';
import type { RequestContext, TimedResponse } from './workload-request';

const LIST_KEYS_MAX = 1_000;

type WriteInput = Exclude<ObjectInput, { kind: 'get' }>;

/** Requests for keys of an unversioned bucket. Methods throw on an invalid or missing response. */
export class ObjectRequests {
  readonly #context: RequestContext;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  async put(session: S3Session, key: KeyInUse): Promise<void> {
    const { random } = this.#context;
    const body = newBody(random);
    const condition = random.next();
    const onlyIfAbsent = condition < 0.15;
    const ifMatch = condition > 0.8 ? key.lastEtag : null;
    const headers = {
      ...(onlyIfAbsent ? { 'if-none-match': '*' } : {}),
      ...(ifMatch === null ? {} : { 'if-match': `"${ifMatch}"` }),
    };
    const etag = md5(body).toString('hex');
    const call: S3Call = { method: 'PUT', path: this.#path(key.name), headers, body };
    await this.#write(session, key, { kind: 'put', etag, onlyIfAbsent, ifMatch }, call);
  }

  async delete(session: S3Session, key: KeyInUse): Promise<void> {
    const ifMatch = this.#context.random.next() < 0.3 ? key.lastEtag : null;
    const headers: Record<string, string> = ifMatch === null ? {} : { 'if-match': `"${ifMatch}"` };
    const call: S3Call = { method: 'DELETE', path: this.#path(key.name), headers };
    await this.#write(session, key, { kind: 'delete', ifMatch }, call);
  }

  /** Copies with If-Match on the source, so the bytes are known even if the response is lost. */
  async copy(session: S3Session, source: KeyInUse, target: KeyInUse): Promise<void> {
    const etag = source.lastEtag;
    // Do not copy a multipart object (`-` in its ETag): the copy's ETag would differ from `etag`.
    if (etag === null || etag.includes('-') || source.name === target.name) {
      await this.get(session, source.name, 'HEAD', source);
      return;
    }
    const headers = {
      'x-amz-copy-source': this.#path(source.name),
      'x-amz-copy-source-if-match': `"${etag}"`,
    };
    const call: S3Call = { method: 'PUT', path: this.#path(target.name), headers };
    const input = { kind: 'put', etag, onlyIfAbsent: false, ifMatch: null } as const;
    await this.#write(session, target, input, call, ({ response, ...times }) => {
      // Return true to record no write if the source has changed (412) or is gone (404).
      if (!isDone(response)) return response.status === 412 || response.status === 404;
      this.#context.history.objects.record(source.name, {
        input: { kind: 'get' },
        output: { kind: 'found', etag },
        ...times,
        position: positionOf(response, 'query'),
      });
      return false;
    });
  }

  /** Runs a one-part multipart upload. `rival`, if given, races an abort against its completion. */
  async putInParts(session: S3Session, key: KeyInUse, rival: S3Session | null): Promise<void> {
    const path = this.#path(key.name);
    const body = newBody(this.#context.random);
    const created = requireOk(await session.send({ method: 'POST', path, query: 'uploads=' }));
    const uploadId = textOf(created.body.toString(), 'UploadId');
    const upload = `uploadId=${encodeURIComponent(uploadId)}`;
    const part = { method: 'PUT', path, query: `partNumber=1&${upload}`, body } as const;
    requireOk(await session.send(part));
    const partEtag = md5(body);
    const document =
      '<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>' +
      `<ETag>"${partEtag.toString('hex')}"</ETag></Part></CompleteMultipartUpload>`;
    const etag = `${md5(partEtag).toString('hex')}-1`;
    const input = { kind: 'put', etag, onlyIfAbsent: false, ifMatch: null } as const;
    const call = { method: 'POST', path, query: upload, body: Buffer.from(document) } as const;
    const name = `upload ${uploadId}`;
    const ending = this.#write(session, key, input, call, (timed) => {
      this.#recordEnd(name, { kind: 'complete' }, timed);
      return timed.response.status === 404;
    }).catch((error: unknown) => {
      this.#recordUnknownEnd(name, 'complete');
      throw error;
    });
    const abort = { method: 'DELETE', path, query: upload } as const;
    await Promise.all([ending, rival === null ? null : this.#abort(rival, name, abort)]);
  }

  async get(
    session: S3Session,
    name: string,
    method: 'GET' | 'HEAD',
    key?: KeyInUse,
  ): Promise<void> {
    const { history } = this.#context;
    const call = { method, path: this.#path(name) } as const;
    const { response, etag, ...times } = await sendRead(session, name, call, this.#context);
    const output = { kind: 'found', etag } as const;
    const position = positionOf(response);
    history.objects.record(name, { ...times, input: { kind: 'get' }, output, position });
    if (key !== undefined && etag !== null) key.lastEtag = etag;
  }

  async list(session: S3Session): Promise<void> {
    const { history, bucket } = this.#context;
    const query = `list-type=2&max-keys=${LIST_KEYS_MAX}`;
    const call = { method: 'GET', path: `/${bucket}`, query } as const;
    const { response, calledAt, returnedAt } = await sendTimed(session, call, this.#context);
    const text = requireOk(response).body.toString();
    const keys = [...text.matchAll(/<Key>([^<]+)<\/Key>/g)].map((match) => match[1] ?? '');
    const isTruncated = text.includes('<IsTruncated>true<');
    const lastKey = isTruncated ? (keys.at(-1) ?? '') : null;
    history.lists.push({ keys: new Set(keys), lastKey, calledAt, returnedAt });
  }

  /**
   * Sends a write and records its outcome: done, precondition failed, or unknown. `intercept` sees
   * the response first. If it returns true, nothing else is recorded.
   */
  async #write(
    session: S3Session,
    key: KeyInUse,
    input: WriteInput,
    call: S3Call,
    intercept: (timed: TimedResponse) => boolean = () => false,
  ): Promise<void> {
    const outputOf = (timed: TimedResponse): ObjectOutput | null => {
      const { response } = timed;
      if (intercept(timed)) return null;
      if (isDone(response)) return { kind: 'done' };
      if (response.status === 412 || response.status === 404) return { kind: 'refused' };
      throw new Error(describe(response));
    };
    const write = { key, input, registers: this.#context.history.objects, outputOf };
    const output = await sendWrite(session, call, write, this.#context);
    if (output?.kind === 'done' && input.kind === 'put') key.lastEtag = input.etag;
  }

  async #abort(session: S3Session, name: string, call: S3Call): Promise<void> {
    const timed = await sendTimed(session, call, this.#context).catch(() => null);
    const isKnown = timed !== null && this.#recordEnd(name, { kind: 'abort' }, timed);
    if (!isKnown) this.#recordUnknownEnd(name, 'abort');
  }

  /** Records an upload's completion or abort. Returns false if the response is inconclusive. */
  #recordEnd(name: string, input: UploadInput, { response, ...times }: TimedResponse): boolean {
    const isGone = response.status === 404;
    if (!isDone(response) && !isGone) return false;
    const output = { kind: isGone ? 'gone' : 'done' } as const;
    const position = positionOf(response, 'command');
    this.#context.history.uploads.record(name, { input, output, ...times, position });
    return true;
  }

  #recordUnknownEnd(name: string, kind: UploadInput['kind']): void {
    const operation = { input: { kind }, output: null, calledAt: 0, returnedAt: 0 };
    this.#context.history.uploads.record(name, operation);
  }

  #path(key: string): string {
    return `/${this.#context.bucket}/${key}`;
  }
}
