import { join } from 'node:path';

import type { FileSystem } from './file-system';

/** The subfolder that holds a directory's quarantined contents. Only an operator deletes it. */
export const QUARANTINE_FOLDER = 'set-aside';

/**
 * Creates and returns a new quarantine folder for the contents of `directory`. It lies inside,
 * because the directory may be a mount point, and renames work only within one file system.
 */
export function makeQuarantineFolder(files: FileSystem, directory: string, nowMs: number): string {
  const parent = join(directory, QUARANTINE_FOLDER);
  const folder = join(parent, new Date(nowMs).toISOString().replaceAll(':', '-'));
  files.mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const each of [parent, directory]) files.fsyncSync(each);
  return folder;
}
