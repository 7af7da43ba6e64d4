import { join } from 'node:path';

import type { FileSystem } from '@azimuth/common';

/**
 * Returns the path of the clean-shutdown marker. State machines are written without sync, so
 * without the marker they may have lost any write. That holds even if the machine has not rebooted,
 * because a disk can lose power on its own.
 */
function markPath(dataDirectory: string): string {
  return join(dataDirectory, 'state.closed');
}

/** Creates the clean-shutdown marker. All state machines must be closed and durable. */
export function markStateClosed(files: FileSystem, dataDirectory: string): void {
  files.writeFileSync(markPath(dataDirectory), '');
  files.fsyncSync(dataDirectory);
}

/** Durably removes the clean-shutdown marker; true if it existed. Call before any write. */
export function takeStateClosed(files: FileSystem, dataDirectory: string): boolean {
  if (!files.existsSync(markPath(dataDirectory))) return false;
  files.rmSync(markPath(dataDirectory));
  files.fsyncSync(dataDirectory);
  return true;
}
