import { StoreError } from '@azimuth/common';
import { isUpgraded } from '@azimuth/proto';
import type { RootCommandName, RootCommands } from '@azimuth/proto';

import type { CommandContext } from './command-context';
import type { RootState } from './root-state';

type Args<Name extends RootCommandName> = RootCommands[Name]['args'];

/** Every watcher holds all documents, and its first answer is one message. */
const ALL_DOCUMENTS_LENGTH_MAX = 8 * 1024 * 1024;

export function setDocument(
  state: RootState,
  { name, document, expected }: Args<'SetDocument'>,
  { index }: CommandContext,
): null {
  // Older replicas refuse the unknown command in these words.
  if (!isUpgraded(state.map().settings))
    throw new StoreError('INVALID_ARGUMENT', { command: 'SetDocument' });
  if ((state.get('document', name)?.[1] ?? null) !== expected)
    throw new StoreError('PRECONDITION_FAILED', { document: name });
  if (document === null) {
    state.delete('document', name, index);
    return null;
  }
  let length = name.length + document.length;
  for (const [other, text] of state.all('document')) length += other.length + text.length;
  // Existing documents get more room, so that a key can always be disabled or rotated.
  if (length > ALL_DOCUMENTS_LENGTH_MAX / (expected === null ? 2 : 1)) {
    throw new StoreError('INVALID_ARGUMENT', { limit: 'size of all documents' });
  }
  state.put('document', name, [name, document], index);
  return null;
}

export function raiseApplyVersion(
  state: RootState,
  { applyVersion }: Args<'RaiseApplyVersion'>,
  { index }: CommandContext,
): null {
  const { settings } = state.map();
  if (applyVersion > (settings.applyVersion ?? 0))
    state.put('settings', '', { ...settings, applyVersion }, index);
  return null;
}
