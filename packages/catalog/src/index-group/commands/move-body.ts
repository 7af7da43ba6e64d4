import { StoreError } from '@azimuth/common';
import { inlineDigest } from '@azimuth/records';
import type { IndexCommands } from '@azimuth/records';

import { refused } from '../../command-context';
import type { CommandContext } from '../../command-context';
import { checkSize } from '../blob-references';
import { addressOf } from '../index-state';
import type { IndexState } from '../index-state';
import { bodyOwner } from '../versions/version-bodies';

/** Moves an object's data from the index to a blob. Clients and event consumers see no change. */
export function moveBody(
  { bodies, blobs, fences }: IndexState,
  args: IndexCommands['MoveBody']['args'],
  { nowMs, blobFenceMs }: CommandContext,
): void {
  const { sequence, data } = args;
  const at = addressOf(args);
  const body = bodies.find(at, sequence);
  if (body?.inline == null || inlineDigest(body.inline) !== args.digest) {
    throw new StoreError('PRECONDITION_FAILED', { condition: 'inline bytes' });
  }
  if (data.blobs.length !== 1 || data.streams !== undefined) throw refused('not one plain blob');
  checkSize(body.inline.length, data);
  blobs.check(at, data.blobs, blobFenceMs);
  fences.check(data);
  bodies.put(at, sequence, { ...body, inline: null, blobs: [...body.blobs, ...data.blobs] });
  blobs.add(data, bodyOwner(at, sequence), nowMs);
}
