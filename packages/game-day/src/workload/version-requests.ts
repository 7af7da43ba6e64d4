import type { S3Call, S3Session } from '@azimuth/s3-protocol';

import type { VersionInput, VersionOutput } from '../checkers/version-model';
import type { KeyInUse } from './keys-in-use';
import {
  describe,
  isDone,
  md5,
  newBody,
  positionOf,
  sendRead,
  sendWrite,
} from './workload-request';
import type { RequestContext, TimedResponse } from './workload-request';

/** Maximum versions of a key that are cached for later requests. */
const VERSIONS_REMEMBERED_MAX = 8;

/** Requests for keys of a versioned bucket. Methods throw on an invalid or missing response. */
export class VersionRequests {
  readonly #context: RequestContext;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  async put(session: S3Session, key: KeyInUse): Promise<void> {
    const body = newBody(this.#context.random);
    const etag = md5(body).toString('hex');
    const call: S3Call = { method: 'PUT', path: this.#path(key.name), body };
    const versionId = await this.#change(session, key, { kind: 'put', etag }, call);
    if (versionId !== null) key.versions.push({ versionId, etag });
    if (key.versions.length > VERSIONS_REMEMBERED_MAX) key.versions.shift();
  }

  async delete(session: S3Session, key: KeyInUse): Promise<void> {
    const call: S3Call = { method: 'DELETE', path: this.#path(key.name) };
    await this.#change(session, key, { kind: 'delete' }, call);
  }

  async deleteVersion(session: S3Session, key: KeyInUse): Promise<void> {
    const version = this.#anyVersion(key);
    if (version === null) return this.get(session, key.name, key);
    const { versionId, ...target } = version;
    const call = { method: 'DELETE', ...target } as const;
    await this.#change(session, key, { kind: 'delete-version', versionId }, call);
    return undefined;
  }

  async get(session: S3Session, name: string, key?: KeyInUse): Promise<void> {
    const call = { method: 'GET', path: this.#path(name) } as const;
    const { response, etag, ...times } = await sendRead(session, name, call, this.#context);
    const shown = response.headers['x-amz-version-id'];
    const versionId = typeof shown === 'string' ? shown : null;
    this.#context.history.versions.record(name, {
      ...times,
      input: { kind: 'get' },
      output: { kind: 'found', etag, versionId },
      position: positionOf(response),
    });
    if (key !== undefined && etag !== null && versionId !== null) {
      const isNew = key.versions.every((each) => each.versionId !== versionId);
      if (isNew) key.versions.push({ versionId, etag });
    }
  }

  /** Reads a random known version of the key by its id, and records the result for checking. */
  async getVersion(session: S3Session, key: KeyInUse): Promise<void> {
    const version = this.#anyVersion(key);
    if (version === null) return this.get(session, key.name, key);
    const { versionId, ...target } = version;
    const call = { method: 'GET', ...target } as const;
    const { response, etag, ...times } = await sendRead(session, key.name, call, this.#context);
    this.#context.history.versions.record(key.name, {
      ...times,
      input: { kind: 'get-version', versionId },
      output: { kind: 'found', etag, versionId },
      position: positionOf(response),
    });
    return undefined;
  }

  /** A random known version of the key, with its address; null when none is known. */
  #anyVersion({ name, versions }: KeyInUse): Record<'versionId' | 'path' | 'query', string> | null {
    const { versionId } = versions[this.#context.random.below(Math.max(1, versions.length))] ?? {};
    if (versionId === undefined) return null;
    const query = `versionId=${encodeURIComponent(versionId)}`;
    return { versionId, path: this.#path(name), query };
  }

  /**
   * Sends a write and records its outcome. Returns the id of the version that it created, or null.
   */
  async #change(
    session: S3Session,
    key: KeyInUse,
    input: VersionInput,
    call: S3Call,
  ): Promise<string | null> {
    const outputOf = ({ response }: TimedResponse): VersionOutput => {
      const versionId = response.headers['x-amz-version-id'];
      if (isDone(response) && input.kind === 'delete-version') return { kind: 'done' };
      if (isDone(response) && typeof versionId === 'string') return { kind: 'made', versionId };
      throw new Error(describe(response));
    };
    const write = { key, input, registers: this.#context.history.versions, outputOf };
    const output = await sendWrite(session, call, write, this.#context);
    return output?.kind === 'made' ? output.versionId : null;
  }

  #path(key: string): string {
    return `/${this.#context.versionedBucket}/${key}`;
  }
}
