import { closeSync, existsSync, openSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { systemFiles } from '@azimuth/common';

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
export function markStateClosed(dataDirectory: string): void {
  closeSync(openSync(markPath(dataDirectory), 'w'));
  systemFiles.fsyncSync(dataDirectory);
}

/**
 * Returns true when the state was closed properly. The call also removes the mark, durably, because
 * the mark is valid only until the first write.
 */
export function takeStateClosed(dataDirectory: string): boolean {
  if (!existsSync(markPath(dataDirectory))) return false;
  rmSync(markPath(dataDirectory));
  systemFiles.fsyncSync(dataDirectory);
  return true;
}
