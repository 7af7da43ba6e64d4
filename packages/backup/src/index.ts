export {
  BackupCatalog,
  BACKUPS_MAX,
  BLOB_SKEW_MS,
  keptBytesMax,
  MINUTE_MS,
  newestOnDisks,
  zonesWithoutCopy,
} from './backup-catalog';
export type { BackupEntry, BackupSettings, Catalog, CompleteBackup } from './backup-catalog';
export { backupTimeOf, OBJECT_BYTES_MAX } from './backup-format';
export { stateHashOf } from './borrow-snapshots';
export type { BackupContext } from './borrow-snapshots';
export { isSignedKeyring, restoreKeyring, signKeyring } from './keyring-backup';
export { pruneStore } from './prune-store';
export { findBackups, StoredBackup } from './stored-backup';
export type { Verification } from './stored-backup';
export type { BackupStore } from './stores/backup-store';
export { BucketStore } from './stores/bucket-store';
export { BACKUP_FOLDER, DirectoryStore } from './stores/directory-store';
export { chooseDisks, findDisks, openDisks } from './stores/disk-stores';
export type { BackupSpace, DiskOpener, DiskStore } from './stores/disk-stores';
export { takeBackup } from './take-backup';
