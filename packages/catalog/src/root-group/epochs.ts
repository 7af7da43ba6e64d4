import { EPOCHS_MAX } from '@azimuth/records';
import type { Command, Epoch } from '@azimuth/records';

const ID_LENGTH = 16;

/** Updates the list of recent Raft terms for an applied entry. Returns `epochs` if unchanged. */
export function epochsAfter(
  epochs: readonly Epoch[],
  { term, index }: Pick<Epoch, 'term' | 'index'>,
  command: Pick<Command, 'commandId'> | undefined,
  nowMs: number,
): readonly Epoch[] {
  const last = epochs.at(-1);
  const id = command?.commandId.slice(0, ID_LENGTH) ?? '';
  const startedMs = id === '' ? 0 : nowMs;
  if (last?.term !== term) return [...epochs, { term, index, id, startedMs }].slice(-EPOCHS_MAX);
  if (last.id !== '' || id === '') return epochs;
  return epochs.with(-1, { term, index: last.index, id, startedMs });
}
