import {
  decodeStateRecord,
  encodeStateRecord,
  isSystemError,
  nullIfMissing,
  requireFormat,
  QUARANTINE_FOLDER,
  StoreError,
} from '@azimuth/common';
import type { OpenFile, OpenMode, Random } from '@azimuth/common';
import type { DiskId } from '@azimuth/placement';

import { Disk, readSmallFile } from './disk';
import { draftOf, replaceFile } from './replace-file';

/** A disk's identity, written once at format time. Reformatting creates a new one. */
export interface DiskIdentity {
  readonly diskId: DiskId;
  readonly clusterId: string;
  readonly zone: string;
  readonly nodeId: string;
}

export type DiskOwner = Omit<DiskIdentity, 'diskId'>;

export const DISK_FORMAT_VERSION = 2;
const IDENTITY_PATH = 'disk.json';
const IDENTITY_BYTES_MAX = 4096;
const OWNER_NOUNS = { clusterId: 'cluster', zone: 'zone', nodeId: 'node' } as const;
/** Directory entries with which a disk still counts as empty, and so may be formatted. */
const IGNORED_NAMES = new Set([draftOf(IDENTITY_PATH), 'lost+found', QUARANTINE_FOLDER]);

/**
 * Reads the disk's identity, or formats the disk if it is empty. A disk with content but without a
 * readable identity is never formatted. Otherwise one bad sector could destroy all shards.
 *
 * @param random null forbids the format
 * @throws StoreError STATE_CORRUPT (unreadable identity) · PERMISSION_DENIED (another cluster, zone
 *   or node owns the disk) · UNAVAILABLE (empty, and not to be formatted).
 */
export async function openDiskIdentity(
  disk: Disk,
  owner: DiskOwner,
  random: Random | null,
): Promise<DiskIdentity> {
  const identity =
    (await readDiskIdentity(disk)) ?? (random && (await format(disk, owner, random)));
  if (identity === null) {
    throw new StoreError('UNAVAILABLE', { reason: 'the disk is empty now; check its mount' });
  }
  for (const field of ['clusterId', 'zone', 'nodeId'] as const) {
    if (identity[field] !== owner[field]) {
      throw new StoreError('PERMISSION_DENIED', {
        reason: `the disk belongs to another ${OWNER_NOUNS[field]}`,
        hint: 'check `diskPaths`, or use an empty disk',
        diskId: identity.diskId,
        expected: owner[field],
        found: identity[field],
      });
    }
  }
  return identity;
}

/** True if the operator named or mounted the wrong disk. Only such errors have `detail.hint`. */
export function isWrongDisk(error: unknown): error is StoreError {
  return error instanceof StoreError && error.detail['hint'] !== undefined;
}

/**
 * Reads `disk.json`. Returns null for an empty disk.
 *
 * @throws StoreError STATE_CORRUPT; INVALID_ARGUMENT for another format version
 */
export async function readDiskIdentity(disk: Disk): Promise<DiskIdentity | null> {
  const bytes = await readSmallFile(disk, IDENTITY_PATH, IDENTITY_BYTES_MAX).catch(nullIfMissing);
  if (bytes === null) {
    const names = (await disk.list('')).filter((name) => !IGNORED_NAMES.has(name));
    if (names.length === 0) return null;
    throw new StoreError('STATE_CORRUPT', {
      reason: 'the disk has files, but no disk.json',
      hint: 'check its mount, and `diskPaths`; only an empty disk can be added',
    });
  }
  return decodeIdentity(bytes);
}

/**
 * False if the disk's path has no identity file, or another disk's. True if that file is corrupt,
 * so that the disk can still be drained. Rejects on I/O errors.
 */
export function isMounted(disk: Disk, diskId: DiskId): Promise<boolean> {
  return readDiskIdentity(disk).then(
    (found) => found?.diskId === diskId,
    (error: unknown) => {
      if (isSystemError(error, 'ENOENT') || isWrongDisk(error)) return false;
      if (error instanceof StoreError) return true;
      throw error;
    },
  );
}

/**
 * Checks that the disk is still mounted. Otherwise writes would fill the underlying file system,
 * and their shards would vanish when the mount returns.
 *
 * @throws StoreError DISK_UNKNOWN
 */
export async function requireMounted(disk: Disk, diskId: DiskId): Promise<void> {
  if (await isMounted(disk, diskId)) return;
  throw new StoreError('DISK_UNKNOWN', {
    diskId,
    reason: 'its path has no such disk; check the mount',
  });
}

/**
 * A disk that checks {@link requireMounted} before it creates a directory or a top-level file.
 * Files in subdirectories need no check: without the mount, their parent does not exist.
 */
export class MountedDisk extends Disk {
  readonly #diskId: DiskId;

  constructor({ files, root }: Disk, diskId: DiskId) {
    super(files, root);
    this.#diskId = diskId;
  }

  override open(path: string, mode: OpenMode): Promise<OpenFile> {
    if (mode === 'read' || path.includes('/')) return super.open(path, mode);
    return requireMounted(this, this.#diskId).then(() => super.open(path, mode));
  }

  override async makeDirectory(path: string): Promise<void> {
    await requireMounted(this, this.#diskId);
    await super.makeDirectory(path);
  }
}

function decodeIdentity(bytes: Buffer): DiskIdentity {
  const fields = decodeStateRecord(bytes);
  if (fields === null) throw new StoreError('STATE_CORRUPT', { reason: 'disk.json is corrupt' });
  requireFormat('the disk', fields['formatVersion'], DISK_FORMAT_VERSION);
  return {
    diskId: String(fields['diskId']),
    clusterId: String(fields['clusterId']),
    zone: String(fields['zone']),
    nodeId: String(fields['nodeId']),
  };
}

async function format(disk: Disk, owner: DiskOwner, random: Random): Promise<DiskIdentity> {
  const { clusterId, zone, nodeId } = owner;
  const identity = { diskId: random.bytes(16).toString('hex'), clusterId, zone, nodeId };
  const fields = { formatVersion: DISK_FORMAT_VERSION, ...identity };
  await replaceFile(disk, IDENTITY_PATH, encodeStateRecord(fields));
  // The directory entry of the disk's own directory must be durable too.
  await disk.syncParent();
  return identity;
}
