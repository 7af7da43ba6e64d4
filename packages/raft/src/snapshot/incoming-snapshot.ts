import type { SnapshotManifest } from '@azimuth/records';

import type { FilePosition, SnapshotPiece } from '../transport/transport';
import type { SnapshotStore } from './snapshot-store';

/**
 * Collects the files of a leader's snapshot. It asks only for what the store lacks, so a transfer
 * resumes after a broken connection, after a restart, and with a newer snapshot of the same leader.
 */
export class IncomingSnapshot {
  readonly manifest: SnapshotManifest;
  /** Unpins the files received so far, so that the store may delete them. */
  readonly release: () => void;
  readonly #store: SnapshotStore;
  #completeCount = 0;
  /** Bytes received of the current file. Null until we have checked that the store lacks it. */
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
   * Stores `piece` if it continues the current file. Returns the position to request from the
   * leader next, or null after finishing a file: then call `step(null)`, unless `isComplete`. Each
   * call verifies at most one file, to stay short. Calls must not overlap.
   *
   * @throws StoreError CHECKSUM_MISMATCH, DISK_FULL, DISK_FENCED
   */
  async step(piece: SnapshotPiece | null): Promise<FilePosition | null> {
    const store = this.#store;
    const file = this.manifest.files[this.#completeCount];
    if (file === undefined) return null;
    if (this.#receivedBytes !== null || !(await store.has(file))) {
      let offset = this.#receivedBytes ?? (await store.partBytes(file));
      // Clear the cached offset, so that after a failed write it is read from disk again.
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
