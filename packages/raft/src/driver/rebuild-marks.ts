import type { LogDisk } from '../disk/log-disk';

const PREFIX = 'rebuild-';

/**
 * Marks a group whose replica on this node is wrong, although all its checksums are right. Its
 * state and its snapshots cannot be trusted. The mark is durable before the node stops. The next
 * startup then drops the group and fetches it from a leader.
 */
export function markForRebuild(disk: LogDisk, group: string): Promise<void> {
  return createMark(disk, `${PREFIX}${group}`);
}

/** Creates an empty file, durably. */
export async function createMark(disk: LogDisk, name: string): Promise<void> {
  const file = await disk.open(name);
  await file.sync();
  await file.close();
  await disk.syncDirectory();
}

export async function groupsToRebuild(disk: LogDisk): Promise<ReadonlySet<string>> {
  const names = (await disk.list()).filter((name) => name.startsWith(PREFIX));
  return new Set(names.map((name) => name.slice(PREFIX.length)));
}

/**
 * Deletes the marker file that requests a rebuild of `group`'s replica. Drop the replica first, or
 * a crash in between would leave the bad replica in use.
 */
export async function removeRebuildMark(disk: LogDisk, group: string): Promise<void> {
  await disk.remove(`${PREFIX}${group}`);
  await disk.syncDirectory();
}
