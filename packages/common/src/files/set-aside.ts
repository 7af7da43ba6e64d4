import { join } from 'node:path';

import type { FileSystem } from './file-system';

/** The folder inside a directory that holds its earlier contents. Only an operator deletes it. */
export const SET_ASIDE = 'set-aside';

/**
 * Creates and returns a new folder for the contents of `directory`. It lies inside, because the
 * directory may be a mount point, and files can move only within one file system.
 */
export function makeSetAside(files: FileSystem, directory: string, nowMs: number): string {
  const parent = join(directory, SET_ASIDE);
  const folder = join(parent, new Date(nowMs).toISOString().replaceAll(':', '-'));
  files.mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const each of [parent, directory]) files.fsyncSync(each);
  return folder;
}
