/** The commands behind RestoreObject. They change only metadata: archived data is read in place. */
import { StoreError } from '@azimuth/common';
import { checkDecision } from '@azimuth/records';
import type { Restore, VersionHead } from '@azimuth/records';
import {
  INTELLIGENT_TIERING,
  isArchived,
  isMonitored,
  requestedRestore,
} from '@azimuth/s3-protocol';

import type { CommandContext } from '../../command-context';
import { withoutField } from '../../without-field';
import { addressOf } from '../index-state';
import type { IndexHandlers } from '../index-state';

export const RESTORE_COMMANDS = {
  RestoreVersion({ versions, events }, args, context) {
    const at = addressOf(args);
    const version = versions.findOrCurrent(at, args.versionId);
    checkDecision(args, version?.head ?? null);
    if (version?.head.sequence !== args.sequence || !isArchived(version.head))
      throw new StoreError('VERSION_CHANGED');
    const { head } = version;
    const restore = requestedRestore(head.restore, args, context.nowMs);
    if (restore === null) throw new StoreError('ALREADY_EXISTS', { restore: head.versionId });
    versions.replaceHead(at, version, { ...head, restore });
    if (head.restore === undefined) events.append('restore-requested', at, head, context);
    return { isReady: restore.readyMs === null };
  },

  SettleRestore({ versions, events }, args, context) {
    const at = addressOf(args);
    const version = versions.find(at, args.versionId);
    const restore = version?.head.restore;
    if (version === null || restore === undefined) return;
    if ((restore.readyMs ?? restore.expiresMs) > context.nowMs) return;
    versions.replaceHead(at, version, settled(version.head, restore, context));
    const event = restore.readyMs === null ? 'restore-expired' : 'restore-completed';
    events.append(event, at, version.head, context);
  },

  NoteAccess({ versions }, args, { nowMs }) {
    const at = addressOf(args);
    const version = versions.find(at, args.versionId);
    if (version !== null && isMonitored(version.head))
      versions.replaceHead(at, version, { ...version.head, accessedMs: nowMs });
  },
} satisfies Partial<IndexHandlers>;

function settled(head: VersionHead, restore: Restore, { nowMs }: CommandContext): VersionHead {
  const ended = withoutField(head, 'restore');
  if (restore.readyMs === null) return ended;
  if (head.storageClass !== INTELLIGENT_TIERING)
    return { ...head, restore: { ...restore, readyMs: null } };
  // Intelligent-Tiering restores never expire. Set a readable tier; a later scan moves the data.
  return { ...ended, accessTier: 'ARCHIVE_INSTANT_ACCESS', accessedMs: nowMs };
}
