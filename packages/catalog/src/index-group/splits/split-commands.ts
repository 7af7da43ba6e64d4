import { StoreError } from '@azimuth/common';
import { rootIndexOf } from '@azimuth/records';
import type { IndexCommands } from '@azimuth/records';

import { ALL_RECORDS } from '../../engine/state-scan';
import type { IndexHandlers, IndexState } from '../index-state';
import { idOfEntryKey } from '../outbox';

/** Records scanned per cleanup command after a split. At up to 10 KiB each, about 5 MiB. */
const RECORDS_PER_SWEEP = 500;

export const SPLIT_COMMANDS = {
  SplitGroup({ slots, usage }, { split, incarnations }, { index }) {
    const isDue = slots.isParentOf(split) && split > slots.split && slots.last?.sweepFrom == null;
    if (!isDue) throw new StoreError('PRECONDITION_FAILED', { split, lastSplit: slots.split });
    slots.store({ split, index: rootIndexOf(index), incarnations, sweepFrom: ALL_RECORDS.from });
    usage.reload();
  },

  SweepGroup(state, { split, keys, next }) {
    const { last } = state.slots;
    if (last?.split !== split || last.sweepFrom === null) return;
    for (const key of keys) sweep(state, Buffer.from(key));
    state.slots.store({ ...last, sweepFrom: next });
  },
} satisfies Partial<IndexHandlers>;

/** Deletes a record if a split moved it away. Checks that itself, not trusting the command. */
function sweep({ records, slots, usage, outbox }: IndexState, key: Buffer): void {
  const content = records.get(key);
  if (content === null) return;
  const kind = kindOf(key);
  if (kind === 'n') usage.settle(key.toString('hex', 1));
  if (slots.ownsRecord(key, content)) return;
  if (kind === 'o') outbox.acknowledge(idOfEntryKey(key));
  else if (kind === 'N') usage.dropShare(key);
  else records.delete(key);
}

/**
 * Builds the next command to delete records that a split moved away; null when done. It lists their
 * keys, because a command cannot read ranges while it is applied. @throws StoreError STATE_CORRUPT
 */
export async function nextSweep({
  records,
  slots,
}: IndexState): Promise<IndexCommands['SweepGroup']['args'] | null> {
  const { last } = slots;
  if (last?.sweepFrom == null) return null;
  const range = records.range({ from: Buffer.from(last.sweepFrom), to: ALL_RECORDS.to }, null);
  const pairs = await range.next(RECORDS_PER_SWEEP).finally(() => range.close());
  const keys = pairs
    .filter(([key, content]) => kindOf(key) === 'n' || !slots.ownsRecord(key, content))
    .map(([key]) => key);
  const end = pairs.at(-1)?.[0];
  const next = end === undefined ? null : Buffer.concat([end, Buffer.of(0)]);
  return { split: last.split, keys, next };
}

function kindOf(key: Buffer): string {
  return key.toString('latin1', 0, 1);
}
