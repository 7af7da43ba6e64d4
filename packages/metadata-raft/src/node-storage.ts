import { basename, join } from 'node:path';

import {
  DiskKeyValueStore,
  GroupStateMachine,
  markStoreCorrupt,
  SeparatedStore,
} from '@azimuth/catalog';
import type { CommandSet, CommandSetFactory, KeyValueStore } from '@azimuth/catalog';
import {
  invalidArgument,
  isResourceExhaustion,
  makeQuarantineFolder,
  ReserveFile,
  StoreError,
  writeDurably,
} from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import { CURRENT_NAME } from '@azimuth/kv';
import type { WriteBufferLimits } from '@azimuth/kv';
import { LogDisk, SnapshotStore, STATE_FILE_NAME } from '@azimuth/raft';
import type { LogIndex, VolumeReserve } from '@azimuth/raft';
import type { NodeRuntime } from '@azimuth/runtime';

/** Initial LevelDB write buffer memory, divided among the index groups. See `WriteBuffer`. */
const INDEX_WRITE_BUFFER_BYTES = 64 * 1024 * 1024;
/**
 * At startup, the LevelDB write buffers are limited to this fraction of the disk space reserved for
 * emergencies, so that they can be flushed even when the volume is otherwise full.
 */
const WRITE_BUFFER_SHARE = 1 / 4;
const WRITE_BUFFER_BYTES_MIN = 4 * 1024 * 1024;
/** Maximum LevelDB write buffer of one index group. It bounds the log replay after a crash. */
const WRITE_BUFFER_BYTES_MAX = 160 * 1024 * 1024;
/** Fraction of memory to which the LevelDB write buffers of all index groups may grow. */
const WRITE_BUFFER_MEMORY_SHARE = 1 / 16;
/**
 * LevelDB needs disk space to flush its write buffer after a crash. This many bytes are reserved
 * for each byte of buffer beyond the initial size.
 */
const RECOVERY_SPACE_FACTOR = 1.5;
/** Suffix of the empty file that names a directory's Raft group: `state/index-1/index-1.group`. */
const NAME_SUFFIX = '.group';
const LINK_TEST = 'link-test';
const GROUP_FOLDERS = ['state', 'values', 'snapshots'] as const;
/** File with the cluster's index group count, so disaster recovery notices a missing group. */
export const GROUP_COUNT_FILE_NAME = 'index-groups';

export interface NodeStorageOptions extends Pick<
  NodeRuntime,
  'clock' | 'random' | 'process' | 'files' | 'kv' | 'logger' | 'faults'
> {
  readonly dataDirectory: string;
  readonly scrubPeriodMs: number;
  readonly reserve: Pick<VolumeReserve, 'reserveBytes' | 'spaceLevel'>;
}

/** Opens a directory as a `LogDisk`, with the process's fault injection. */
export function openNodeDisk(
  directory: string,
  { files, faults, clock }: Pick<NodeStorageOptions, 'files' | 'faults' | 'clock'>,
): Promise<LogDisk> {
  return LogDisk.create(files, directory, { faults: faults && { faults, clock } });
}

/** After a crash loop, marks every state machine for a local rebuild: the culprit is unknown. */
export function markStatesCorrupt({ files, dataDirectory, logger }: NodeStorageOptions): void {
  logger.warn({}, 'crash loop detected; all state is rebuilt as a precaution');
  for (const group of groupsIn(files, dataDirectory, 'state')) {
    markStoreCorrupt(files, stateDirectory(dataDirectory, group));
  }
}

/**
 * After a crash, deletes an index group's LevelDB if a snapshot and the log from `logStart` can
 * rebuild it. It is written without fsync, so it would be discarded even after a LevelDB recovery.
 * Open the root group's LevelDB first: its lock proves that no other process uses these files.
 */
export async function removeUnclosedState(
  { files, random, dataDirectory, logger }: NodeStorageOptions,
  group: string,
  logStart: LogIndex,
): Promise<void> {
  const { newest } = await openSnapshots({ files, random }, dataDirectory, group);
  if (newest === null || newest.index < logStart) return;
  logger.info({ group, reason: 'it was not closed' }, 'rebuilding the state of a group');
  await files.rm(stateDirectory(dataDirectory, group), { recursive: true, force: true });
}

export function groupsIn(
  files: FileSystem,
  dataDirectory: string,
  folder: (typeof GROUP_FOLDERS)[number],
): string[] {
  const path = join(dataDirectory, folder);
  const names = files.existsSync(path) ? files.readdirSync(path) : [];
  return names.filter((name) => /^(root|index-\d+)$/.test(name));
}

/**
 * Checks that no Raft group's directory was renamed. A group's name decides which keys it owns, so
 * with another group's files it would report keys as missing and blobs as unreferenced.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export function requireOwnStates(files: FileSystem, dataDirectory: string): void {
  const directories = (['state', 'snapshots'] as const).flatMap((folder) =>
    groupsIn(files, dataDirectory, folder).map((group) => join(dataDirectory, folder, group)),
  );
  for (const directory of directories) {
    const group = basename(directory);
    const other = files
      .readdirSync(directory)
      .find((name) => name.endsWith(NAME_SUFFIX) && name !== group + NAME_SUFFIX);
    if (other === undefined) continue;
    throw invalidArgument(
      `${directory} has the state of ${basename(other, NAME_SUFFIX)}`,
      'give the folders in state, values and snapshots the names that they had',
    );
  }
}

/** Labels a directory with its Raft group, to detect renames. Ignores errors like a full disk. */
async function labelDirectory(files: FileSystem, directory: string, group: string): Promise<void> {
  await files.writeFile(join(directory, group + NAME_SUFFIX), '').catch(() => undefined);
}

/**
 * Deletes the files of a removed Raft replica. Its snapshot directory goes last, because startup
 * looks for that directory to finish a deletion that a crash interrupted.
 */
export async function removeGroupFiles(
  files: FileSystem,
  dataDirectory: string,
  group: string,
): Promise<void> {
  for (const folder of GROUP_FOLDERS) {
    await files.rm(join(dataDirectory, folder, group), {
      recursive: true,
      force: true,
      maxRetries: 3,
    });
  }
}

/** Reads the saved number of index groups: 0 if none was saved, NaN if the file is corrupt. */
export function readGroupCount(files: FileSystem, dataDirectory: string): number {
  const path = join(dataDirectory, GROUP_COUNT_FILE_NAME);
  return files.existsSync(path)
    ? Number(/^\d\d?$/m.exec(files.readFileSync(path).toString())?.[0])
    : 0;
}

export function writeGroupCount(
  files: FileSystem,
  dataDirectory: string,
  indexGroups: number,
): void {
  writeDurably(files, join(dataDirectory, GROUP_COUNT_FILE_NAME), `${indexGroups}\n`);
}

/**
 * Saves a copy of the log and snapshots before a replica is rebuilt from its peers, in case the
 * peers' data turns out to be wrong. Hard links make this fast at any size.
 */
export function quarantineReplica({
  files,
  dataDirectory,
  clock,
  logger,
}: Pick<NodeStorageOptions, 'files' | 'dataDirectory' | 'clock' | 'logger'>): void {
  const folder = makeQuarantineFolder(files, dataDirectory, clock.wallMs());
  const keep = (path: string): void => {
    const [from, to] = [join(dataDirectory, path), join(folder, path)];
    const { kind } = files.statSync(from);
    if (kind === 'directory') {
      files.mkdirSync(to, { recursive: true });
      for (const name of files.readdirSync(from)) keep(join(path, name));
      files.fsyncSync(to);
    }
    if (kind !== 'file') return;
    // Copy the hard state file, which alone is overwritten in place. Link all others.
    if (basename(path) !== STATE_FILE_NAME) files.linkSync(from, to);
    else files.writeFileSync(to, files.readFileSync(from), { mode: 0o600, flush: true });
  };
  for (const name of ['log', 'snapshots'])
    if (files.existsSync(join(dataDirectory, name))) keep(name);
  files.fsyncSync(folder);
  logger.warn({ folder }, 'kept a copy of the replica; delete it when the cluster is healthy');
}

/**
 * Opens the snapshot directory of a Raft group whose state machine is open.
 *
 * @throws StoreError INVALID_ARGUMENT without hard link support, which snapshots need
 */
export async function openSnapshotDisk(
  options: NodeStorageOptions,
  group: string,
): Promise<LogDisk> {
  const { files, dataDirectory } = options;
  const disk = await openNodeDisk(snapshotDirectory(dataDirectory, group), options);
  await disk.remove(LINK_TEST);
  try {
    await disk.link(join(stateDirectory(dataDirectory, group), 'store', CURRENT_NAME), LINK_TEST);
  } catch (error) {
    if (error instanceof StoreError || isResourceExhaustion(error)) throw error;
    throw invalidArgument(
      `cannot make hard links in ${dataDirectory}: ${String((error as NodeJS.ErrnoException).code)}`,
      'put all of this directory on one file system that has them, such as ext4 or XFS',
    );
  }
  await disk.remove(LINK_TEST);
  await labelDirectory(files, snapshotDirectory(dataDirectory, group), group);
  return disk;
}

export function snapshotDirectory(dataDirectory: string, group: string): string {
  return join(dataDirectory, 'snapshots', group);
}

/** Opens the snapshots of a group while its node does not run. */
export async function openSnapshots(
  { files, random }: Pick<NodeStorageOptions, 'files' | 'random'>,
  dataDirectory: string,
  group: string,
): Promise<SnapshotStore> {
  const disk = await LogDisk.create(files, snapshotDirectory(dataDirectory, group));
  return SnapshotStore.open(disk, random);
}

function stateDirectory(dataDirectory: string, group: string): string {
  return join(dataDirectory, 'state', group);
}

/**
 * Opens the state machine of a Raft group.
 *
 * @param indexGroups how many index groups share the node's memory for write buffers
 */
export async function openMachine<T extends CommandSet>(
  options: NodeStorageOptions,
  group: string,
  create: CommandSetFactory<T>,
  indexGroups = 1,
): Promise<GroupStateMachine<T>> {
  const { files, dataDirectory, logger, scrubPeriodMs } = options;
  const onDiscard = (reason: string): void => {
    logger.warn({ group, reason }, 'the state is rebuilt from snapshot and log');
  };
  const directory = stateDirectory(dataDirectory, group);
  const isRoot = group === 'root';
  const limits = isRoot
    ? { minBytes: WRITE_BUFFER_BYTES_MIN }
    : writeBufferOf(options, directory, indexGroups);
  let store: KeyValueStore = await DiskKeyValueStore.open(options, directory, onDiscard, limits);
  try {
    if (!isRoot) {
      await labelDirectory(files, directory, group);
      const disk = await openNodeDisk(join(dataDirectory, 'values', group), options);
      store = await SeparatedStore.open({ base: store, disk });
    }
    return await GroupStateMachine.open(store, create, scrubPeriodMs);
  } catch (error) {
    await store.close().catch(() => undefined);
    throw error;
  }
}

/**
 * Returns an index group's write buffer limits. Crash recovery needs disk space to flush the
 * buffer, so it may exceed `minBytes` only after a placeholder file has reserved that space.
 */
export function writeBufferOf(
  { files, process, reserve }: NodeStorageOptions,
  directory: string,
  indexGroups: number,
): WriteBufferLimits {
  const sharedBytes = Math.min(INDEX_WRITE_BUFFER_BYTES, WRITE_BUFFER_SHARE * reserve.reserveBytes);
  const minBytes = Math.max(WRITE_BUFFER_BYTES_MIN, sharedBytes / indexGroups);
  const memoryBytes = WRITE_BUFFER_MEMORY_SHARE * process.usableMachine().memoryBytes;
  const file = new ReserveFile(files, join(directory, 'reserve'));
  const mayGrowTo = (bytes: number): boolean => {
    const neededBytes = Math.ceil(RECOVERY_SPACE_FACTOR * (bytes - minBytes));
    return (
      file.heldBytes >= neededBytes ||
      (reserve.spaceLevel === 'ample' && file.fill(neededBytes) >= neededBytes)
    );
  };
  const maxBytes = Math.min(WRITE_BUFFER_BYTES_MAX, memoryBytes / indexGroups);
  return { minBytes, maxBytes, mayGrowTo };
}
