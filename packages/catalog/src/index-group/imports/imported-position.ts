import { StoreError } from '@azimuth/common';
import type { ImportedOrigin, VersionHead, VersioningState } from '@azimuth/records';

import { NULL_VERSION_ID } from '../versions/version-id';
import { isValidPosition } from '../versions/version-order';
import type { KeyAddress, VersionStore } from '../versions/version-store';
import type { ImportedKeys } from './imported-keys';

/**
 * Checks that a version from another store can still be inserted with its `versionId` and sort key
 * (`sequence`). The importer chose these from an earlier read of the key, and retries on failure.
 * @throws StoreError PRECONDITION_FAILED
 */
export function checkImportedPosition(
  { imports, versions }: { readonly imports: ImportedKeys; readonly versions: VersionStore },
  at: KeyAddress,
  { versionId, sequence, replaces }: ImportedOrigin,
  { versioning, nowMs }: { readonly versioning: VersioningState; readonly nowMs: number },
): void {
  if (imports.isSealed(at)) throw importRefused('a client has the key');
  if (versioning === 'unversioned' && versionId !== NULL_VERSION_ID)
    throw importRefused('the bucket has no versioning yet');
  const same = versions.find(at, versionId)?.head;
  const isReplaceable = versionId === NULL_VERSION_ID && same?.isImported === true;
  if (same?.sequence !== replaces || (same !== undefined && !isReplaceable))
    throw importRefused('another version has its id');
  if (!isFree(versions.newestBefore(at, sequence + 1)?.head, sequence, nowMs))
    throw importRefused('its place is taken');
}

function isFree(below: VersionHead | undefined, sequence: number, nowMs: number): boolean {
  if (!isValidPosition(sequence, nowMs)) return false;
  return below === undefined || (below.isImported === true && below.sequence < sequence);
}

export function importRefused(reason: string): StoreError {
  return new StoreError('PRECONDITION_FAILED', { condition: 'import', reason });
}
