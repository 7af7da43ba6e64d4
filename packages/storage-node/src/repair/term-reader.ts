import type {
  ShardRange,
  ShardSumReader,
  ShardSumTerm,
  StorageClient,
  SumNode,
} from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import type { StorageNodeEntry } from '@azimuth/placement';

import type { SegmentStore } from '../store/segment-store';

/** Bytes that this node received for a rebuild. */
export interface RepairTraffic {
  readonly fromZone: string;
  readonly toZone: string;
  readonly purpose: 'repair' | 'cross-check';
  readonly bytes: number;
}

export interface TermReaderOptions {
  readonly stores: ReadonlyMap<string, SegmentStore>;
  readonly storage: StorageClient & ShardSumReader;
  readonly zone: string;
  /** This storage node's address, for reading disks that its other worker processes serve. */
  readonly self?: SumNode | undefined;
  onTraffic(traffic: RepairTraffic): void;
}

export interface TermRange extends ShardRange {
  readonly blobId: string;
}

export interface ReadContext {
  readonly signal: AbortSignal;
  readonly purpose: RepairTraffic['purpose'];
}

/** Reads and verifies ranges of the local and remote shards from which a shard is rebuilt. */
export class TermReader {
  readonly #options: TermReaderOptions;

  constructor(options: TermReaderOptions) {
    this.#options = options;
  }

  get zone(): string {
    return this.#options.zone;
  }

  /**
   * Reads `range` of one shard into `into`, which must have the same length. `term` says which
   * shard, and on which disk, node and zone it is.
   *
   * @throws StoreError SHARD_NOT_FOUND, SHARD_CORRUPT, DISK_UNKNOWN, OVERLOADED, UNAVAILABLE, …
   */
  async read(
    term: Omit<ShardSumTerm, 'coefficient'> & { readonly zone: string },
    range: TermRange,
    into: Uint8Array,
    { signal, purpose }: ReadContext,
  ): Promise<void> {
    const { diskId, shardIndex, zone } = term;
    const { stores, self = null } = this.#options;
    const node = term.node ?? (stores.has(diskId) ? null : self);
    if (node === null) {
      await this.#readOwn(term, range, into);
      return;
    }
    const address = { node: entryOf(node, zone), diskId, blobId: range.blobId, shardIndex };
    await this.#options.storage.readShard(address, range, { target: into, signal });
    if (term.node !== null) this.#count(zone, purpose, range.lengthBytes);
  }

  /** Has the `helper` node compute a linear combination of shard ranges, and reads it. */
  async readSum(
    helper: { readonly node: SumNode; readonly zone: string },
    terms: readonly ShardSumTerm[],
    range: TermRange,
    into: Uint8Array,
    { signal, purpose }: ReadContext,
  ): Promise<void> {
    const node = entryOf(helper.node, helper.zone);
    await this.#options.storage.readSum(node, { ...range, terms }, { target: into, signal });
    this.#count(helper.zone, purpose, range.lengthBytes);
  }

  async #readOwn(
    { diskId, shardIndex }: Pick<ShardSumTerm, 'diskId' | 'shardIndex'>,
    range: TermRange,
    into: Uint8Array,
  ): Promise<void> {
    const store = this.#options.stores.get(diskId);
    if (store === undefined) throw new StoreError('DISK_UNKNOWN', { diskId });
    const reader = await store.openRead({ blobId: range.blobId, shardIndex }, range);
    try {
      if (reader.lengthBytes !== into.byteLength) throw new StoreError('SHARD_SIZE_MISMATCH');
      let at = 0;
      for (let piece = await reader.next(); piece !== null; piece = await reader.next()) {
        into.set(piece, at);
        at += piece.byteLength;
      }
    } finally {
      reader.close();
    }
  }

  #count(fromZone: string, purpose: RepairTraffic['purpose'], bytes: number): void {
    this.#options.onTraffic({ fromZone, toZone: this.#options.zone, purpose, bytes });
  }
}

function entryOf(node: SumNode, zone: string): StorageNodeEntry {
  return { ...node, zone, adminPort: 0, state: 'up' };
}
