import type { SnapshotManifest } from '@azimuth/records';

import type { FilePosition, SnapshotPiece } from '../transport/transport';
import type { SnapshotStore } from './snapshot-store';

/**
 * Collects the files of a leader's snapshot. It asks only for what the store lacks, so a transfer
 * resumes after a broken connection, after a restart, and with a newer snapshot of the same leader.
 */
export class IncomingSnapshot {
  readonly manifest: SnapshotManifest;
  /** Lets the store delete what has arrived. */
  readonly release: () => void;
  readonly #store: SnapshotStore;
  #completeCount = 0;
  /** Of the next file. Null until it is known that the store lacks that file. */
  #receivedBytes: number | null = null;

  constructor(store: SnapshotStore, manifest: SnapshotManifest) {
    this.manifest = manifest;
    this.release = store.hold(manifest);
    this.#store = store;
  }

  get isComplete(): boolean {
    return this.#completeCount === this.manifest.files.length;
  }

  /**
   * Takes a piece if it is the wanted one. Returns what it wants next; null: only another call. A
   * call reads one file at most, so its time does not grow with the state. One call at a time.
   *
   * @throws StoreError CHECKSUM_MISMATCH, DISK_FULL, DISK_FENCED
   */
  async step(piece: SnapshotPiece | null): Promise<FilePosition | null> {
    const store = this.#store;
    const file = this.manifest.files[this.#completeCount];
    if (file === undefined) return null;
    if (this.#receivedBytes !== null || !(await store.has(file))) {
      let offset = this.#receivedBytes ?? (await store.partBytes(file));
      // After a failure, the disk knows best how much it has.
      this.#receivedBytes = null;
      if (piece?.fileId === file.id && piece.offset === offset) {
        offset = await store.writePart(file, offset, piece.data);
      }
      if (offset < file.sizeBytes) {
        this.#receivedBytes = offset;
        return { fileId: file.id, offset };
      }
      await store.completePart(file);
    }
    this.#completeCount += 1;
    return null;
  }
}
