/** Creates the first local replica of a Raft group that splits off from another. */
import { TERMS_PER_RECOVERY } from '@azimuth/records';
import type { SnapshotManifest } from '@azimuth/records';

import { configurationRecord } from '../core/configuration-entry';
import { staticConfiguration } from '../core/membership';
import type { Entry } from '../core/message';
import { INITIAL_HARD_STATE } from '../core/ready';
import type { SnapshotMark } from '../core/ready';
import type { GroupLog, GroupWrite } from '../log/log-storage';
import type { KeptFile } from '../snapshot/state-files';

const EMPTY = { index: 0, term: 0, configuration: configurationRecord(staticConfiguration([])) };

/** The snapshot of a splitting Raft group from which its new child group starts. */
export interface ChildSeed {
  readonly manifest: SnapshotManifest;
  readonly files: readonly KeptFile[];
  /** The id of each voter's WAL at the split. A node that loses its disk gets a new WAL id. */
  readonly incarnations: readonly string[];
  /** The new Raft group's first log entries after the snapshot. See {@link recoveryEntries}. */
  readonly entries: readonly Entry[];
}

/**
 * Returns the first WAL write of a Raft group created by a split. If `snapshot` is null, the
 * replica starts with no voters configured, so it cannot become leader with its empty state.
 *
 * @param isKnownLog true if this node still has the WAL that it had at the split. A node that has
 *   lost its disk since may have forgotten a vote in the new group, and so must abstain.
 */
export function firstWriteOf(
  group: string,
  log: GroupLog,
  snapshot: SnapshotMark | null,
  { isKnownLog, entries }: { readonly isKnownLog: boolean; readonly entries: readonly Entry[] },
): GroupWrite {
  const { index, term, configuration } = snapshot ?? EMPTY;
  // This node may have hosted the group before and dropped it, or have lost its disk. Keep the hard
  // state that the WAL has for the group, so that the node cannot vote twice in one term.
  const before = isKnownLog ? INITIAL_HARD_STATE : log.hardState();
  const currentTerm = entries.at(-1)?.term ?? term;
  const hardState =
    currentTerm > before.currentTerm ? { ...before, currentTerm, votedFor: null } : before;
  return { group, hardState, snapshot: { index, term, configuration }, entries };
}

/**
 * Returns the log entries that a new Raft group inherits when it is split off at `index` of `log`.
 * These are the membership changes that a disaster recovery appended before the split was applied,
 * renumbered to follow `index`. Without them, the new group would have the lost nodes as voters.
 */
export function recoveryEntries(log: GroupLog, index: number): Entry[] {
  const entries: Entry[] = [];
  for (let at = index + 1; at <= log.lastIndex(); at += 1) {
    if ((log.term(at) ?? 1) % TERMS_PER_RECOVERY === 0) entries.push(...log.entries(at, at + 1, 0));
  }
  return entries.map((entry, at) => ({ ...entry, index: index + 1 + at }));
}
