import { dirname, join } from 'node:path';

import type { FileSystem } from './file-system';

/** Atomically and durably replaces a file, with owner-only permissions. */
export function writeDurably(files: FileSystem, path: string, content: string): void {
  files.writeFileSync(`${path}.new`, content, { mode: 0o600, flush: true });
  files.renameSync(`${path}.new`, path);
  files.fsyncSync(dirname(path));
  // Also sync the parent directory, because the file's directory may be new.
  files.fsyncSync(join(dirname(path), '..'));
}
