import { Tally } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { Codec } from '@azimuth/erasure';

import type { WriteOptions } from './data-path';
import { StripePool } from './stripe-pool';
import type { Allocation } from './stripe-pool';

const MIB = 1024 * 1024;
const READ_AHEAD_BYTES_MAX = 96 * MIB;
/** Above this many concurrent reads, an account gets no read-ahead: the disks are busy anyway. */
const READS_WITH_READ_AHEAD_MAX = 128;
/** Limits on the shard I/O that this process has in flight, which keep disk queues short. */
const IO_BYTES_MAX = 48 * MIB;
const IO_ALLOCATIONS_MAX = 512;
/** Uploads up to this size have a queue of their own, so they never wait behind large ones. */
const SMALL_UPLOAD_BYTES_MAX = 192 * 1024;
/**
 * Name prefix of an account's second queue for upload buffers, for uploads that are small or
 * anonymous. That queue is limited to half of the memory that other queues are not using.
 */
const HALF_SHARE = 'half ';
/** Number of upload buffers that one account's large uploads must leave free for other uploads. */
const UPLOADS_LEFT_MIN = 4;

type Direction = 'writing' | 'reading';

/**
 * Buffer pools for uploads, read-ahead and shard I/O (docs/decisions/0042-backpressure.md).
 *
 * B1 An upload waits for memory only once, while it holds none, and keeps its buffer until done.
 * B2 Read-ahead and double buffering are optional: nobody waits for them.
 * B3 The holder of an I/O buffer waits only for storage nodes, never for a client or for more
 *    memory. So the queue for these buffers always drains, and needs no timeout.
 */
export class BodyMemory {
  /** Upload buffers. Each is held until its upload ends, however slowly the client sends. */
  readonly uploads: StripePool;
  /** Number of blob reads in progress for each requester, used to limit its read-ahead. */
  readonly reads = new Tally<string | undefined>();
  /** Read-ahead buffers for downloads, held until the client has received their bytes. */
  readonly #readAhead: StripePool;
  readonly #io: StripePool;
  readonly #ioBytes = new Tally<Direction>();

  /** @param transfersMax the most concurrent transfers that the file descriptor limit allows */
  constructor({ arena, memory }: Codec, clock: Clock, transfersMax = Infinity) {
    const ioBytes = Math.min(IO_BYTES_MAX, Math.floor(arena.freeBytes / 4));
    const readAheadBytes = Math.min(READ_AHEAD_BYTES_MAX, Math.floor((arena.freeBytes * 3) / 8));
    const shared = { arena, clock, share: 3 / 4 };
    // Keep upload and read-ahead buffers out of the last `ioBytes` of memory. Slow clients hold
    // them for long, which would fragment the space that shard I/O needs (B3).
    const ofClients = { ...shared, allocationsMax: transfersMax, endMax: memory.length - ioBytes };
    const budgetBytes = arena.freeBytes - ioBytes - readAheadBytes;
    const uploadsMax = Math.min(transfersMax, budgetBytes / MIB);
    const share = Math.max(1 / 2, Math.min(15 / 16, 1 - UPLOADS_LEFT_MIN / uploadsMax));
    this.uploads = new StripePool({
      ...ofClients,
      budgetBytes,
      share: (account) => (account.startsWith(HALF_SHARE) ? 1 / 2 : share),
    });
    this.#readAhead = new StripePool({ ...ofClients, budgetBytes: readAheadBytes, share: 7 / 8 });
    const allocationsMax = Math.min(IO_ALLOCATIONS_MAX, transfersMax);
    this.#io = new StripePool({ ...shared, budgetBytes: ioBytes, allocationsMax });
  }

  get usedBytes(): Readonly<Record<Direction, number>> {
    return {
      writing: this.uploads.usedBytes + this.#ioBytes.of('writing'),
      reading: this.#readAhead.usedBytes + this.#ioBytes.of('reading'),
    };
  }

  get isReadAheadTight(): boolean {
    return this.#readAhead.isTight;
  }

  /** Allocates a read-ahead buffer; null if memory is short or `sender` has too many reads (B2). */
  tryReadAhead(sizeBytes: number, sender: string | undefined): Allocation | null {
    if (this.reads.of(sender) > READS_WITH_READ_AHEAD_MAX) return null;
    return this.#readAhead.tryAllocate(sizeBytes, sender);
  }

  /** Allocates an upload's buffer, waiting for memory. @throws StoreError OVERLOADED, CANCELLED */
  admit(bufferBytes: number, upload: WriteOptions): Promise<Allocation> {
    const { sizeBytes, sender, signal, admission } = upload;
    const hasHalf = upload.isAnonymous === true || sizeBytes <= SMALL_UPLOAD_BYTES_MAX;
    const account = sender !== undefined && hasHalf ? HALF_SHARE + sender : sender;
    return this.uploads.allocate(bufferBytes, account, signal, admission);
  }

  /**
   * Waits for an I/O buffer for one transfer to or from storage nodes (B3). Reads and writes have
   * separate limits, so writes stuck on a frozen node do not block reads from other nodes.
   *
   * @throws StoreError CANCELLED
   */
  async allocateIo(
    direction: Direction,
    sizeBytes: number,
    sender: string | undefined,
    signal: AbortSignal | undefined,
  ): Promise<Allocation> {
    const buffer = await this.#io.allocate(sizeBytes, `${direction} ${sender ?? ''}`, signal);
    this.#ioBytes.add(direction, sizeBytes);
    const free = (): void => {
      this.#ioBytes.add(direction, -sizeBytes);
      buffer.free();
    };
    return { offset: buffer.offset, sizeBytes, free };
  }
}
