/** The directory with this server's replica of the metadata. It may be a mount point. */
import { join } from 'node:path';

import type { FileSystem } from '@azimuth/common';
import {
  encodeStateRecord,
  invalidArgument,
  makeQuarantineFolder,
  readStateRecord,
  QUARANTINE_FOLDER,
  writeDurably,
} from '@azimuth/common';
import * as z from 'zod';

const OWNER_FILE = 'owner.json';
/** Directory entries that are not live data. `reserve` only reserves free space. */
const NO_DATA = new Set([QUARANTINE_FOLDER, 'lost+found', 'reserve']);
const ownerSchema = z.object({
  clusterId: z.string(),
  metadataId: z.string(),
  /** The replica's recovery epoch, a number that each disaster recovery or restore raises. */
  recoveryEpoch: z.number().default(0),
  /** The time of the last disaster recovery. Set only on the replica that the recovery ran on. */
  recoveredMs: z.number().optional(),
});

/** A metadata replica's identity. Stored in its own directory, so it moves with the volume. */
type ReplicaOwner = Readonly<z.infer<typeof ownerSchema>>;

/** The content of a metadata directory. `unidentified` is a log without an intact `owner.json`. */
export type FoundReplica = ReplicaOwner | 'none' | 'unidentified';

export function metadataDirectory(data: string): string {
  return join(data, 'metadata');
}

export function hasLog(files: FileSystem, data: string): boolean {
  return contentsOf(files, join(metadataDirectory(data), 'log')).length > 0;
}

/** Reads the local replica's identity; null without a replica. @throws as `requireOwner` */
export function readReplicaOwner(files: FileSystem, data: string): ReplicaOwner | null {
  return ownerIn(files, metadataDirectory(data));
}

/** Reads the identity of the replica in `directory`, or null. @throws as `requireOwner` */
export function ownerIn(files: FileSystem, directory: string): ReplicaOwner | null {
  return requireOwner(directory, findReplica(files, directory));
}

/** Reads whose replica a directory holds. @throws StoreError INVALID_ARGUMENT for an I/O error */
export function findReplica(files: FileSystem, directory: string): FoundReplica {
  if (contentsOf(files, join(directory, 'log')).length === 0) return 'none';
  const file = join(directory, OWNER_FILE);
  if (!files.existsSync(file)) return 'unidentified';
  const fields = readStateRecord(files, file, { isChecksumOptional: true });
  return ownerSchema.safeParse(fields).data ?? 'unidentified';
}

/**
 * Returns a replica's identity, or null if the directory holds no replica.
 *
 * @throws StoreError INVALID_ARGUMENT if its identity file is missing or corrupt
 */
export function requireOwner(directory: string, replica: FoundReplica): ReplicaOwner | null {
  if (replica !== 'unidentified') return replica === 'none' ? null : replica;
  throw invalidArgument(
    `${join(directory, OWNER_FILE)} is missing or corrupt`,
    'restore that file; see "A state file is corrupt" in docs/operations/server.md',
  );
}

/** Prepares the directory for a new replica. */
export function claimDirectory(
  files: FileSystem,
  data: string,
  owner: ReplicaOwner,
  nowMs: number,
): void {
  const directory = metadataDirectory(data);
  // A leftover `values` folder means that a crash interrupted moving an old replica aside. Finish.
  if (files.existsSync(join(directory, 'values'))) quarantine(files, directory, nowMs);
  files.mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeReplicaOwner(files, data, owner);
}

export function writeReplicaOwner(files: FileSystem, data: string, owner: ReplicaOwner): void {
  writeDurably(files, join(metadataDirectory(data), OWNER_FILE), encodeStateRecord(owner));
}

/** True if this server's metadata replica predates disaster recovery number `recoveryEpoch`. */
export function hasSupersededReplica(
  files: FileSystem,
  data: string,
  recoveryEpoch: number,
): boolean {
  return (readReplicaOwner(files, data)?.recoveryEpoch ?? Infinity) < recoveryEpoch;
}

/** Moves a directory's files into a quarantine folder. Returns that folder, or null if empty. */
export function quarantine(files: FileSystem, directory: string, nowMs: number): string | null {
  // Move the Raft log first, so that a crash cannot leave a log in `directory` without its data.
  const names = contentsOf(files, directory).sort(
    (a, b) => Number(b === 'log') - Number(a === 'log'),
  );
  if (names.length === 0) return null;
  const folder =
    interruptedFolder(files, directory, names) ?? makeQuarantineFolder(files, directory, nowMs);
  for (const name of names) {
    files.renameSync(join(directory, name), join(folder, name));
    for (const each of [folder, directory]) files.fsyncSync(each);
  }
  return folder;
}

/** Finds the quarantine folder into which a replica was partly moved. `names` are still to move. */
function interruptedFolder(
  files: FileSystem,
  directory: string,
  names: readonly string[],
): string | null {
  const last = contentsOf(files, join(directory, QUARANTINE_FOLDER)).sort().at(-1);
  if (last === undefined) return null;
  const folder = join(directory, QUARANTINE_FOLDER, last);
  const has = (name: string): boolean => files.existsSync(join(folder, name));
  return has('log') && !names.some(has) ? folder : null;
}

function contentsOf(files: FileSystem, directory: string): string[] {
  const names = files.existsSync(directory) ? files.readdirSync(directory) : [];
  return names.filter((name) => !NO_DATA.has(name));
}
