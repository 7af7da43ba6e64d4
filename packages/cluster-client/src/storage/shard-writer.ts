import { assert, offAbort, onAbort, StoreError } from '@azimuth/common';

import type { ConnectionPool } from './connection-pool';
import { PageChecksums } from './page-checksums';
import { BodyReceiver } from './body-receiver';
import { unavailable } from './shard-connection';
import type { ShardConnection } from './shard-connection';
import type { ShardCut, ShardWriter } from './storage-client';

export interface ShardWriterOptions {
  readonly pool: ConnectionPool;
  /**
   * Builds the signed request head. Called only when the first block is ready, as a signature could
   * expire while the upload waits for memory. Returns a promise if it must fetch the signing key.
   */
  readonly signHead: () => string | Promise<string>;
  /** Asks the node, on another connection, to end this PUT early and keep the bytes so far. */
  readonly sendCut: (cut: ShardCut, signal: AbortSignal) => Promise<unknown>;
  readonly shardSizeBytes: number;
  readonly nowMs: () => number;
  readonly progressTimeoutMs: number;
  /** Timeout for the storage node's response, which comes after an fsync. */
  readonly responseTimeoutMs: number;
  readonly onError: (error: StoreError) => void;
  readonly signal?: AbortSignal | undefined;
}

const noop = (): void => undefined;

/**
 * Streams one shard. Blocks are sent from the caller's memory without a copy, so `write` resolves
 * when the kernel has taken them. The checksum table is sent with the last block.
 */
export class HttpShardWriter implements ShardWriter {
  readonly #options: ShardWriterOptions;
  readonly #checksums: PageChecksums;
  #opening: Promise<ShardConnection> | null = null;
  readonly #response: Promise<void>;
  #settle: { resolve: () => void; reject: (error: StoreError) => void } | null = null;
  #connection: ShardConnection | null = null;
  #unsentHead: string | null = null;
  #missingBytes: number;
  #isSent = false;
  #isDone = false;
  #failure: StoreError | null = null;
  /** Rejects the pending `write`, so that it does not hang when the upload fails or is aborted. */
  #rejectWrite: ((error: StoreError) => void) | null = null;
  #cutting: AbortController | null = null;
  readonly #cancel = (): void => this.abort();

  constructor(options: ShardWriterOptions) {
    this.#options = options;
    this.#missingBytes = options.shardSizeBytes;
    this.#checksums = new PageChecksums(options.shardSizeBytes);
    this.#response = new Promise((resolve, reject) => {
      this.#settle = { resolve, reject };
    });
    this.#response.catch(noop);
    onAbort(options.signal, this.#cancel);
  }

  async write(...blocks: Uint8Array[]): Promise<void> {
    this.#throwFailure();
    // Opening the connection may hang on an unresponsive node, so let an abort reject this wait.
    this.#opening ??= new Promise((resolve, reject) => {
      this.#rejectWrite = reject;
      this.#open().then(resolve, reject);
    });
    const connection = this.#connection ?? (await this.#opening);
    this.#throwFailure();
    for (const block of blocks) {
      assert(block.length > 0 && block.length <= this.#missingBytes, 'block beyond the shard');
      this.#checksums.update(block);
      this.#missingBytes -= block.length;
      connection.sentBytes += block.length;
    }
    const pieces: (string | Uint8Array)[] = blocks;
    if (this.#unsentHead !== null) pieces.unshift(this.#unsentHead);
    this.#unsentHead = null;
    if (this.#missingBytes === 0) pieces.push(this.#checksums.table());
    connection.deadlineMs = this.#options.nowMs() + this.#options.progressTimeoutMs;
    await this.#send(connection, pieces);
  }

  async finish(): Promise<void> {
    if (this.#failure === null) {
      assert(this.#missingBytes === 0, 'finish before the whole shard was written');
    }
    await this.#response;
  }

  async cut(blobSizeBytes: number): Promise<void> {
    this.#throwFailure();
    this.#cutting = new AbortController();
    const cut = { blobSizeBytes, tableChecksum: this.#checksums.tableChecksum() };
    try {
      await this.#options.sendCut(cut, this.#cutting.signal);
    } finally {
      this.abort();
    }
  }

  abort(): void {
    this.#cutting?.abort();
    this.#fail(new StoreError('CANCELLED'));
  }

  #send(connection: ShardConnection, pieces: readonly (string | Uint8Array)[]): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#rejectWrite = reject;
      connection.send(pieces, (error) => {
        this.#rejectWrite = null;
        if (error !== null) {
          this.#fail(error);
          reject(this.#failure ?? error);
          return;
        }
        this.#isSent = this.#missingBytes === 0;
        const { nowMs, responseTimeoutMs } = this.#options;
        if (this.#connection !== null) {
          connection.deadlineMs = this.#isSent
            ? nowMs() + responseTimeoutMs
            : Number.POSITIVE_INFINITY;
        }
        resolve();
      });
    });
  }

  async #open(): Promise<ShardConnection> {
    try {
      const head = await this.#options.signHead();
      const connection = await this.#options.pool.acquire();
      if (this.#failure !== null) {
        this.#options.pool.release(connection);
        throw this.#failure;
      }
      this.#unsentHead = head;
      this.#connection = connection;
      connection.begin(
        new BodyReceiver({
          resolve: () => this.#succeed(),
          reject: (error) => this.#fail(error),
          onProgress: noop,
        }),
      );
      return connection;
    } catch (error) {
      const failure = error instanceof StoreError ? error : new StoreError('INTERNAL', {}, error);
      this.#fail(failure);
      throw failure;
    }
  }

  #succeed(): void {
    if (!this.#isSent && this.#missingBytes > 0) {
      this.#fail(unavailable('the node responded before the end of the shard'));
      return;
    }
    const connection = this.#connection;
    this.#connection = null;
    this.#isDone = true;
    this.#stopListening();
    if (connection !== null) this.#options.pool.release(connection);
    this.#settle?.resolve();
  }

  /** Fails the shard and closes the connection, which an incomplete request leaves unusable. */
  #fail(error: StoreError): void {
    if (this.#failure !== null || this.#isDone) return;
    this.#failure = error;
    this.#stopListening();
    this.#settle?.reject(error);
    const connection = this.#connection;
    this.#connection = null;
    connection?.destroy(error);
    this.#rejectWrite?.(error);
    this.#options.onError(error);
  }

  #throwFailure(): void {
    if (this.#failure !== null) throw this.#failure;
  }

  #stopListening(): void {
    offAbort(this.#options.signal, this.#cancel);
  }
}
