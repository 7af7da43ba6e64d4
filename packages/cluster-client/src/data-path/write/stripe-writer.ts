import { hasCode, offAbort, onAbort, required, StoreError, throwDeferred } from '@azimuth/common';
import type { StoreErrorCode } from '@azimuth/common';
import {
  isDiskReadable,
  isDiskWritable,
  isReducedIn,
  isToBeEmptied,
  isZoneSafe,
  stripeLayout,
} from '@azimuth/placement';
import type {
  ClusterMap,
  DiskId,
  GroupKind,
  PlacementGroup,
  StripeLayout,
} from '@azimuth/placement';
import type { BlobRef } from '@azimuth/records';

import type { ShardWriter } from '../../storage/storage-client';
import type { DataPathContext } from '../data-path-context';

/**
 * Once enough shards are stored to survive a zone loss, a write waits for the rest as long as it
 * has taken so far, but at least this long. Giving up sooner under load would add repair work.
 */
const STRAGGLER_WAIT_MS = 500;
/** How often a write in progress checks whether its nodes are still up. */
const NODE_CHECK_INTERVAL_MS = 50;
/**
 * How long a streamed write waits for a node that is marked down but may only have stalled (W3).
 * Giving up is costly: all bytes written so far may have to be copied to another placement group.
 */
const STREAM_STALL_TIMEOUT_MS = 3_000;
/** If a shard write fails after this long without data, we blame a slow client, not the disk. */
const IDLE_MS_MAX = 20_000;

/** Errors that do not show a fault of the disk. */
const NOT_THE_DISK: readonly StoreErrorCode[] = ['CANCELLED', 'OVERLOADED', 'INTERNAL'];

/** The placement group chosen for a write, with the map used and the disks to avoid. */
export interface ChosenGroup {
  readonly map: ClusterMap;
  /** What the write asked for: replication or erasure coding. `group` is what it actually got. */
  readonly kind: GroupKind;
  readonly group: PlacementGroup;
  isSuspect(diskId: DiskId): boolean;
}

/** A stored blob and the indexes of its shards that are not durable. */
export interface WrittenBlob {
  readonly blob: BlobRef;
  readonly missing: readonly number[];
  /** The version of the cluster map against which the shards' placement was validated. */
  readonly mapVersion: number;
}

/** A blob that is readable but would not survive a zone loss, and so must not be committed. */
export interface UnsafeBlob {
  readonly blob: BlobRef;
  /** The blob's placement group, with an empty disk id for each shard that is not durable. */
  readonly group: PlacementGroup;
}

/** A stripe in the codec's memory: k consecutive data blocks, and space for m parity blocks. */
export interface Stripe {
  readonly dataOffset: number;
  readonly parityOffset: number;
  readonly blockBytes: number;
}

/**
 * One attempt to store one blob in one placement group. The shards are written in parallel.
 *
 * W1 It succeeds only if the acknowledged shards can be decoded after the loss of any one zone.
 * W2 It fails as soon as the remaining shards cannot satisfy W1. But a streamed body cannot be read
 *    again, so its write continues while k shards are left: see `salvage`.
 * W3 It does not wait for a node that is marked down, since a frozen node resets no connections and
 *    a timeout takes longer than opening new placement groups. But such a node may only have
 *    stalled briefly, or be finishing its uploads before shutdown. So a streamed write drops a
 *    shard only if that shard blocks it, and always keeps k.
 * W4 A shard does not count if its shard slot was reassigned meanwhile, because readers look on the
 *    new disk. A shard whose slot is in backfill is reported as missing, because the backfill may
 *    have missed it. For the same reason no shard counts in a placement group that is being
 *    emptied. The result has the map version of this check, so that the commit is refused if that
 *    map predates a backfill.
 */
export class StripeWriter {
  readonly blob: BlobRef;
  readonly layout: StripeLayout;
  readonly #context: DataPathContext;
  readonly #chosen: ChosenGroup;
  readonly #writers = new Map<number, ShardWriter>();
  readonly #signal: AbortSignal | undefined;
  /** For each shard, the promise of its latest write. Chaining keeps the blocks in order. */
  readonly #tails = new Map<number, Promise<void>>();
  /** Indexes of the durable shards. */
  readonly #acked = new Set<number>();
  readonly #sender: string | undefined;
  readonly #isStreamed: boolean;
  #canBeSafe = true;
  #ending: Promise<void> | null = null;
  /** When each shard's node last accepted a block, by the monotonic clock. */
  readonly #progressMs: number[] = [];
  /**
   * How long each shard's pending call has taken, counted in timer ticks rather than by the clock,
   * so that a stall of this process is not blamed on the shard.
   */
  readonly #waitedMs = new Map<number, number>();
  /** By shard index, how long its node has been marked down. Reset when it accepts a block. */
  readonly #downMs = new Map<number, number>();
  readonly #cancel = (): void => this.#fail(new StoreError('CANCELLED'));
  #cancelNodeCheck: (() => void) | null = null;
  #failure: StoreError | null = null;
  #onFailure: ((error: StoreError) => void) | null = null;

  constructor(
    context: DataPathContext,
    chosen: ChosenGroup,
    blob: {
      readonly blobId: string;
      readonly sizeBytes: number;
      readonly sender: string | undefined;
    },
    signal: AbortSignal | undefined,
    mode: 'buffered' | 'streamed' = 'buffered',
  ) {
    const { map, group } = chosen;
    const { blockBytes } = map.settings;
    this.#context = context;
    this.#chosen = chosen;
    this.#signal = signal;
    this.#sender = blob.sender;
    this.#isStreamed = mode === 'streamed';
    this.blob = {
      blobId: blob.blobId,
      pgId: group.pgId,
      sizeBytes: blob.sizeBytes,
      profile: group.profile,
      blockBytes,
      isReduced: isReducedIn(group, chosen.kind),
    };
    this.layout = stripeLayout(blob.sizeBytes, group.profile, blockBytes);
    group.slots.forEach((diskId, shardIndex) => {
      if (isDiskWritable(map, diskId) && !chosen.isSuspect(diskId)) this.#open(diskId, shardIndex);
    });
    this.#checkReachable(null);
    onAbort(signal, this.#cancel);
    this.#scheduleNodeCheck();
  }

  /** False when so many shards have failed that the blob cannot survive a zone loss (W1). */
  get canBeSafe(): boolean {
    return this.#canBeSafe;
  }

  /**
   * Encodes consecutive stripes, and sends the blocks of each shard in one write. The memory may be
   * reused when the promise has settled.
   */
  async writeStripes(stripes: readonly Stripe[]): Promise<void> {
    const { k, m } = this.blob.profile;
    if (this.#failure !== null) throw this.#failure;
    const { codec } = this.#context;
    for (const { dataOffset, parityOffset, blockBytes } of k > 1 && m > 0 ? stripes : [])
      codec.encode({ k, m }, dataOffset, parityOffset, blockBytes);
    const sends: Promise<void>[] = [];
    for (const [shardIndex, writer] of this.#writers) {
      const blocks = stripes.map((stripe) => {
        const offset = offsetOfBlock(stripe, k, shardIndex);
        return codec.memory.subarray(offset, offset + stripe.blockBytes);
      });
      const tail = required(this.#tails.get(shardIndex), 'tail of the shard');
      const sent = tail.then(() => this.#send(shardIndex, writer, blocks));
      this.#tails.set(shardIndex, sent);
      sends.push(sent);
    }
    await Promise.all(sends);
    this.#throwFailure();
  }

  /**
   * Waits until enough shards are durable to survive a zone loss, then briefly for the rest.
   *
   * @returns the shards that need repair: not durable, or written to a disk that is being replaced.
   * @throws StoreError QUORUM_NOT_REACHED
   */
  async finish(): Promise<Omit<WrittenBlob, 'blob'>> {
    await (this.#ending ??= this.#collectAcks((writer) => writer.finish()));
    const { version: mapVersion } = this.#context.view.map();
    const counted = this.#countedShards();
    if (!isZoneSafe(this.#chosen.map, this.#chosen.group, counted)) {
      const detail = { pgId: this.blob.pgId, durable: this.#acked.size, counted: counted.size };
      this.#fail(new StoreError('QUORUM_NOT_REACHED', detail));
    }
    this.#throwFailure();
    this.#stopListening();
    const missing: number[] = [];
    const movingSlot = this.#groupNow()?.backfill?.slot;
    this.#chosen.group.slots.forEach((_diskId, shardIndex) => {
      const isAcked = counted.has(shardIndex);
      if (!isAcked || shardIndex === movingSlot) missing.push(shardIndex);
      if (!isAcked) this.#writers.get(shardIndex)?.abort();
    });
    return { missing, mapVersion };
  }

  /**
   * Ends a write that can no longer survive a zone loss, and makes its stripes readable on the
   * remaining disks, so that they can be copied elsewhere. It may follow a failed `finish`.
   *
   * @param sizeBytes the bytes of the body in the stripes that were written
   * @throws StoreError QUORUM_NOT_REACHED when fewer than k shards are durable; CANCELLED
   */
  async salvage(sizeBytes: number): Promise<UnsafeBlob> {
    const isComplete = sizeBytes === this.blob.sizeBytes;
    await (this.#ending ??= this.#collectAcks((writer) =>
      isComplete ? writer.finish() : writer.cut(sizeBytes),
    ));
    const { group } = this.#chosen;
    this.#fail(new StoreError('QUORUM_NOT_REACHED', { pgId: group.pgId }));
    if (this.#acked.size < group.profile.k) this.#throwFailure();
    const slots = group.slots.map((diskId, slot) => (this.#acked.has(slot) ? diskId : ''));
    return { blob: { ...this.blob, sizeBytes }, group: { ...group, slots } };
  }

  /** Aborts all shard writes. Pending calls settle soon. */
  abort(): void {
    this.#fail(new StoreError('CANCELLED'));
  }

  #open(diskId: DiskId, shardIndex: number): void {
    const { map } = this.#chosen;
    const node = required(map.nodes.get(map.disks.get(diskId)?.nodeId ?? ''), 'node of the disk');
    const { blobId, pgId, profile, sizeBytes, blockBytes } = this.blob;
    const writer = this.#context.storage.openShard(
      { node, diskId, blobId, shardIndex, sender: this.#sender },
      {
        pgId,
        profile,
        blobSizeBytes: sizeBytes,
        blockBytes,
        shardSizeBytes: this.layout.shardSizeBytes,
      },
    );
    this.#writers.set(shardIndex, writer);
    this.#tails.set(shardIndex, Promise.resolve());
    this.#progressMs[shardIndex] = this.#context.clock.monotonicMs();
  }

  /** Sends blocks to one shard. Never rejects: a failed shard is dropped, the others continue. */
  async #send(shardIndex: number, writer: ShardWriter, blocks: Uint8Array[]): Promise<void> {
    if (!this.#writers.has(shardIndex)) return;
    try {
      this.#waitedMs.set(shardIndex, 0);
      await writer.write(...blocks);
      this.#waitedMs.delete(shardIndex);
      this.#downMs.delete(shardIndex);
      this.#progressMs[shardIndex] = this.#context.clock.monotonicMs();
    } catch (error) {
      this.#drop(shardIndex, error);
    }
  }

  #collectAcks(endShard: (writer: ShardWriter) => Promise<void>): Promise<void> {
    const { map, group } = this.#chosen;
    const { clock } = this.#context;
    const acked = this.#acked;
    const startedMs = clock.monotonicMs();
    return new Promise((resolve) => {
      let pending = this.#writers.size;
      let cancelWait: (() => void) | null = null;
      const end = (): void => {
        this.#onFailure = null;
        cancelWait?.();
        resolve();
      };
      const onBug = (error: unknown): void => {
        throwDeferred(clock, error);
        // Do not hang after a bug. Shards still pending will not be counted as written.
        end();
      };
      this.#onFailure = end;
      if (this.#failure !== null || pending === 0) {
        end();
        return;
      }
      for (const [shardIndex, writer] of this.#writers) {
        const settle = (): void => {
          pending -= 1;
          if (pending === 0) end();
          else if (cancelWait === null && isZoneSafe(map, group, acked)) {
            const waitMs = Math.max(STRAGGLER_WAIT_MS, clock.monotonicMs() - startedMs);
            cancelWait = clock.schedule(waitMs, end);
          }
        };
        this.#waitedMs.set(shardIndex, 0);
        endShard(writer)
          .then(
            () => {
              acked.add(shardIndex);
              settle();
            },
            (error: unknown) => {
              this.#drop(shardIndex, error);
              settle();
            },
          )
          .catch(onBug);
      }
    });
  }

  #drop(shardIndex: number, error: unknown): void {
    const writer = this.#writers.get(shardIndex);
    if (writer === undefined || this.#failure !== null) return;
    this.#writers.delete(shardIndex);
    writer.abort();
    const diskId = required(this.#chosen.group.slots[shardIndex], 'disk of the slot');
    const idleMs = this.#context.clock.monotonicMs() - (this.#progressMs[shardIndex] ?? Infinity);
    if (!hasCode(error, ...NOT_THE_DISK) && idleMs < IDLE_MS_MAX)
      this.#context.view.reportDiskFailure(diskId);
    this.#context.logger.debug({ diskId, pgId: this.blob.pgId, error }, 'shard write failed');
    this.#checkReachable(error);
  }

  #scheduleNodeCheck(): void {
    if (this.#failure !== null) return;
    this.#cancelNodeCheck = this.#context.clock.schedule(NODE_CHECK_INTERVAL_MS, () => {
      for (const [shardIndex, waitedMs] of this.#waitedMs)
        this.#waitedMs.set(shardIndex, waitedMs + NODE_CHECK_INTERVAL_MS);
      this.#dropShardsOfDownNodes();
      this.#scheduleNodeCheck();
    });
  }

  #dropShardsOfDownNodes(): void {
    const map = this.#context.view.map();
    if (map.version === this.#chosen.map.version) return;
    for (const shardIndex of [...this.#writers.keys()]) {
      const diskId = required(this.#chosen.group.slots[shardIndex], 'disk of the slot');
      if (this.#acked.has(shardIndex) || isDiskReadable(map, diskId)) {
        this.#downMs.delete(shardIndex);
        continue;
      }
      const downMs = (this.#downMs.get(shardIndex) ?? 0) + NODE_CHECK_INTERVAL_MS;
      this.#downMs.set(shardIndex, downMs);
      // Give up sooner on a node that has long been down: a blocked write ties up an I/O buffer.
      const timeoutMs =
        downMs < STREAM_STALL_TIMEOUT_MS ? STREAM_STALL_TIMEOUT_MS : STRAGGLER_WAIT_MS;
      const isStalled = (this.#waitedMs.get(shardIndex) ?? 0) >= timeoutMs;
      const isSpare = this.#writers.size > this.blob.profile.k;
      if (this.#isStreamed && !(isStalled && isSpare)) continue;
      this.#drop(shardIndex, new StoreError('UNAVAILABLE', { diskId, reason: 'its node is down' }));
    }
  }

  /** Returns the acknowledged shards whose disk has not been reassigned during the write (W4). */
  #countedShards(): ReadonlySet<number> {
    const { slots } = this.#chosen.group;
    const now = this.#groupNow();
    if (now === undefined || isToBeEmptied(now)) return new Set();
    return new Set([...this.#acked].filter((slot) => now.slots[slot] === slots[slot]));
  }

  #groupNow(): PlacementGroup | undefined {
    return this.#context.view.map().groups.get(this.#chosen.group.pgId);
  }

  #checkReachable(cause: unknown): void {
    const { map, group } = this.#chosen;
    this.#canBeSafe = isZoneSafe(map, group, this.#writers.keys());
    const writable = this.#writers.size;
    if (this.#canBeSafe || (this.#isStreamed && writable >= group.profile.k)) return;
    this.#fail(new StoreError('QUORUM_NOT_REACHED', { pgId: group.pgId, writable }, cause));
  }

  #fail(error: StoreError): void {
    if (this.#failure !== null) return;
    this.#failure = error;
    this.#stopListening();
    for (const writer of this.#writers.values()) writer.abort();
    this.#onFailure?.(error);
  }

  #stopListening(): void {
    offAbort(this.#signal, this.#cancel);
    this.#cancelNodeCheck?.();
    this.#cancelNodeCheck = null;
  }

  #throwFailure(): void {
    if (this.#failure !== null) throw this.#failure;
  }
}

/**
 * Returns the parity buffer size for a write of `shardBytes` per shard. Never 0, even without
 * parity: having to wait for a buffer is what limits the number of writes queued at the disks.
 */
export function parityBytes({ m }: PlacementGroup['profile'], shardBytes: number): number {
  return Math.max(1, m) * Math.max(1, shardBytes);
}

/** Returns the memory offset of a shard's block. All replicas (k = 1) share the data block. */
function offsetOfBlock(stripe: Stripe, k: number, shardIndex: number): number {
  const { dataOffset, parityOffset, blockBytes } = stripe;
  if (k === 1) return dataOffset;
  return shardIndex < k
    ? dataOffset + shardIndex * blockBytes
    : parityOffset + (shardIndex - k) * blockBytes;
}
