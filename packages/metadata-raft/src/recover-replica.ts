/** Offline inspection and recovery of a stopped node. See docs/decisions/0029-recovery.md. */
import { join } from 'node:path';

import { decodeEntry, encodeEntry } from '@azimuth/catalog';
import { invalidArgument, required, silentLogger } from '@azimuth/common';
import type { Clock, FileSystem, MetadataPeer, Random } from '@azimuth/common';
import { indexGroupNames } from '@azimuth/placement';
import {
  decodeSkip,
  encodeConfiguration,
  groupsToRebuild,
  INITIAL_HARD_STATE,
  isConfigurationEntry,
  LogDisk,
  MemoryGroupLog,
  removeRebuildMark,
  SnapshotStore,
  staticConfiguration,
  Wal,
} from '@azimuth/raft';
import type { GroupLog, GroupWrite, SnapshotMark } from '@azimuth/raft';
import {
  COMMAND_VERSION,
  RECOVER,
  recoveryEpochOfTerm,
  TERMS_PER_RECOVERY,
} from '@azimuth/records';
import type { History, RecoverArgs, Recovery } from '@azimuth/records';

import { takeStateClosed } from './integrity/closed-state';
import { PEERS_FILE_NAME } from './membership/peer-list';
import {
  GROUP_COUNT_FILE_NAME,
  groupsIn,
  openSnapshots,
  quarantineReplica,
  readGroupCount,
  removeGroupFiles,
  snapshotDirectory,
} from './node-storage';

const COPY_BYTES = 8 * 1024 * 1024;

export interface StoppedReplica {
  /** The node's data directory, with its log and snapshots, or only snapshots. */
  readonly directory: string;
  /** Other stopped nodes' directories. Each Raft group is recovered from its newest replica. */
  readonly others?: readonly string[];
  /** How many index groups the cluster began with. Those from later splits are found on disk. */
  readonly indexGroups: number;
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
}

/** The last log position, committed or not, of one replica of a Raft group. */
export interface GroupEnd {
  readonly group: string;
  readonly directory: string;
  /** Directory of a discarded replica with a longer log of an older term: a possible fork. */
  readonly longerIn?: string;
  readonly index: number;
  /** The time of the last command; null when the log has none. */
  readonly timeMs: number | null;
  /** Time of the last `root` command on any node whose replica ends at this same entry. */
  readonly heardMs?: number | null;
  readonly recoveryEpoch: number;
  /** True when the node knows that it has lost entries, or that it differs from its peers. */
  readonly isDamaged: boolean;
  /** True if the newest snapshot has a corrupt file. */
  readonly isRotten?: boolean;
}

interface OpenGroup extends GroupEnd {
  readonly term: number;
  /** The newest snapshot, if it ends at an entry that the log lacks. The log restarts from it. */
  readonly snapshot: SnapshotMark | null;
  readonly log: GroupLog;
  readonly snapshots: SnapshotStore;
}

interface OpenDirectory {
  readonly directory: string;
  /** Null when the directory has no log. */
  readonly wal: Wal | null;
}

/**
 * Returns each Raft group's last log position, `root` first. It verifies the newest snapshots and
 * changes no file.
 *
 * @throws StoreError INVALID_ARGUMENT if a group is found in no directory, or if its newest copy is
 *   in one of `replica.others` and corrupt; STATE_CORRUPT
 */
export function inspectReplica(replica: StoppedReplica): Promise<readonly GroupEnd[]> {
  return withLogsOf(replica.files, [replica.directory, ...(replica.others ?? [])], (all) =>
    newestEnds(replica, all, true),
  );
}

async function hasCorruption(snapshots: SnapshotStore): Promise<boolean> {
  for (const file of snapshots.newest?.files ?? [])
    if (!(await snapshots.isSound(file).catch(() => false))) return true;
  return snapshots.isCorrupt;
}

/**
 * Disaster recovery: makes `node` the only voter of all Raft groups, and returns the root log's new
 * position. It only appends to a log, unless another stopped node (`replica.others`) has a newer
 * one to copy. The node must not start before this resolves. After a crash, call this again with a
 * higher `recovery.epoch`.
 *
 * @throws StoreError as {@link inspectReplica}; DISK_FULL, DISK_FENCED
 */
export async function recoverReplica(
  replica: StoppedReplica,
  node: MetadataPeer,
  recovery: Recovery,
): Promise<History> {
  const { directory, files, random } = replica;
  const disk = await LogDisk.create(files, join(directory, 'log'));
  const incarnation = random.bytes(16).toString('hex');
  const { wal } = await Wal.open({ disk, whenEmpty: 'join', incarnation });
  try {
    await withLogsOf(files, replica.others ?? [], (others) =>
      copyNewerGroups(replica, wal, others),
    );
    const groups = await newestEnds(replica, [{ directory, wal }]);
    // Remove the clean-shutdown marker, so that the state machines are rebuilt. One that has
    // applied past the end of a damaged log would skip the new entries that reuse those indexes.
    if (groups.some(({ isDamaged }) => isDamaged)) takeStateClosed(files, directory);
    const voter = { ...node, incarnation: wal.incarnation, state: 'voter', mayLead: true } as const;
    const writes = groups.map((end) =>
      recoveryWrite(end, { group: end.group, recovery, node: voter }, random),
    );
    await wal.write(writes);
    for (const group of await groupsToRebuild(disk)) await removeRebuildMark(disk, group);
    for (const name of [PEERS_FILE_NAME, GROUP_COUNT_FILE_NAME])
      files.rmSync(join(directory, name), { force: true });
    const index = (groups[0]?.index ?? 0) + 1;
    // A term's random `id` tells it from a term of the same number in a diverged log. It is
    // assigned only once the node runs. Until then it is empty, which matches any id.
    return { epochs: [{ term: firstTermOf(recovery), index, id: '', startedMs: 0 }], index };
  } finally {
    await wal.close();
  }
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

/** Runs `work` with each directory's WAL opened read-only. */
async function withLogsOf<Result>(
  files: FileSystem,
  directories: readonly string[],
  work: (all: readonly OpenDirectory[]) => Promise<Result>,
): Promise<Result> {
  const all: OpenDirectory[] = [];
  try {
    for (const directory of directories)
      all.push({
        directory,
        wal: await Wal.read(new LogDisk(files, join(directory, 'log'), { isReadOnly: true })),
      });
    return await work(all);
  } finally {
    for (const { wal } of all) await wal?.close();
  }
}

/**
 * Picks each Raft group's most up-to-date replica (Raft paper, 5.4.1), `root` first. Ties go to an
 * intact replica, then to our own.
 */
async function newestEnds(
  replica: StoppedReplica,
  all: readonly OpenDirectory[],
  verifiesSnapshots = false,
): Promise<OpenGroup[]> {
  const ends: OpenGroup[] = [];
  for (const each of all) {
    // Skip verification if there is no WAL: a backup restore just wrote and verified these files.
    const isRead = verifiesSnapshots && each.wal !== null;
    for (const end of await endsIn(each, replica))
      ends.push({ ...end, isRotten: isRead && (await hasCorruption(end.snapshots)) });
  }
  const harm = (end: GroupEnd): number => Number(end.isDamaged) + Number(end.isRotten);
  const counts = all.map(({ directory }) => requireGroupCount(replica.files, directory));
  const names = indexGroupNames(Math.max(replica.indexGroups, ...counts));
  const best = ends.toSorted((a, b) => b.term - a.term || b.index - a.index || harm(a) - harm(b));
  const groups = [...new Set(['root', ...names, ...ends.map(({ group }) => group)])];
  const found = groups.map((group) => best.find((end) => end.group === group && end.index > 0));
  const corrupt = found.find(
    (end) => end?.isRotten === true && end.directory !== replica.directory,
  );
  if (corrupt !== undefined) {
    const reason = `the snapshot of ${corrupt.group} in ${corrupt.directory} is corrupt`;
    throw invalidArgument(
      reason,
      'leave that directory out, recover on its server, or restore a backup',
    );
  }
  const missing = groups.filter((_, at) => found[at] === undefined);
  if (missing.length === 0)
    return found.map((end) => withRival(withHeard(required(end, 'end'), ends), ends));
  throw invalidArgument(
    `this replica has nothing of the group ${missing.join(', ')}`,
    'add the metadata of other servers with --from, recover on another server, or restore a backup',
  );
}

function withHeard(end: OpenGroup, ends: readonly OpenGroup[]): OpenGroup {
  const directories = ends
    .filter(
      ({ group, term, index }) => group === end.group && term === end.term && index === end.index,
    )
    .map(({ directory }) => directory);
  const times = ends
    .filter(({ group, directory }) => group === 'root' && directories.includes(directory))
    .flatMap(({ timeMs }) => timeMs ?? []);
  return { ...end, heardMs: times.length === 0 ? null : Math.max(...times) };
}

function withRival(end: OpenGroup, ends: readonly OpenGroup[]): OpenGroup {
  const rival = ends.find(({ group, index }) => group === end.group && index > end.index);
  return rival === undefined ? end : { ...end, longerIn: rival.directory };
}

function requireGroupCount(files: FileSystem, directory: string): number {
  const count = readGroupCount(files, directory);
  if (!Number.isNaN(count)) return count;
  const reason = `${join(directory, GROUP_COUNT_FILE_NAME)} is corrupt`;
  throw invalidArgument(reason, 'write the number of index groups into it');
}

async function endsIn(
  { directory, wal }: OpenDirectory,
  { files, random }: StoppedReplica,
): Promise<OpenGroup[]> {
  const marked = await groupsToRebuild(
    new LogDisk(files, join(directory, 'log'), { isReadOnly: true }),
  );
  // Include Raft groups whose local replica was deleted, because they still exist on other nodes.
  const known = wal?.groups() ?? [];
  const ends: OpenGroup[] = [];
  // After a restore, a Raft group has a snapshot but no log.
  for (const group of new Set([...known, ...groupsIn(files, directory, 'snapshots')])) {
    const disk = new LogDisk(files, snapshotDirectory(directory, group), { isReadOnly: true });
    const snapshots = await SnapshotStore.open(disk, random);
    const newest = wal?.isDropped(group) === true ? null : snapshots.newest;
    if (newest === null && !known.includes(group)) continue;
    const log = wal?.group(group) ?? new MemoryGroupLog();
    const end = endOf(log, newest);
    const isDamaged = end.isDamaged || marked.has(group);
    ends.push({ ...end, group, directory, isDamaged, log, snapshots });
  }
  return ends;
}

async function copyNewerGroups(
  replica: StoppedReplica,
  wal: Wal,
  others: readonly OpenDirectory[],
): Promise<void> {
  const { directory, files, clock } = replica;
  const ends = await newestEnds(replica, [{ directory, wal }, ...others], others.length > 0);
  const foreign = ends.filter((end) => end.directory !== directory);
  if (foreign.length === 0) return;
  quarantineReplica({ dataDirectory: directory, files, clock, logger: silentLogger });
  takeStateClosed(files, directory);
  for (const end of foreign) await copyGroup(end, replica, wal);
}

/** Overwrites our replica of a Raft group with `end`, a newer replica. Safe to rerun. */
async function copyGroup(end: OpenGroup, replica: StoppedReplica, ours: Wal): Promise<void> {
  const { directory, files } = replica;
  const { group, log, snapshots } = end;
  const { newest } = snapshots;
  const { index = 0, term = 0 } = newest ?? {};
  if (index < log.snapshotIndex())
    throw invalidArgument(`${end.directory} has lost the snapshot of ${group}`, 'leave it out');
  await ours.drop(group);
  await removeGroupFiles(files, directory, group);
  if (newest !== null) {
    const store = await openSnapshots(replica, directory, group);
    const kept = new Map(snapshots.filesOf(newest).map((file) => [file.name, file]));
    await store.add(newest, (file) => required(kept.get(file.name), 'file').read());
  }
  const configuration = required(newest?.configuration ?? log.snapshotConfiguration(), 'members');
  const start = { hardState: log.hardState(), snapshot: { index, term, configuration } };
  await ours.write([{ group, ...start, entries: [] }]);
  for (let next = index + 1; next <= end.index;) {
    const entries = log.entries(next, end.index + 1, COPY_BYTES);
    await ours.write([{ group, hardState: null, snapshot: null, entries }]);
    next += entries.length;
  }
}

function endOf(
  log: GroupLog,
  newest: SnapshotMark | null,
): Omit<OpenGroup, 'group' | 'directory' | 'log' | 'snapshots'> {
  const isReplaced =
    newest !== null && newest.index > log.snapshotIndex() && log.term(newest.index) !== newest.term;
  const snapshot = isReplaced
    ? { index: newest.index, term: newest.term, configuration: newest.configuration }
    : null;
  const index = snapshot?.index ?? log.lastIndex();
  const { currentTerm, repairIndex } = log.hardState();
  return {
    index,
    term: snapshot?.term ?? log.term(index) ?? 0,
    timeMs: snapshot === null ? lastCommandMs(log) : null,
    recoveryEpoch: recoveryEpochOfTerm(Math.max(currentTerm, snapshot?.term ?? 0)),
    isDamaged: repairIndex > 0,
    snapshot,
  };
}

/** Returns the timestamp of the log's last command other than `RECOVER`; null if there is none. */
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
