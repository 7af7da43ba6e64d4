/** Inspects a server's directories at startup, and creates or updates its state file. */
import { join } from 'node:path';

import { invalidArgument } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import { findReplica, metadataDirectory } from './joining/replica-directory';
import type { ServerConfig } from './server-config';
import { diskPaths, withUnmounted } from './server-disks';
import type { ServerDisks } from './server-disks';
import {
  freshState,
  hashOfRootKey,
  LOST_MARK,
  readState,
  StateFile,
  writeState,
} from './server-state';
import type { FoundDirectories, StartupPlan } from './startup-plan';

/** Inspects the data directory and disks. @throws StoreError INVALID_ARGUMENT, as `readState` */
export function readDirectories(
  files: FileSystem,
  config: ServerConfig,
  disks: ServerDisks,
): FoundDirectories {
  const state = readState(files, config.data);
  return {
    state,
    isDeclaredLost: files.existsSync(join(config.data, LOST_MARK)),
    replica: findReplica(files, metadataDirectory(config.data)),
    disks: withUnmounted(disks, diskPaths(config), state),
  };
}

/**
 * Creates or updates the server's state file, `server.json`, as `plan` says. A restart that changes
 * nothing does not write, so it works on a full volume.
 *
 * @throws StoreError INVALID_ARGUMENT if the root key differs from that of the last startup
 */
export function openState(
  { files, random }: Pick<Host, 'files' | 'random'>,
  config: ServerConfig,
  plan: StartupPlan,
  rootKey: Buffer,
): StateFile {
  const { data } = config;
  if (plan.kind === 'resume') {
    requireSameRootKey(plan.state.rootKeyHash, rootKey);
    const file = new StateFile(files, data, plan.state);
    file.change(plan.change);
    return file;
  }
  const state = { ...freshState(config, plan.state, rootKey, random) };
  // Keep the metadata node id, which other bootstrapping servers may have seen already.
  if (plan.state?.name === state.name) state.metadataId = plan.state.metadataId;
  // A joining server may have the wrong root key, so leave its hash empty until it is ready.
  if (config.join.length > 0) state.rootKeyHash = '';
  writeState(files, data, state);
  files.rmSync(join(data, LOST_MARK), { force: true });
  return new StateFile(files, data, state);
}

function requireSameRootKey(storedHashes: string, rootKey: Buffer): void {
  if (storedHashes.split(',').some((hash) => hashOfRootKey(rootKey).includes(hash))) return;
  throw invalidArgument(
    'the cluster secret or the root key has changed',
    'use those of the last startup; to change one, name both: NEW,OLD',
  );
}
