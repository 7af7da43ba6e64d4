import { StoreError } from '@azimuth/common';
import type { CommitVersionResult, VersionAttributes } from '@azimuth/records';
import { lockOf } from '@azimuth/s3-protocol';

import type { CommandContext } from '../../command-context';
import type { IndexState } from '../index-state';
import { NULL_VERSION_ID } from '../versions/version-id';
import { compareWritten } from '../versions/version-order';
import type { KeyAddress } from '../versions/version-store';
import { updateVersion } from './update-version';

type Copy = VersionAttributes & { readonly etag: string };

/**
 * Deduplicates a replicated version that this region already has, or has deleted. Returns
 * null if the caller must create it: it is new, or `verify --repair` is restoring it.
 *
 * If the tags or ACL changed at the source before it resent the version, they are applied to the
 * stored copy. The version id `null` is reused by overwrites, so for that id the later write wins.
 *
 * @throws StoreError PRECONDITION_FAILED when another version has the same id, before any change
 */
export function acceptRepeatedCopy(
  state: IndexState,
  at: KeyAddress,
  copy: Copy,
  context: CommandContext,
): CommitVersionResult | null {
  const { replica, changed, tags, acl, foreignEtag: etag = copy.etag } = copy;
  if (replica === undefined) return null;
  const { versionId } = replica;
  if (replica.isRepair !== true && state.deletedReplicas.has(at, replica))
    return identityOf(replica);
  const head = state.versions.find(at, versionId)?.head;
  if (head === undefined) return null;
  if (versionId !== NULL_VERSION_ID && head.etag !== etag) {
    const condition = 'replica: another version has its id';
    throw new StoreError('PRECONDITION_FAILED', { condition });
  }
  const difference = compareWritten(head, { ...replica, etag });
  if (difference < 0) return null;
  if (difference === 0 && changed !== undefined) {
    const { bucketId, key } = at;
    const remoteLock = lockOf(copy);
    updateVersion(
      state,
      { bucketId, key, versionId, change: changed, tags, acl, remoteLock },
      context,
    );
  }
  return identityOf(head);
}

function identityOf(version: CommitVersionResult): CommitVersionResult {
  const { versionId, sequence, lastModifiedMs } = version;
  return { versionId, sequence, lastModifiedMs };
}
