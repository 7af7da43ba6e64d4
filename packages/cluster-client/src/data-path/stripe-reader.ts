import {
  GuardedAbortController,
  hasCode,
  offAbort,
  onAbort,
  required,
  StoreError,
  throwDeferred,
} from '@azimuth/common';
import { VECTOR_BYTES } from '@azimuth/erasure';
import { chooseReaders, isDiskReadable, isGivenUp } from '@azimuth/placement';
import type { DiskId, PlacementGroup, ShardReader } from '@azimuth/placement';
import type { BlobRef } from '@azimuth/records';

import { PAGE_BYTES } from '../storage/storage-client';
import type { ReadShardOptions } from '../storage/storage-client';
import type { DataPathContext } from './data-path-context';
import type { Allocation } from './stripe-pool';

/** A request to read the same byte range from some data shards of a blob. */
export interface ShardWindow {
  readonly blob: BlobRef;
  /** The placement group to read from. Default: the blob's group in the current cluster map. */
  readonly group?: PlacementGroup | undefined;
  /** Start of the range, page-aligned. `toBytes` is page-aligned too, or the end of the shard. */
  readonly fromBytes: number;
  readonly toBytes: number;
  readonly wanted: ReadonlySet<number>;
  /** True to skip the page checksums, because the caller verifies every byte. */
  readonly isUnchecked?: boolean | undefined;
}

const ROUNDS_MAX = 3;
const ROUND_PAUSE_MS = 150;
/** A shard read this slow is stalled: it may be hedged even beyond the limit on hedged reads. */
const STALL_MS = 750;
/** How often a stalled shard read checks whether its node was marked down. */
const STALL_AGAIN_MS = 250;
const GROUP_WAIT_MS = 1_000;
/** A shared abort reason. Without one, each abort builds an exception with a stack trace. */
const RELEASED = new StoreError('CANCELLED');

interface ShardRead {
  readonly reader: ShardReader;
  readonly abort: AbortController;
  readonly startedMs: number;
}

/**
 * Reads one window (the same byte range of each shard) of a blob into the codec's memory.
 *
 * R1 It succeeds only with every wanted data shard, either read and verified, or computed from k
 *    verified shards. With `isUnchecked`, the caller verifies them instead.
 * R2 If a read fails or its node is marked down, another shard is read at once. A slow read is
 *    hedged if `ReadHedging` allows it.
 * R3 Memory is freed only when no read can write into it any more.
 * R4 A shard is never read twice at the same time: one read could overwrite verified bytes.
 * R5 A disk marked down may still respond, so it is tried if the others are too few or stall.
 * R6 Other reads queue for I/O buffers, so never hold one while waiting for memory or a client (B3
 *    of `BodyMemory`). Hence one buffer covers all shards. If the result goes to read-ahead memory,
 *    the buffer is freed when the read ends. Otherwise the caller must release the window promptly.
 */
export class StripeReader {
  readonly #context: DataPathContext;
  readonly #window: ShardWindow;
  readonly #lengthBytes: number;
  readonly #abort = new AbortController();
  readonly #signal = this.#abort.signal;
  readonly #parent: AbortSignal;
  readonly #sender: string | undefined;
  readonly #cancel = (): void => {
    this.#abort.abort(RELEASED);
    this.#wake?.();
  };
  /** By shard index, the offset of the shard's buffer in the erasure codec's memory. */
  readonly #offsets = new Map<number, number>();
  #readAhead: Allocation | null = null;
  #io: Allocation | null = null;
  /** Each callback frees a buffer: one for read-ahead, or one lent by a local storage node. */
  readonly #frees: (() => void)[] = [];
  /** Completed reads by shard index. */
  readonly #done = new Map<number, { readonly reader: ShardReader; readonly bytes: Uint8Array }>();
  readonly #reading = new Map<number, ShardRead>();
  readonly #settling: Promise<void>[] = [];
  /** Shards that their disk reported missing or corrupt. They are not retried. */
  readonly #damaged = new Set<number>();
  /** Disks whose node refused or cut the last connection, and so seems down rather than busy. */
  readonly #unreached = new Set<DiskId>();
  /** Disks that were tried despite being marked down (R5), and failed. Retries skip them. */
  readonly #confirmedDown = new Set<DiskId>();
  #candidates: ShardReader[] = [];
  #isRead = false;
  #isHedgeDue = false;
  #running: Promise<void> = Promise.resolve();
  #lastError: unknown = null;
  #wake: (() => void) | null = null;
  readonly #onBug = (error: unknown): void => throwDeferred(this.#context.clock, error);

  constructor(context: DataPathContext, window: ShardWindow, signal: AbortSignal, sender?: string) {
    this.#context = context;
    this.#sender = sender;
    this.#window = window;
    this.#lengthBytes = window.toBytes - window.fromBytes;
    this.#parent = signal;
    onAbort(signal, this.#cancel);
  }

  /** Returns a reader with a read-ahead buffer, or null if there is no free memory for one. */
  static tryReadAhead(
    context: DataPathContext,
    window: ShardWindow,
    signal: AbortSignal,
    sender?: string,
  ): StripeReader | null {
    const sizeBytes = window.wanted.size * strideBytesOf(window);
    const buffer = context.memory.tryReadAhead(sizeBytes, sender);
    if (buffer === null) return null;
    const reader = new StripeReader(context, window, signal, sender);
    reader.#readAhead = buffer;
    reader.#frees.push(() => buffer.free());
    return reader;
  }

  /** Reads the range. Even if it fails (TOO_FEW_SHARDS, ZONE_OUT, CANCELLED), call `release`. */
  read(): Promise<void> {
    const reading = this.#read();
    // On failure, free the I/O buffer now: a slow client may delay `release` for a long time.
    this.#running = reading.catch(() => this.#abortReads().then(() => this.#freeIo()));
    return reading;
  }

  async #read(): Promise<void> {
    this.#throwIfAborted();
    for (let round = 1; ; round += 1) {
      const group = this.#window.group ?? (await this.#group());
      const readers = this.#choose(group);
      this.#probeSlow(readers);
      // R4: leave out shards that were read or are being read.
      this.#candidates = readers.filter(
        ({ shardIndex }) => !this.#isRequested(shardIndex) && !this.#damaged.has(shardIndex),
      );
      await this.#startPrimaries();
      if (await this.#readUntilEnough()) break;
      this.#throwIfAborted();
      if (round === ROUNDS_MAX) throw this.#tooFew(group);
      await this.#context.clock.sleep(ROUND_PAUSE_MS * round, this.#signal);
    }
    if (this.#reading.size > 0) await this.#abortReads();
    this.#throwIfAborted();
    this.#decode();
    if (this.#readAhead !== null && this.#io !== null) {
      this.#moveCopyTo(this.#readAhead);
      this.#freeIo();
    }
    this.#isRead = true;
  }

  /** For a replicated blob, copies the bytes just read to `offset` in the codec's memory. */
  #moveCopyTo({ offset }: Allocation): void {
    if (this.#window.blob.profile.k > 1) return;
    const [first] = this.#done.values();
    const { reader, bytes } = required(first, 'a copy');
    this.#offsets.set(reader.shardIndex, offset);
    const target = this.#targetOf(reader.shardIndex);
    target.set(bytes);
    this.#done.set(reader.shardIndex, { reader, bytes: target });
  }

  #freeIo(): void {
    this.#io?.free();
    this.#io = null;
  }

  /**
   * Builds the error for a read that got too few shards (S-4): ZONE_OUT if all shards are in one
   * zone and enough of them still exist but are unreachable, and otherwise TOO_FEW_SHARDS.
   */
  #tooFew({ zone, slots, profile }: PlacementGroup): StoreError {
    const map = this.#context.view.map();
    const detail = { blobId: this.#window.blob.blobId, read: this.#done.size };
    const kept = slots.filter((diskId) => !isGivenUp(map, diskId));
    const reached = kept.filter(
      (diskId) => isDiskReadable(map, diskId) && !this.#unreached.has(diskId),
    );
    const isZoneOut = kept.length >= profile.k && reached.length < profile.k;
    return zone !== undefined && isZoneOut
      ? new StoreError('ZONE_OUT', { ...detail, zone }, this.#lastError)
      : new StoreError('TOO_FEW_SHARDS', detail, this.#lastError);
  }

  #isRequested(shardIndex: number): boolean {
    return this.#done.has(shardIndex) || this.#reading.has(shardIndex);
  }

  /** Returns bytes `[from, to)` of one of the shards that this reader was asked to fetch. */
  bytes(shardIndex: number, from: number, to: number): Uint8Array {
    const { blob, fromBytes } = this.#window;
    const [anyCopy] = this.#done.keys();
    const source = blob.profile.k === 1 ? required(anyCopy, 'a copy') : shardIndex;
    const bytes = this.#done.get(source)?.bytes ?? this.#targetOf(source);
    return bytes.subarray(from - fromBytes, to - fromBytes);
  }

  #targetOf(shardIndex: number): Uint8Array {
    const offset = required(this.#offsets.get(shardIndex), 'shard offset');
    return this.#context.codec.memory.subarray(offset, offset + this.#lengthBytes);
  }

  /** Rereads the fetched shards, verifying checksums, and reports corrupt ones. Never rejects. */
  async findCorruption(): Promise<void> {
    const reads = [...this.#done.values()].map(({ reader }) =>
      this.#readShard(reader, false, { signal: this.#parent }).catch((error: unknown) => {
        if (isDamage(error)) this.#noteDamage(reader, error);
      }),
    );
    await Promise.all(reads);
  }

  /** Cancels running shard reads, and frees their buffers once they have ended. Never throws. */
  release(): void {
    offAbort(this.#parent, this.#cancel);
    const free = (): void => {
      for (const each of this.#frees.splice(0)) each();
      this.#freeIo();
    };
    if (this.#isRead) {
      free();
    } else {
      this.#cancel();
      void this.#running.then(free);
    }
  }

  async #group(): Promise<PlacementGroup> {
    const { view } = this.#context;
    const { pgId, blobId } = this.#window.blob;
    for (let attempt = 0; attempt < ROUNDS_MAX; attempt += 1) {
      const group = view.map().groups.get(pgId);
      if (group !== undefined) return group;
      await view.waitForChange(GROUP_WAIT_MS);
      this.#throwIfAborted();
    }
    throw new StoreError('TOO_FEW_SHARDS', { blobId, pgId, reason: 'unknown group' });
  }

  #choose(group: PlacementGroup): readonly ShardReader[] {
    const { view, zone, random, hedging } = this.#context;
    return chooseReaders(view.map(), group, {
      zone,
      isSuspect: (diskId) => view.isSuspect(diskId) || hedging.isSlow(diskId),
      includesDown: true,
      random,
    }).filter(({ isDown, diskId }) => !isDown || !this.#confirmedDown.has(diskId));
  }

  /** Sends small background reads to disks that were slow, to learn whether they have recovered. */
  #probeSlow(readers: readonly ShardReader[]): void {
    const { hedging, storage, clock } = this.#context;
    const { blobId } = this.#window.blob;
    for (const { diskId, node, shardIndex, isDown } of readers) {
      if (isDown || !hedging.takeProbe(diskId)) continue;
      const startedMs = clock.monotonicMs();
      const lengthBytes = Math.min(PAGE_BYTES, this.#window.toBytes);
      storage
        .readShard({ node, diskId, blobId, shardIndex }, { offsetBytes: 0, lengthBytes })
        .then(
          () => hedging.recordProbe(diskId, lengthBytes, clock.monotonicMs() - startedMs),
          (error: unknown) => {
            // Report corruption that this latency probe finds, as normal reads avoid a slow disk.
            if (isDamage(error)) this.#noteDamage({ shardIndex, diskId }, error);
          },
        )
        .catch(() => undefined);
    }
  }

  /** Starts the initial shard reads, before any hedged read or retry. */
  async #startPrimaries(): Promise<void> {
    const { blob, wanted } = this.#window;
    const { k } = blob.profile;
    const primaries = this.#choosePrimaries();
    await this.#assignBuffers(primaries);
    const needed = [...wanted].filter((shard) => !this.#done.has(shard)).length;
    this.#context.hedging.earn(k > 1 ? Math.min(needed, primaries.length) : primaries.length);
    for (const reader of primaries) this.#start(reader);
  }

  /** Chooses the first shards to read. Avoids slow disks if the limit on extra reads allows. */
  #choosePrimaries(): readonly ShardReader[] {
    const { blob, wanted } = this.#window;
    const { view, hedging } = this.#context;
    const any = this.#candidates.slice(0, Math.max(0, this.#shortfall()));
    if (blob.profile.k === 1) return any;
    const direct = this.#candidates.filter(
      ({ shardIndex, isDown }) => !isDown && wanted.has(shardIndex),
    );
    const isPossible = [...wanted].every(
      (shard) => this.#isRequested(shard) || direct.some(({ shardIndex }) => shardIndex === shard),
    );
    if (isPossible && direct.every(({ isSuspect }) => !isSuspect)) return direct;
    const extra = Math.max(0, any.length - direct.length);
    const isOnlySlow = isPossible && direct.every(({ diskId }) => !view.isSuspect(diskId));
    if (isOnlySlow && extra > 0) return hedging.trySpend(extra) ? any : direct;
    hedging.replace(extra);
    return any;
  }

  /** Returns true when enough shards are read, and false when all available shards were tried. */
  async #readUntilEnough(): Promise<boolean> {
    const { clock, hedging } = this.#context;
    const delayMs = hedging.hedgeDelayMs(this.#lengthBytes);
    const onDue = (): void => {
      this.#isHedgeDue = true;
      this.#wake?.();
    };
    let cancelTimer = clock.schedule(delayMs, onDue);
    let isStalled = false;
    try {
      for (;;) {
        this.#throwIfAborted();
        if (this.#isEnough()) return true;
        if (!this.#canBecomeEnough()) {
          const count = Math.min(this.#shortfall(), this.#candidates.length);
          hedging.replace(count);
          await this.#startMore(count);
          if (!this.#canBecomeEnough()) return this.#isEnough();
        }
        if (this.#isHedgeDue) {
          this.#isHedgeDue = false;
          this.#abandonDown(isStalled);
          await this.#hedge(isStalled);
          const againMs = isStalled ? STALL_AGAIN_MS : Math.max(1, STALL_MS - delayMs);
          isStalled = true;
          cancelTimer = clock.schedule(againMs, onDue);
        }
        if (!this.#isEnough() && this.#canBecomeEnough() && !this.#signal.aborted) {
          await this.#nextEvent();
        }
      }
    } finally {
      cancelTimer();
    }
  }

  #isEnough(): boolean {
    const { blob, wanted } = this.#window;
    if (this.#done.size >= blob.profile.k) return true;
    return blob.profile.k > 1 && [...wanted].every((shard) => this.#done.has(shard));
  }

  /** True if the finished and pending reads cover all wanted shards, or any k shards. */
  #canBecomeEnough(): boolean {
    const { blob, wanted } = this.#window;
    if (this.#shortfall() <= 0) return true;
    if (blob.profile.k === 1) return false;
    return [...wanted].every((shard) => this.#isRequested(shard));
  }

  /** The number of further reads that are needed for k shards. */
  #shortfall(): number {
    return this.#window.blob.profile.k - this.#done.size - this.#reading.size;
  }

  /**
   * Hedges slow reads by requesting one alternative shard for each shard still needed. Prefers
   * zones without a pending read, because a network partition may be the cause of the delay.
   */
  async #hedge(isStalled: boolean): Promise<void> {
    const stalledZones = new Set([...this.#reading.values()].map(({ reader }) => reader.node.zone));
    this.#candidates.sort(
      (a, b) =>
        Number(a.isDown) - Number(b.isDown) ||
        Number(stalledZones.has(a.node.zone)) - Number(stalledZones.has(b.node.zone)),
    );
    const extra = this.#window.blob.profile.k - this.#done.size;
    const usable = this.#candidates.filter(({ isDown }) => isStalled || !isDown);
    const count = Math.min(extra, usable.length);
    if (count > 0 && !this.#context.hedging.trySpend(count, isStalled)) return;
    await this.#startMore(count);
  }

  /**
   * Aborts shard reads from nodes that are marked down, so that they do not pile up in memory. A
   * read sent to a node that was already down had no better source (R5), so it is aborted only if
   * it stalls and its disk has failed recently.
   */
  #abandonDown(isStalled: boolean): void {
    const { view } = this.#context;
    for (const { reader, abort } of this.#reading.values()) {
      if (isDiskReadable(view.map(), reader.diskId)) continue;
      if (!reader.isDown || (isStalled && view.isSuspect(reader.diskId))) abort.abort();
    }
  }

  async #startMore(count: number): Promise<void> {
    const readers = this.#candidates.slice(0, Math.max(0, count));
    await this.#assignBuffers(readers);
    for (const reader of readers) this.#start(reader);
  }

  /** Assigns buffer space to the shards that `readers` fetch, and to any decoded from them (R6). */
  async #assignBuffers(readers: readonly ShardReader[]): Promise<void> {
    const { blob, wanted } = this.#window;
    const { k, m } = blob.profile;
    const strideBytes = strideBytesOf(this.#window);
    const assign = (shards: readonly number[], { offset }: Allocation): void =>
      shards.forEach((shard, index) => this.#offsets.set(shard, offset + index * strideBytes));
    const requested = readers.map(({ shardIndex }) => shardIndex);
    if (this.#readAhead !== null && this.#offsets.size === 0)
      assign(k === 1 ? requested.slice(0, 1) : [...wanted], this.#readAhead);
    if (requested.every((shard) => this.#offsets.has(shard))) return;
    const rest = [...Array(k + m).keys()].filter((shard) => !this.#offsets.has(shard));
    const { memory } = this.#context;
    const sizeBytes = rest.length * strideBytes;
    this.#io = await memory.allocateIo('reading', sizeBytes, this.#sender, this.#signal);
    assign(rest, this.#io);
  }

  #start(reader: ShardReader): void {
    const { shardIndex } = reader;
    const { clock } = this.#context;
    this.#candidates = this.#candidates.filter((other) => other.shardIndex !== shardIndex);
    const abort = new GuardedAbortController(this.#onBug);
    if (this.#signal.aborted) abort.abort();
    const reading = this.#readShard(reader, this.#window.isUnchecked, {
      target: this.#targetOf(shardIndex),
      signal: abort.signal,
      onLent: (giveBack) => void this.#frees.push(giveBack),
    });
    const settled = reading.then(
      (bytes) => this.#onRead(shardIndex, bytes),
      (error: unknown) => this.#onRead(shardIndex, null, error),
    );
    this.#reading.set(shardIndex, { reader, abort, startedMs: clock.monotonicMs() });
    this.#settling.push(settled);
  }

  #readShard(
    { shardIndex, node, diskId }: ShardReader,
    isUnchecked: boolean | undefined,
    options: ReadShardOptions,
  ): Promise<Uint8Array> {
    const { blob, fromBytes } = this.#window;
    return this.#context.storage.readShard(
      { node, diskId, blobId: blob.blobId, shardIndex, sender: this.#sender },
      { offsetBytes: fromBytes, lengthBytes: this.#lengthBytes, isUnchecked },
      options,
    );
  }

  #onRead(shardIndex: number, bytes: Uint8Array | null, error?: unknown): void {
    const read = this.#reading.get(shardIndex);
    if (read === undefined) return;
    this.#reading.delete(shardIndex);
    try {
      if (bytes !== null) this.#recordLatency(read);
      if (bytes !== null) this.#done.set(shardIndex, { reader: read.reader, bytes });
      else this.#onFailure(read.reader, error);
    } catch (bug) {
      this.#onBug(bug);
    }
    this.#wake?.();
  }

  #onFailure({ shardIndex, diskId, isDown }: ShardReader, error: unknown): void {
    const { view } = this.#context;
    this.#lastError = error;
    if (isDown && !hasCode(error, 'OVERLOADED')) this.#confirmedDown.add(diskId);
    if (isUnreached(error)) this.#unreached.add(diskId);
    else if (!hasCode(error, 'CANCELLED')) this.#unreached.delete(diskId);
    if (isDamage(error)) {
      this.#damaged.add(shardIndex);
      this.#noteDamage({ shardIndex, diskId }, error);
    } else if (!hasCode(error, 'CANCELLED', 'OVERLOADED', 'INTERNAL')) {
      view.reportDiskFailure(diskId);
    }
  }

  #noteDamage(
    { shardIndex, diskId }: Pick<ShardReader, 'shardIndex' | 'diskId'>,
    error: StoreError,
  ): void {
    const { onShardDamaged, logger } = this.#context;
    const { blob } = this.#window;
    logger.warn(
      { blobId: blob.blobId, shardIndex, diskId, code: error.code },
      'shard missing or corrupt',
    );
    onShardDamaged?.(blob, shardIndex);
  }

  #recordLatency({ reader, startedMs }: ShardRead): void {
    const elapsedMs = this.#context.clock.monotonicMs() - startedMs;
    this.#context.hedging.record(reader.diskId, this.#lengthBytes, elapsedMs);
  }

  /** Aborts the reads in progress and waits until they no longer write into the memory. */
  async #abortReads(): Promise<void> {
    for (const [shardIndex, read] of [...this.#reading]) {
      this.#reading.delete(shardIndex);
      const elapsedMs = this.#context.clock.monotonicMs() - read.startedMs;
      this.#context.hedging.recordAborted(read.reader.diskId, this.#lengthBytes, elapsedMs);
      read.abort.abort();
    }
    await Promise.all(this.#settling);
  }

  #decode(): void {
    const { blob, wanted } = this.#window;
    const { k, m } = blob.profile;
    const missing = [...wanted].filter((shard) => !this.#done.has(shard));
    if (k === 1 || missing.length === 0) return;
    for (const [shard, { bytes }] of this.#done) {
      const target = this.#targetOf(shard);
      if (bytes.buffer !== target.buffer) target.set(bytes);
    }
    const blocks = Array.from({ length: k + m }, (_, shard) =>
      this.#done.has(shard) ? required(this.#offsets.get(shard), 'shard offset') : null,
    );
    const targets = missing.map((shardIndex) => ({
      shardIndex,
      offset: required(this.#offsets.get(shardIndex), 'target offset'),
    }));
    this.#context.codec.reconstruct({ k, m }, blocks, targets, this.#lengthBytes);
  }

  #nextEvent(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #throwIfAborted(): void {
    if (this.#signal.aborted) throw new StoreError('CANCELLED');
  }
}

/** Buffer size per shard for reading this byte range: its length, rounded up for SIMD. */
function strideBytesOf({ fromBytes, toBytes }: ShardWindow): number {
  return Math.ceil((toBytes - fromBytes) / VECTOR_BYTES) * VECTOR_BYTES;
}

/** True when the disk reported the shard missing or corrupt. */
function isDamage(error: unknown): error is StoreError {
  return hasCode(error, 'SHARD_NOT_FOUND', 'SHARD_CORRUPT', 'SHARD_SIZE_MISMATCH');
}

/** True if the node was unreachable. A timeout after connecting may only mean that it is busy. */
function isUnreached(error: unknown): boolean {
  if (hasCode(error, 'TIMEOUT')) return error.detail['phase'] === 'connect';
  return hasCode(error, 'UNAVAILABLE');
}
