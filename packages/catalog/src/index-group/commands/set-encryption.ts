import { StoreError } from '@azimuth/common';
import type { IndexCommands } from '@azimuth/records';
import { lifecycleStamp } from '@azimuth/s3-protocol';

import type { CommandContext } from '../../command-context';
import { addressOf } from '../index-state';
import type { IndexState } from '../index-state';
import { replaceData } from './apply-lifecycle';

/** Changes a version's encryption, in this region only. Its id, time, ETag and lock stay. */
export function setEncryption(
  state: IndexState,
  args: IndexCommands['SetEncryption']['args'],
  context: CommandContext,
): void {
  const { stamp, expectedKey, encryption, data } = args;
  const at = addressOf(args);
  state.usage.checkOpen(args.bucketId);
  const version = state.versions.find(at, args.versionId);
  if (
    version === null ||
    version.head.isDeleteMarker ||
    lifecycleStamp(version.head) !== stamp ||
    (version.head.encryption?.wrappedKey ?? null) !== expectedKey ||
    // Require new object bytes (`data`) for a plaintext version, and forbid them for an encrypted
    // one, whose data key may only be rewrapped. If that key changed, ciphertext that a concurrent
    // lifecycle transition is copying would become unreadable.
    (expectedKey === null) === (data === null)
  ) {
    throw new StoreError('PRECONDITION_FAILED', { condition: 'encryption' });
  }
  const head = replaceData(state, at, { ...version.head, encryption }, data, context);
  state.versions.replaceHead(at, version, head);
}
