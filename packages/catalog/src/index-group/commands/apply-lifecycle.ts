import { StoreError } from '@azimuth/common';
import type { CommittedData, IndexCommands, LifecycleEffect, VersionHead } from '@azimuth/records';
import { awaitsCopy, INTELLIGENT_TIERING, lifecycleStamp } from '@azimuth/s3-protocol';

import { LIFECYCLE } from '../../command-context';
import type { CommandContext } from '../../command-context';
import { checkEncryption, checkSize } from '../blob-references';
import { addressOf } from '../index-state';
import type { IndexState } from '../index-state';
import type { StoredVersion } from '../record-codec';
import { bodyIdOf, bodyOwner } from '../versions/version-bodies';
import type { KeyAddress, VersionStore } from '../versions/version-store';

type Args = IndexCommands['ApplyLifecycle']['args'];

/**
 * Applies one lifecycle action, which is not replicated to other regions. The rules were evaluated
 * on an earlier state, so their inputs are checked again here (L-16, L-17, L-20).
 */
export function applyLifecycle(state: IndexState, args: Args, entry: CommandContext): void {
  const { versionId, versioning, effect, data } = args;
  const context = { ...entry, actor: LIFECYCLE };
  const at = addressOf(args);
  state.usage.checkOpen(args.bucketId);
  const version = state.versions.find(at, versionId);
  if (
    version === null ||
    args.dueMs > context.trustedMs ||
    !stillApplies(state.versions, at, version, args)
  ) {
    throw new StoreError('PRECONDITION_FAILED', { condition: 'lifecycle' });
  }
  const { head } = version;
  if (effect.kind === 'transition') {
    const moved = transitioned(replaceData(state, at, head, data, context), effect, context);
    state.versions.replaceHead(at, version, moved);
    state.events.append('transitioned', at, moved, context);
  } else if (effect.kind === 'delete') {
    state.deleteVersion(at, versionId, args.owner ?? args.bucketId, context);
  } else {
    state.putMarker(
      at,
      { versioning, owner: head.owner, marker: { isByLifecycle: true } },
      context,
    );
  }
}

function stillApplies(
  versions: VersionStore,
  at: KeyAddress,
  version: StoredVersion,
  { stamp, effect, condition, abandoned = [] }: Args,
): boolean {
  const { head, newerSequence, olderSequence } = version;
  if (lifecycleStamp(head) !== stamp || awaitsCopy(head, abandoned)) return false;
  if (head.isDeleteMarker && effect.kind !== 'delete') return false;
  switch (condition.place) {
    case 'any':
      return true;
    case 'current':
      return newerSequence === 0;
    case 'only':
      return newerSequence === 0 && olderSequence === 0;
    case 'noncurrent': {
      let newer = versions.successor(at, version);
      if (newer === null || newer.head.lastModifiedMs > condition.sinceMsMax) return false;
      for (let count = 0; count < condition.newerMin && newer !== null; count += 1) {
        newer = versions.successor(at, newer);
      }
      return newer !== null;
    }
  }
}

/**
 * Replaces a version's content with `data`, if given, and returns the `head` that the caller must
 * store. The old blobs are released for garbage collection, unless other versions share them.
 */
export function replaceData(
  state: IndexState,
  at: KeyAddress,
  head: VersionHead,
  data: CommittedData | null,
  { index, nowMs, blobFenceMs }: CommandContext,
): VersionHead {
  if (data === null) return head;
  const { bodies, blobs, fences } = state;
  checkSize(head.sizeBytes, data);
  checkEncryption(head, data);
  blobs.check(at, data.blobs, blobFenceMs);
  fences.check(data);
  const { parts } = bodies.of(at, head);
  // A body record holds or locates a version's data. If other versions share the old record, the
  // new one needs its own id. The Raft log `index` is a safe choice: ids are otherwise version
  // sequence numbers, which are far larger.
  const replaced = bodies.isShared(at, head) ? { ...head, bodyId: index } : head;
  state.releaseBody(at, head, nowMs);
  bodies.put(at, bodyIdOf(replaced), { ...data, parts });
  blobs.add(data, bodyOwner(at, bodyIdOf(replaced)), nowMs);
  return replaced;
}

function transitioned(
  head: VersionHead,
  { storageClass, accessTier }: Extract<LifecycleEffect, { kind: 'transition' }>,
  { nowMs }: CommandContext,
): VersionHead {
  const moved = { ...head, storageClass, accessTier, transitionedMs: nowMs };
  // Reads are tracked only in Intelligent-Tiering, so idle time starts on entering that class.
  const beginsTiering = storageClass === INTELLIGENT_TIERING && head.storageClass !== storageClass;
  return beginsTiering ? { ...moved, accessedMs: nowMs } : moved;
}
