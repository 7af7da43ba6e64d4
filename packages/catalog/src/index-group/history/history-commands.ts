import { attributesOf } from '@azimuth/records';
import type { Actor, IndexCommands, VersionDraft, VersionHead } from '@azimuth/records';

import { refused } from '../../command-context';
import type { CommandContext } from '../../command-context';
import { withoutField } from '../../without-field';
import { addressOf } from '../index-state';
import type { IndexHandlers, IndexState } from '../index-state';
import { bodyIdOf } from '../versions/version-bodies';
import type { KeyAddress } from '../versions/version-store';
import { findAgain } from './history-queries';
import { isReadable } from './key-walk';
import type { RemovedVersion } from './removed-versions';

/** A command stops after freeing this many blobs, which bounds the time to apply it. */
const BLOBS_PER_COMMAND = 10_000;
const REWIND: Actor = { name: 'rewind', bypassesGovernance: false };

type RewindArgs = IndexCommands['RewindKeys']['args'];

export const HISTORY_COMMANDS = {
  RewindKeys(state, args, entry) {
    if (args.versioning === 'unversioned' && !args.tracking.hasWindow)
      throw refused('a rewind would destroy versions');
    state.usage.checkOpen(args.bucketId);
    state.region.check(undefined);
    const context = { ...entry, actor: REWIND, rewindMs: args.rewindMs };
    return { missed: args.keys.filter((each) => !rewindKey(state, args, each, context)).length };
  },

  ExpireVersions(state, { bucketId, windowMs, versions }, { nowMs, trustedMs }) {
    let [expired, blobs] = [0, 0];
    for (const { key, sequence, serial } of versions) {
      const at = addressOf({ bucketId, key });
      const version = state.removed.find(at, sequence, serial);
      if (version?.isKept !== true || version.removedMs + windowMs > trustedMs) continue;
      blobs += release(state, at, version, { nowMs, isPurge: false });
      expired += 1;
      if (blobs >= BLOBS_PER_COMMAND) break;
    }
    return { versions: expired };
  },

  PurgeVersions(state, args, context) {
    const at = addressOf(args);
    let [versions, bytes, blobs] = [0, 0, 0];
    for (const { sequence, serial } of args.versions) {
      const version = state.removed.find(at, sequence, serial);
      if (version?.isKept !== true) continue;
      blobs += release(state, at, version, { nowMs: context.nowMs, isPurge: true });
      state.locks.notePurge(at, version.head.versionId, context);
      [versions, bytes] = [versions + 1, bytes + version.head.sizeBytes];
      if (blobs >= BLOBS_PER_COMMAND) break;
    }
    return { versions, bytes };
  },
} satisfies Partial<IndexHandlers>;

/** Reverts a key to the version `source`. False if either changed since the caller read them. */
function rewindKey(
  state: IndexState,
  { bucketId, tracking, defaultRetention, ...args }: RewindArgs,
  { key, currentSequence, source, replication }: RewindArgs['keys'][number],
  context: CommandContext,
): boolean {
  const at = addressOf({ bucketId, key });
  if ((state.versions.current(at)?.head.sequence ?? 0) !== currentSequence) return false;
  // Rewinding must keep history. With versioning suspended, a write would overwrite the key's
  // `null` version, so write as if it were enabled.
  const versioning = args.versioning === 'unversioned' ? 'unversioned' : 'enabled';
  const copies = replication && { replication };
  if (source === null) {
    if (versioning === 'unversioned') state.deleteObject(at, context);
    else state.putMarker(at, { versioning, owner: tracking.account, marker: copies }, context);
    return true;
  }
  const old = findAgain(state, at, source);
  if (old === null || !isReadable(old) || old.head.isDeleteMarker) return false;
  const holder = { ...old.head, bodyId: bodyIdOf(old.head) };
  const existing = old.serial === null && state.versions.find(at, holder.versionId);
  // Save `bodyId` in the version being restored too, to mark its data as shared with the new one.
  if (existing) state.versions.replaceHead(at, existing, holder);
  state.bodies.share(at, holder);
  const version = { draft: { ...draftOf(holder), ...copies }, partsCount: holder.partsCount };
  state.putVersion(
    at,
    { versioning, defaultRetention },
    { ...version, body: holder.bodyId },
    context,
  );
  return true;
}

/** Drafts a new version from an old one, without its lock, restore and replication state. */
function draftOf(head: VersionHead): VersionDraft {
  const { key, sizeBytes, computedEtag: etag = head.etag, checksum } = head;
  const own = ['retention', 'legalHold', 'restore', 'replica', 'replication', 'changed'] as const;
  return { key, sizeBytes, etag, checksum, ...withoutField(attributesOf(head), ...own) };
}

/** Makes a deleted version unrecoverable. Returns how many blobs became garbage. */
function release(
  state: IndexState,
  at: KeyAddress,
  version: RemovedVersion,
  { nowMs, isPurge }: { readonly nowMs: number; readonly isPurge: boolean },
): number {
  state.removed.release(at, version, nowMs, isPurge);
  return state.releaseBody(at, version.head, nowMs);
}
