export {
  adminSettingsOf,
  clusterSecretOf,
  isReservedPath,
  provenCredentialsOf,
  readAdminSettings,
  rootCredentialsOf,
} from './admin-settings';
export type { AdminSettings } from './admin-settings';
export { connectAdmin, connectServer, SERVER_SCHEME } from './admin/connect-admin';
export { openCluster } from './admin/open-cluster';
export { declareLost } from './declare-lost';
export {
  listBackupsIn,
  openBackupLocation,
  readKeyringIn,
  serveBackups,
  verifyBackupIn,
} from './recovery/backup-locations';
export { planRecovery } from './recovery/recover-metadata';
export type { RecoveryPlan } from './recovery/recover-metadata';
export { planRestore } from './recovery/restore-backup';
export { ROLES } from './roles';
export type { NodeRole } from './roles';
export { runServer } from './run-server';
export type { RunningServer } from './run-server';
export { explainSettings } from './settings/explain-settings';
export { requireBucketNames } from './settings/settings-schema';
export { startServer } from './start-server';
export type { TestServer, TestServerOptions } from './start-server';
export { runWorker } from './workers/run-worker';
export { sharedWorkerCount, WORKERS_MAX } from './workers/worker-count';
