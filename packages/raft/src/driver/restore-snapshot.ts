import { StoreError } from '@azimuth/common';
import type { SnapshotManifest } from '@azimuth/records';

import type { SnapshotStore } from '../snapshot/snapshot-store';
import type { StateMachine } from './state-machine';

/**
 * Replaces the state of a Raft group by a snapshot.
 *
 * @throws StoreError STATE_CORRUPT, also if the restored state is not at the manifest's log index
 */
export async function restoreSnapshot(
  stateMachine: StateMachine,
  store: SnapshotStore,
  manifest: SnapshotManifest,
): Promise<void> {
  await stateMachine.restore(store.filesOf(manifest));
  const [index, found] = [manifest.index, stateMachine.lastApplied()];
  if (found === index) return;
  throw new StoreError('STATE_CORRUPT', { snapshot: 'lacks records', index, found });
}
