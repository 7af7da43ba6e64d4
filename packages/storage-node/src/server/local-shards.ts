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
import type { AnswerFields, Exchange } from './request-connection';
import { statusOf } from './shard-error';
import type { ShardRequest } from './shard-request';

/** As on the network, the deadline for each step of a transfer. See `QueueProgress`. */
const PROGRESS_TIMEOUT_MS = 5_000;

/** Slow clients hold what is lent to them. Beyond this much for a node, reads are copied. */
export const LENT_BYTES_MAX = 32 * 1024 * 1024;

/** Serves one request through `exchange`. @throws StoreError */
type Serve = (request: ShardRequest, exchange: Exchange) => Promise<void>;

/**
 * Transfers shards for callers in this process. The bytes are copied once between the memory of the
 * caller and the buffers of the disk. So a disk that hangs never holds the memory of a request.
 * A finished read may lend its buffer instead.
 *
 * @param loans shared by all callers of the node
 * @param progress by disk; shared in the same way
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
        put: (exchange) => serve({ kind: 'put', ...placeOf(address), attributes }, exchange),
        cut(cut) {
          const transfer = begin(address);
          const request = { kind: 'cut', ...placeOf(address), cut } as const;
          return transfer.wait(serve(request, new LocalExchange(transfer)));
        },
      }),

    async readShard(address, range, { target, signal, onLent } = {}) {
      const { lengthBytes } = range;
      const transfer = begin(address, signal);
      const bytes = (target ?? Buffer.allocUnsafe(lengthBytes)).subarray(0, lengthBytes);
      const download = new LocalDownload(transfer, bytes, loans, onLent);
      await transfer.wait(serve({ kind: 'get', ...placeOf(address), ...range }, download));
      transfer.end();
      if (download.sentBytes !== lengthBytes) throw new StoreError('SHARD_SIZE_MISMATCH');
      return download.bytes;
    },
  };
}

function placeOf({ diskId, blobId, shardIndex, sender }: ShardAddress): {
  readonly diskId: string;
  readonly id: ShardId;
  readonly sender: string | undefined;
} {
  return { diskId, id: { blobId, shardIndex }, sender };
}

/** Lets the caller stop waiting for the disk. The first failure is final. */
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

  /** Waits for one piece of work at a time. @throws StoreError the first failure */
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
    // The caller would take a broken invariant of this node for a failed disk, and go on.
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

/** An exchange without a request body that ignores its answer. */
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

  answer(): void {
    // The caller learns the outcome from `Serve`.
  }

  begin(_status: number, _fields: AnswerFields, pieces: readonly Uint8Array[]): Promise<void> {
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

  /** Ignores the checksum table behind the last piece: the pages never left this process. */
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
      const room = sink.room();
      const piece = bytes.subarray(from, from + room.length);
      room.set(piece);
      from += piece.length;
      const hasRoomAgain = sink.fill(piece.length);
      if (hasRoomAgain !== undefined) await this.transfer.wait(hasRoomAgain);
    }
  }
}
