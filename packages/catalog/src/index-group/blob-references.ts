import { StoreError, sumOf } from '@azimuth/common';
import { INDEX_SLOT_COUNT } from '@azimuth/placement';
import {
  blobIdBefore,
  createdMsOfBlob,
  encryptedSize,
  indexSlotOfBlob,
  indexSlotOfKey,
} from '@azimuth/records';
import type {
  BlobOwner,
  BlobRef,
  CommittedData,
  IndexQueries,
  MissingShards,
  VersionAttributes,
} from '@azimuth/records';

import { refused } from '../command-context';
import type { CheckedStore } from '../engine/checked-store';
import type { Outbox } from './outbox';
import { decodeBlobReference, encodeBlobReference } from './record-codec';
import type { BlobReference } from './record-codec';
import { pastPrefix, plainKey } from './record-keys';

const SCAN_PAGE_BLOBS = 1_000;

/**
 * Records which version or part references each blob.
 *
 * B1 A blob is referenced by exactly one record, in the index group that its id maps to.
 * B2 A blob can be committed only while it is younger than BLOB_COMMIT_AGE_MAX_MS. An older blob
 *    without a reference therefore never gets one and may be collected. See `LogTime.blobFenceMs`.
 * B3 A blob that loses its reference is queued for deletion by the same log entry.
 * B4 A blob that is marked as lost keeps its reference, and has no background work queued.
 */
export class BlobReferences {
  readonly #records: CheckedStore;
  readonly #outbox: Outbox;

  constructor(records: CheckedStore, outbox: Outbox) {
    this.#records = records;
    this.#outbox = outbox;
  }

  find(blobId: string): BlobReference | null {
    const content = this.#records.get(blobKey(blobId));
    return content === null ? null : decodeBlobReference(content);
  }

  /**
   * Checks that the object `at` may reference `blobs`. None may be created before `blobFenceMs`.
   *
   * @throws StoreError INVALID_ARGUMENT
   */
  check(
    at: { readonly bucketId: string; readonly key: string },
    blobs: readonly BlobRef[],
    blobFenceMs: number,
  ): void {
    if (blobs.length === 0) return;
    const indexSlot = indexSlotOfKey(at.bucketId, at.key);
    if (new Set(blobs.map(({ blobId }) => blobId)).size < blobs.length) {
      throw refused('a blob is named twice');
    }
    for (const { blobId } of blobs) {
      if (indexSlotOfBlob(blobId) !== indexSlot)
        throw refused('the blob belongs to another index slot', { blobId });
      if (createdMsOfBlob(blobId) < blobFenceMs) {
        throw refused('the blob is too old to be committed', { blobId });
      }
      if (this.find(blobId) !== null) throw refused('the blob is referenced already', { blobId });
    }
  }

  /** Records new blobs. Queues repair or re-striping for those that lack full redundancy. */
  add(data: Pick<CommittedData, 'blobs' | 'missing'>, owner: BlobOwner, nowMs: number): void {
    for (const blob of data.blobs) {
      this.own(blob, owner);
      if (blob.isReduced) this.#outbox.add('restripe', blob, nowMs);
      for (const missing of data.missing) {
        if (missing.blobId === blob.blobId) {
          this.#outbox.addRepair(blob, missing.shardIndexes, nowMs);
        }
      }
    }
  }

  /** Records which version or part references a blob, replacing any previous owner. */
  own(blob: BlobRef, owner: BlobOwner): void {
    this.#records.put(blobKey(blob.blobId), encodeBlobReference({ blob, owner }));
  }

  /** Queues the repair of shards, unless the blob is unreferenced or lost. */
  reportMissing({ blobId, shardIndexes }: MissingShards, nowMs: number): void {
    const reference = this.find(blobId);
    if (reference === null || reference.isLost === true) return;
    this.#outbox.addRepair(reference.blob, shardIndexes, nowMs);
  }

  markLost(blobId: string): void {
    const reference = this.find(blobId);
    if (reference === null) return;
    this.#records.put(blobKey(blobId), encodeBlobReference({ ...reference, isLost: true }));
    this.#outbox.cancel(reference.blob);
  }

  markFound(missing: MissingShards, mustMove: boolean, nowMs: number): void {
    const reference = this.find(missing.blobId);
    if (reference?.isLost !== true) return;
    const { blob, owner } = reference;
    this.add({ blobs: [blob], missing: [missing] }, owner, nowMs);
    if (mustMove && !blob.isReduced) this.#outbox.add('restripe', blob, nowMs);
  }

  /** Scans one page of blobs, and returns those that are lost or in the given placement groups. */
  async scan(
    args: IndexQueries['ScanBlobs']['args'],
  ): Promise<IndexQueries['ScanBlobs']['result']> {
    const from = args.after === null ? blobKey('') : pastPrefix(blobKey(args.after));
    const page = await this.#records.readPage({ from, to: Buffer.from('c') }, SCAN_PAGE_BLOBS);
    const all = page.map(([, content]) => decodeBlobReference(content));
    const pgIds = new Set(args.pgIds);
    return {
      blobs: all.filter(({ blob, isLost }) => isLost === true || pgIds.has(blob.pgId)),
      next: all[SCAN_PAGE_BLOBS - 1]?.blob.blobId ?? null,
    };
  }

  /** Returns the earliest creation time ≥ `fromMs` of a referenced blob; null if there is none. */
  async firstCreatedMs(fromMs: number): Promise<number | null> {
    let firstMs: number | null = null;
    let slot = 0;
    while (slot < INDEX_SLOT_COUNT) {
      const from = blobKey(blobIdBefore(slot, fromMs));
      const [pair] = await this.#records.readPage({ from, to: Buffer.from('c') }, 1);
      if (pair === undefined) break;
      const { blobId } = decodeBlobReference(pair[1]).blob;
      slot = indexSlotOfBlob(blobId);
      // Blob ids sort by index slot, then time. If this blob is too old, the seek has run past its
      // slot into the start of a later one. Seek to `fromMs` within that slot.
      if (createdMsOfBlob(blobId) < fromMs) continue;
      firstMs = Math.min(firstMs ?? Infinity, createdMsOfBlob(blobId));
      slot += 1;
    }
    return firstMs;
  }

  release(blobs: readonly BlobRef[], nowMs: number): void {
    for (const blob of blobs) {
      this.#records.delete(blobKey(blob.blobId));
      this.#outbox.addGarbage(blob, nowMs);
    }
  }

  /** Queues a rejected command's blobs for deletion, unless a version or part references them. */
  abandon(blobs: readonly BlobRef[], nowMs: number): void {
    for (const blob of blobs) {
      if (this.find(blob.blobId) === null) this.#outbox.addGarbage(blob, nowMs);
    }
  }
}

function blobKey(blobId: string): Buffer {
  return plainKey('b', Buffer.from(blobId, 'hex'));
}

/** Checks the committed data against its declared size. @throws StoreError INVALID_ARGUMENT */
export function checkSize(
  sizeBytes: number,
  { inline, blobs, streams }: Pick<CommittedData, 'inline' | 'blobs' | 'streams'>,
): void {
  const blobBytes = sumOf(blobs.map((blob) => blob.plainBytes ?? blob.sizeBytes));
  const actualBytes = blobBytes + (inline?.length ?? 0);
  const hasExpectedSize =
    streams === undefined
      ? actualBytes === sizeBytes
      : actualBytes === encryptedSize(streams) &&
        sizeBytes === streams.reduce((sum, each) => sum + (each.plainBytes ?? each.sizeBytes), 0);
  if (!hasExpectedSize || (inline !== null && blobs.length > 0)) {
    throw new StoreError('INVALID_ARGUMENT', { sizeBytes, actualBytes });
  }
}

/** @throws StoreError INVALID_ARGUMENT unless attributes and data agree on being encrypted */
export function checkEncryption(
  { encryption }: Pick<VersionAttributes, 'encryption'>,
  { streams }: CommittedData,
): void {
  if ((encryption === undefined) === (streams === undefined)) return;
  throw refused('the data does not match its encryption');
}
