/** Work on the replica of a stopped node. See docs/decisions/0029-recovery.md. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { invalidArgument } from '@azimuth/common';
import type { MetadataPeer, Random } from '@azimuth/common';
import {
  COMMAND_VERSION,
  RECOVER,
  recoveryEpochOfTerm,
  TERMS_PER_RECOVERY,
} from '@azimuth/records';
import type { History, RecoverArgs, Recovery } from '@azimuth/records';

import { encodeConfiguration, isConfigurationEntry } from '../core/configuration-entry';
import { staticConfiguration } from '../core/membership';
import { INITIAL_HARD_STATE } from '../core/ready';
import type { SnapshotMark } from '../core/ready';
import { openFileLogDisk } from '../disk/file-log-disk';
import type { LogDisk } from '../disk/log-disk';
import { groupsToRebuild, removeRebuildMark } from '../driver/rebuild-marks';
import { decodeSkip } from '../driver/skipped-entries';
import type { GroupLog, GroupWrite } from '../log/log-storage';
import { Wal } from '../log/wal';
import { decodeEntry, encodeEntry } from '../state-machine/entry-codec';
import { takeStateClosed } from './integrity/closed-state';
import { PEERS_FILE_NAME } from './membership/peer-book';
import { groupsIn, openSnapshots } from './node-storage';

export interface StoppedReplica {
  /** It has the log and the snapshots of a node, or only snapshots. */
  readonly directory: string;
  /** At the founding. The replica must have these, and knows the others by itself. */
  readonly indexGroups: number;
  readonly random: Random;
}

/** The end of what a replica has of one group, committed or not. */
export interface GroupEnd {
  readonly group: string;
  readonly index: number;
  /** The time of the last command; null when the log has none. */
  readonly timeMs: number | null;
  readonly recoveryEpoch: number;
  /** True when the node knows that it has lost entries, or that it differs from its peers. */
  readonly isDamaged: boolean;
}

interface OpenGroup extends GroupEnd {
  /** Set when the newest snapshot replaces the log. */
  readonly snapshot: SnapshotMark | null;
}

/**
 * Returns the end of each group, `root` first. It repairs a torn log, as every start does.
 *
 * @throws StoreError INVALID_ARGUMENT when the replica has nothing of a group; STATE_CORRUPT
 */
export function inspectReplica(replica: StoppedReplica): Promise<readonly GroupEnd[]> {
  return withLog(replica, (groups) => Promise.resolve(groups));
}

/**
 * Makes `node` the only voter of all groups, in the epoch of `recovery`. It only appends to the
 * logs, so it takes the same time at any size. The node must not start before this has resolved.
 * After a crash, call it again with a higher epoch. Returns the new history of `root`.
 *
 * @throws StoreError as {@link inspectReplica}; DISK_FULL, DISK_FENCED
 */
export function recoverReplica(
  replica: StoppedReplica,
  node: MetadataPeer,
  recovery: Recovery,
): Promise<History> {
  const { directory, random } = replica;
  return withLog(replica, async (groups, wal, disk) => {
    // The state may be ahead of a damaged log, and would then pass over the new entries.
    if (groups.some(({ isDamaged }) => isDamaged)) takeStateClosed(directory);
    const { incarnation } = wal;
    const voter = { ...node, incarnation, state: 'voter', mayLead: true } as const;
    const writes = groups.map((end) =>
      recoveryWrite(end, { group: end.group, recovery, node: voter }, random),
    );
    await wal.write(writes);
    for (const group of await groupsToRebuild(disk)) await removeRebuildMark(disk, group);
    rmSync(join(directory, PEERS_FILE_NAME), { force: true });
    const index = (groups[0]?.index ?? 0) + 1;
    // An epoch without an id matches the one that the node derives from these entries.
    return { epochs: [{ term: firstTermOf(recovery), index, id: '', startedMs: 0 }], index };
  });
}

function recoveryWrite(
  { group, index, snapshot }: OpenGroup,
  args: RecoverArgs,
  random: Random,
): GroupWrite {
  const term = firstTermOf(args.recovery);
  const { recoveredMs: issuedMs } = args.recovery;
  const commandId = random.bytes(16).toString('hex');
  const command = { version: COMMAND_VERSION, name: RECOVER, commandId, issuedMs, args };
  const entries = [
    encodeEntry(issuedMs, command),
    encodeConfiguration(staticConfiguration([args.node.nodeId])),
  ].map((data, at) => ({ index: index + 1 + at, term, data }));
  return { group, hardState: { ...INITIAL_HARD_STATE, currentTerm: term }, snapshot, entries };
}

function firstTermOf({ epoch }: Recovery): number {
  return epoch * TERMS_PER_RECOVERY;
}

async function withLog<Result>(
  { directory, indexGroups, random }: StoppedReplica,
  work: (groups: readonly OpenGroup[], wal: Wal, disk: LogDisk) => Promise<Result>,
): Promise<Result> {
  const disk = await openFileLogDisk(join(directory, 'log'));
  const incarnation = random.bytes(16).toString('hex');
  const { wal } = await Wal.open({ disk, whenEmpty: 'join', incarnation });
  try {
    const marked = await groupsToRebuild(disk);
    const groups: OpenGroup[] = [];
    const founded = Array.from({ length: indexGroups }, (_, n) => `index-${n}`);
    const known = new Set(['root', ...founded, ...wal.groups()]);
    // After a restore, only its snapshot tells of a group that has split off.
    for (const group of new Set([...known, ...groupsIn(directory, 'snapshots')])) {
      const { newest } = await openSnapshots(directory, group);
      if (newest === null && !known.has(group)) continue;
      const end = endOf(group, wal.group(group), newest);
      groups.push({ ...end, isDamaged: end.isDamaged || marked.has(group) });
    }
    return await work(groups, wal, disk);
  } finally {
    await wal.close();
  }
}

function endOf(group: string, log: GroupLog, newest: SnapshotMark | null): OpenGroup {
  const isReplaced =
    newest !== null && newest.index > log.snapshotIndex() && log.term(newest.index) !== newest.term;
  const snapshot = isReplaced
    ? { index: newest.index, term: newest.term, configuration: newest.configuration }
    : null;
  const index = snapshot?.index ?? log.lastIndex();
  if (index === 0) {
    throw invalidArgument(
      `this replica has nothing of the group ${group}`,
      'recover on another server, or restore a backup',
    );
  }
  const { currentTerm, repairIndex } = log.hardState();
  return {
    group,
    index,
    timeMs: snapshot === null ? lastCommandMs(log) : null,
    recoveryEpoch: recoveryEpochOfTerm(Math.max(currentTerm, snapshot?.term ?? 0)),
    isDamaged: repairIndex > 0,
    snapshot,
  };
}

/** Passes over the command of a recovery that was interrupted. */
function lastCommandMs(log: GroupLog): number | null {
  for (let index = log.lastIndex(); index > log.snapshotIndex(); index -= 1) {
    const [entry] = log.entries(index, index + 1, 0);
    if (entry === undefined || entry.data.length === 0) continue;
    if (isConfigurationEntry(entry.data) || decodeSkip(entry) !== null) continue;
    const { nowMs, command } = decodeEntry(entry.data);
    if (command.name !== RECOVER) return nowMs;
  }
  return null;
}
