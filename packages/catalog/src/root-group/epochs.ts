import { EPOCHS_MAX } from '@azimuth/records';
import type { Command, Epoch } from '@azimuth/records';

const ID_LENGTH = 16;

/**
 * Records an applied entry's Raft term in `epochs`. A term's first command gives it a random id.
 */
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
