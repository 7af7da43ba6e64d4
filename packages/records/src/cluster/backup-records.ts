import type { SnapshotManifest } from './snapshot-records';

/** The kind of the document with the catalog of backups. */
export const BACKUP_DOCUMENT = 'backup';

/** A snapshot that a metadata node has pinned for a backup. */
export interface PinnedSnapshot {
  readonly snapshot: SnapshotManifest;
  /** The last change to `root` that the node had applied after it made the snapshot. */
  readonly mapVersion: number;
}
