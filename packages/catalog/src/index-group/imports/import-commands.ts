import { isDeepStrictEqual } from 'node:util';

import type { KeyState } from '@azimuth/records';
import { lockOf, mayChangeRetention } from '@azimuth/s3-protocol';

import { withoutField } from '../../without-field';
import { addressOf } from '../index-state';
import type { IndexHandlers, IndexState } from '../index-state';
import type { KeyAddress } from '../versions/version-store';
import { importRefused } from './imported-position';

export const IMPORT_COMMANDS = {
  OpenImport: ({ imports }, { bucketId }) => imports.open(bucketId),
  CloseImport: ({ imports }, { bucketId, keys }) => imports.close(bucketId, keys),
  ReportImportedKey: ({ imports }, args) => imports.report(addressOf(args), args.report),

  FollowSource(state, { versionId, sequence, attributes, ...args }, context) {
    const at = addressOf(args);
    state.usage.checkOpen(at.bucketId);
    state.region.check(undefined);
    const version = state.versions.find(at, versionId);
    if (version?.head.sequence !== sequence) return;
    const { head: before } = version;
    const keyState = keyStateOf(state, at);
    const isTakenOver = attributes === null ? keyState !== 'following' : keyState === 'sealed';
    if (isTakenOver || before.isImported !== true) throw importRefused('a client has the key');
    if (attributes === null) {
      state.deleteVersion(at, versionId, before.owner, context);
      return;
    }
    const after = { ...withoutField(before, 'retention', 'legalHold'), ...attributes };
    if (!isDeepStrictEqual(lockOf(before), lockOf(after))) {
      // Bypass GOVERNANCE (never COMPLIANCE) retention, to mirror a bypass at the import source.
      const isAllowed = mayChangeRetention(before, after, context.trustedMs, true);
      state.locks.enforce(at, { versionId, action: 'change', isAllowed, before, after }, context);
    }
    state.versions.replaceHead(at, version, after);
  },
} satisfies Partial<IndexHandlers>;

export function keyStateOf({ imports, versions }: IndexState, at: KeyAddress): KeyState {
  if (imports.isSealed(at)) return 'sealed';
  const current = versions.current(at);
  return current === null || current.head.isImported === true ? 'following' : 'written';
}
