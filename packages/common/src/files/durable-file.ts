import { dirname, join } from 'node:path';

import type { FileSystem } from './file-system';

/** Replaces a private file. After a power cut it has the old content or the new one. */
export function writeDurably(files: FileSystem, path: string, content: string): void {
  files.writeFileSync(`${path}.new`, content, { mode: 0o600, flush: true });
  files.renameSync(`${path}.new`, path);
  files.fsyncSync(dirname(path));
  // The directory may be new too.
  files.fsyncSync(join(dirname(path), '..'));
}
