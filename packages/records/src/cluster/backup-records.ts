import type { SnapshotManifest } from './snapshot-records';

export const BACKUP_DOCUMENT = 'backup';

/** A snapshot that a metadata node has pinned for a backup. */
export interface PinnedSnapshot {
  readonly snapshot: SnapshotManifest;
  /** The node's cluster map version, read after it made the snapshot. */
  readonly mapVersion: number;
}
