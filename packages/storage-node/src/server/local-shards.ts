import { checksumTableBytes, PageChecksums, QueueProgress } from '@azimuth/cluster-client';
import type {
  LocalShards,
  ReadShardOptions,
  ShardAddress,
  ShardCut,
  ShardWriter,
} from '@azimuth/cluster-client';
import {
  assert,
  AssertionError,
  getOrAdd,
  offAbort,
  onAbort,
  scheduleTimeout,
  StoreError,
  sumOf,
  throwUncaught,
} from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import type { ShardId } from '../segment/shard-id';
import type { BodySink, ShardReader } from '../store/shard-store';
import type { ResponseFields, Exchange } from './request-connection';
import { statusOf } from './shard-error';
import type { ShardRequest } from './shard-request';

/** Timeout for each step of an in-process transfer. Extended while the disk's queue advances. */
const PROGRESS_TIMEOUT_MS = 5_000;

/** Most read buffer bytes that slow zero-copy readers may pin per node. Further reads copy. */
export const LENT_BYTES_MAX = 32 * 1024 * 1024;

type Serve = (request: ShardRequest, exchange: Exchange) => Promise<void>;

/**
 * Transfers shards for callers in this process. Bytes are copied once between the caller's memory
 * and the disk's buffers, so a hung disk never holds a request's memory. A finished read may lend
 * its buffer instead (zero copy).
 *
 * @param loans the bytes lent out, shared by all callers of the node
 * @param progress by disk id; extends timeouts while that disk still completes other requests
 */
export function localShards(
  serve: Serve,
  clock: Clock,
  loans = { sizeBytes: 0 },
  progress = new Map<string, QueueProgress>(),
): LocalShards {
  const begin = ({ diskId }: ShardAddress, signal?: AbortSignal): Transfer => {
    const ofDisk = getOrAdd(progress, diskId, () => new QueueProgress());
    return new Transfer(clock, ofDisk, signal);
  };
  return {
    openShard: (address, attributes, signal) =>
      new LocalUpload(begin(address, signal), attributes.shardSizeBytes, {
        put: (exchange) => serve({ kind: 'put', ...locationOf(address), attributes }, exchange),
        cut(cut) {
          const transfer = begin(address);
          const request = { kind: 'cut', ...locationOf(address), cut } as const;
          return transfer.wait(serve(request, new LocalExchange(transfer)));
        },
      }),

    async readShard(address, range, { target, signal, onLent } = {}) {
      const { lengthBytes } = range;
      const transfer = begin(address, signal);
      const bytes = (target ?? Buffer.allocUnsafe(lengthBytes)).subarray(0, lengthBytes);
      const download = new LocalDownload(transfer, bytes, loans, onLent);
      await transfer.wait(serve({ kind: 'get', ...locationOf(address), ...range }, download));
      transfer.end();
      if (download.sentBytes !== lengthBytes) throw new StoreError('SHARD_SIZE_MISMATCH');
      return download.bytes;
    },
  };
}

function locationOf({ diskId, blobId, shardIndex, sender }: ShardAddress): {
  readonly diskId: string;
  readonly id: ShardId;
  readonly sender: string | undefined;
} {
  return { diskId, id: { blobId, shardIndex }, sender };
}

/** Timeout and cancellation state of one in-process transfer. The first failure is final. */
class Transfer {
  failure: StoreError | null = null;
  onFailure: (error: StoreError) => void = () => undefined;
  readonly #clock: Clock;
  readonly #progress: QueueProgress;
  readonly #signal: AbortSignal | undefined;
  #endWait: (error: StoreError) => void = () => undefined;
  readonly cancel = (): void => this.fail(new StoreError('CANCELLED'));

  constructor(clock: Clock, progress: QueueProgress, signal: AbortSignal | undefined) {
    this.#progress = progress;
    this.#clock = clock;
    this.#signal = signal;
    onAbort(signal, this.cancel);
  }

  /** Awaits one step of the transfer, with a timeout. @throws StoreError the first failure */
  wait<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const clock = this.#clock;
      const deadlineMs = clock.monotonicMs() + PROGRESS_TIMEOUT_MS;
      const cancelTimer = scheduleTimeout(
        clock,
        PROGRESS_TIMEOUT_MS,
        () => this.#progress.extend(deadlineMs) - clock.monotonicMs(),
        () => this.fail(new StoreError('TIMEOUT', { phase: 'exchange' })),
      );
      this.#endWait = (error) => {
        cancelTimer();
        reject(error);
      };
      if (this.failure !== null) this.#endWait(this.failure);
      work.then((value) => {
        cancelTimer();
        this.#progress.noteCompletion(clock.monotonicMs());
        resolve(value);
      }, this.fail);
    });
  }

  readonly fail = (error: unknown): void => {
    // Crash on a failed assertion, which the caller would otherwise treat as a disk failure.
    if (error instanceof AssertionError) throwUncaught(error);
    if (this.failure !== null) return;
    this.failure =
      error instanceof StoreError ? error : new StoreError(statusOf(error).code, {}, error);
    this.end();
    this.#endWait(this.failure);
    this.onFailure(this.failure);
  };

  end(): void {
    offAbort(this.#signal, this.cancel);
  }
}

/** Stands in for an HTTP request within the process. It has no body, and discards the response. */
class LocalExchange implements Exchange {
  readonly head = { contentLength: 0 };
  protected readonly transfer: Transfer;

  constructor(transfer: Transfer) {
    this.transfer = transfer;
  }

  get isCut(): boolean {
    return this.transfer.failure !== null;
  }

  receive(_sink: BodySink): Promise<void> {
    return Promise.resolve();
  }

  respond(): void {
    // An in-process call has no HTTP status. Its promise reports the outcome.
  }

  begin(_status: number, _fields: ResponseFields, pieces: readonly Uint8Array[]): Promise<void> {
    return this.send(pieces);
  }

  send(_pieces: readonly Uint8Array[]): Promise<void> {
    return Promise.resolve();
  }

  destroy(): void {
    this.transfer.cancel();
  }
}

class LocalDownload extends LocalExchange {
  sentBytes = 0;
  bytes: Uint8Array;
  readonly #loans: { sizeBytes: number };
  readonly #onLent: ReadShardOptions['onLent'];

  constructor(
    transfer: Transfer,
    target: Uint8Array,
    loans: { sizeBytes: number },
    onLent: ReadShardOptions['onLent'],
  ) {
    super(transfer);
    this.bytes = target;
    this.#loans = loans;
    this.#onLent = onLent;
  }

  borrow(bytes: Uint8Array, reader: Pick<ShardReader, 'lend'>): boolean {
    const loans = this.#loans;
    const { byteLength } = bytes.buffer;
    if (this.#onLent === undefined || this.isCut) return false;
    if (loans.sizeBytes + byteLength > LENT_BYTES_MAX) return false;
    const giveBack = reader.lend();
    loans.sizeBytes += byteLength;
    this.#onLent(() => {
      loans.sizeBytes -= byteLength;
      giveBack();
    });
    this.bytes = bytes;
    this.sentBytes = bytes.length;
    return true;
  }

  /** Copies shard bytes to the caller's buffer. An in-process read needs no wire checksums. */
  override send([piece]: readonly Uint8Array[]): Promise<void> {
    if (piece !== undefined && !this.isCut) {
      this.bytes.set(piece, this.sentBytes);
      this.sentBytes += piece.length;
    }
    return Promise.resolve();
  }
}

interface UploadRequests {
  put(exchange: Exchange): Promise<void>;
  cut(cut: ShardCut): Promise<void>;
}

class LocalUpload extends LocalExchange implements ShardWriter {
  readonly #serve: UploadRequests;
  readonly #checksums: PageChecksums;
  #missingBytes: number;
  #served: Promise<void> = Promise.resolve();
  #sink: BodySink | null = null;
  #onSink: (sink: BodySink) => void = () => undefined;
  #onReceived: () => void = () => undefined;

  constructor(transfer: Transfer, sizeBytes: number, serve: UploadRequests) {
    super(transfer);
    this.head.contentLength = sizeBytes + checksumTableBytes(sizeBytes);
    this.#serve = serve;
    this.#checksums = new PageChecksums(sizeBytes);
    this.#missingBytes = sizeBytes;
  }

  override receive(sink: BodySink): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.transfer.failure !== null) reject(this.transfer.failure);
      this.transfer.onFailure = reject;
      this.#onReceived = resolve;
      this.#onSink(sink);
    });
  }

  async write(...blocks: Uint8Array[]): Promise<void> {
    const sizeBytes = sumOf(blocks.map(({ length }) => length));
    assert(sizeBytes <= this.#missingBytes, 'block beyond the shard');
    try {
      const sink = (this.#sink ??= await this.transfer.wait(this.#open()));
      for (const block of blocks) {
        this.#checksums.update(block);
        await this.#copy(block, sink);
      }
      this.#missingBytes -= sizeBytes;
      if (this.#missingBytes > 0) return;
      await this.#copy(this.#checksums.table(), sink);
      this.#onReceived();
    } catch (error) {
      this.transfer.fail(error);
      throw error;
    }
  }

  async finish(): Promise<void> {
    assert(this.isCut || this.#missingBytes === 0, 'finish before the whole shard was written');
    await this.transfer.wait(this.#served);
    this.transfer.end();
  }

  async cut(blobSizeBytes: number): Promise<void> {
    if (this.transfer.failure !== null) throw this.transfer.failure;
    try {
      await this.#serve.cut({ blobSizeBytes, tableChecksum: this.#checksums.tableChecksum() });
    } finally {
      this.abort();
    }
  }

  abort(): void {
    this.transfer.cancel();
  }

  #open(): Promise<BodySink> {
    return new Promise((resolve) => {
      this.#onSink = resolve;
      this.#served = this.#serve.put(this);
      this.#served.catch(this.transfer.fail);
    });
  }

  async #copy(bytes: Uint8Array, sink: BodySink): Promise<void> {
    for (let from = 0; from < bytes.length;) {
      if (this.transfer.failure !== null) throw this.transfer.failure;
      const writeBuffer = sink.writeBuffer();
      const piece = bytes.subarray(from, from + writeBuffer.length);
      writeBuffer.set(piece);
      from += piece.length;
      const backpressure = sink.fill(piece.length);
      if (backpressure !== undefined) await this.transfer.wait(backpressure);
    }
  }
}
