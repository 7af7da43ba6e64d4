import { join } from 'node:path';

import type { FileSystem } from '@azimuth/common';

/**
 * The file `state.closed` exists when all state machines were closed and are durable. While in use
 * they are written without sync, so a state machine that was not closed may have lost any of its
 * writes. A boot id cannot show this, because a disk can lose power while the machine keeps
 * running.
 */
function markPath(dataDirectory: string): string {
  return join(dataDirectory, 'state.closed');
}

/** Creates the mark. Call this only when everything is durable. */
export function markStateClosed(files: FileSystem, dataDirectory: string): void {
  files.writeFileSync(markPath(dataDirectory), '');
  files.fsyncSync(dataDirectory);
}

/**
 * Returns true when the state was closed properly. The call also removes the mark, durably, because
 * the mark is valid only until the first write.
 */
export function takeStateClosed(files: FileSystem, dataDirectory: string): boolean {
  if (!files.existsSync(markPath(dataDirectory))) return false;
  files.rmSync(markPath(dataDirectory));
  files.fsyncSync(dataDirectory);
  return true;
}
