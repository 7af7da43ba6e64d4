import { regionStateOf } from '@azimuth/placement';
import { DELETION_HOLD, LAST_RECOVERY, withLostHistory } from '@azimuth/records';
import type { RecoverArgs, Recovery } from '@azimuth/records';

import { SYSTEM } from './root-quotas';
import type { RootState } from './root-state';
import { restartScans } from './scan-commands';

/** Disaster recovery adds this to counters, so ids issued by lost log entries are not reused. */
const COUNTS_PER_RECOVERY = 1e6;

/** Disaster recovery: makes `node` the only metadata node, and advances id and epoch counters. */
export function recoverRoot(
  state: RootState,
  { recovery, node }: RecoverArgs,
  nowMs: number,
): void {
  const gap = (recovery.epoch - state.counters.recoveryEpoch) * COUNTS_PER_RECOVERY;
  state.counters.lastPgId += gap;
  for (const lease of [...state.all('lease')]) {
    state.put('lease', lease.name, { ...lease, epoch: lease.epoch + gap, expiresMs: 0 });
  }
  const region = regionStateOf({ regionState: state.get('region', '') });
  state.put('region', '', { ...region, epoch: region.epoch + gap });

  for (const { nodeId } of state.metadataNodes()) state.delete('metadata', nodeId);
  state.put('metadata', node.nodeId, node);
  // Mark all storage nodes down until they register with the recovered cluster.
  for (const each of [...state.all('node')]) {
    const down = { state: 'down', downSinceMs: nowMs, recoveryEpoch: recovery.epoch } as const;
    state.put('node', each.nodeId, { ...each, ...down });
  }
  // Rewrite the settings to send watchers the full map: theirs may have changes that are now lost.
  state.put('settings', '', state.map().settings);

  restartScans(state);

  const report = JSON.stringify(withUnfinished(state, recovery));
  state.put('document', LAST_RECOVERY, [LAST_RECOVERY, report, SYSTEM]);
  state.put('document', DELETION_HOLD, [DELETION_HOLD, 'true', SYSTEM]);
}

/** If the previous disaster recovery was never finished, adds its data loss to the new report. */
function withUnfinished(state: RootState, recovery: Recovery): Recovery {
  const text = state.get('document', LAST_RECOVERY)?.[1];
  if (text === undefined || state.get('document', DELETION_HOLD) === null) return recovery;
  const earlier = JSON.parse(text) as Recovery;
  const points = recovery.points.map((point) => {
    const before = earlier.points.find(({ group }) => group === point.group);
    return before !== undefined && before.timeMs < point.timeMs ? before : point;
  });
  return withLostHistory({ ...recovery, points }, earlier.lost);
}
