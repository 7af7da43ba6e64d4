import type { FileSystem } from './file-system';

/** Returns a text that changes when the file changes, and '' when the file cannot be read. */
export function fileStamp(files: FileSystem, path: string): string {
  try {
    const { inode, sizeBytes, modifiedMs } = files.statSync(path);
    return `${inode}/${sizeBytes}/${modifiedMs}`;
  } catch {
    return '';
  }
}
