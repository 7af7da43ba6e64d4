/**
 * Each forced recovery of the metadata, or restore of it from a backup, begins a recovery epoch
 * with its own range of Raft terms. See docs/decisions/0029-recovery.md.
 */
import type { DocumentKind } from './document-kind';
import type { History, LogPosition } from './history-records';
import type { MetadataNodeEntry } from './metadata-records';

export const TERMS_PER_RECOVERY = 1e9;
/**
 * A disaster recovery may lose log entries that issued version ids and event positions. To reuse
 * none, it advances their counters by this much: 115 days' worth at 10,000 per second.
 */
export const SERIALS_PER_RECOVERY = 1e11;
/** Limit on disaster recoveries: each uses up 1e11 values of the 45-bit version id counter. */
export const RECOVERY_EPOCH_MAX = 200;

/** The command that marks a disaster recovery. Written offline into a Raft log, never proposed. */
export const RECOVER = 'Recover';
/** The document kind under which the root Raft group stores the state of disaster recovery. */
export const RECOVERY = 'recovery' as DocumentKind<Recovery>;
/** While the root Raft group has a document of this name, background deletion is suspended. */
export const DELETION_HOLD = `${RECOVERY}/hold`;
export const LAST_RECOVERY = `${RECOVERY}/last`;

/** The last log entry that a disaster recovery kept for one Raft group. Later ones are lost. */
export interface KeptPoint {
  readonly group: string;
  readonly index: number;
  /** Wall-clock time of the Raft entry at `index`; 0 when unknown. */
  readonly timeMs: number;
}

/** The last entry of the `root` Raft group that `server` saw, but a disaster recovery lost. */
export interface LostHistory {
  readonly server: string;
  readonly index: number;
  readonly timeMs: number;
}

export interface Recovery {
  readonly epoch: number;
  readonly recoveredMs: number;
  /** The server from whose replica the cluster was recovered. */
  readonly server: string;
  /** The name of the restored backup; null for a recovery from a replica. */
  readonly backup: string | null;
  /** For each Raft group, `root` first, the last log entry that this disaster recovery kept. */
  readonly points: readonly KeptPoint[];
  /** Evidence that log entries existed beyond those recovered; null if there is none. */
  readonly lost: LostHistory | null;
}

export interface RecoverArgs {
  readonly group: string;
  readonly recovery: Recovery;
  /** The Raft group's only voter after the recovery. */
  readonly node: MetadataNodeEntry;
}

export function recoveryEpochOfTerm(term: number): number {
  return Math.floor(term / TERMS_PER_RECOVERY);
}

export function recoveryEpochOf({ epochs }: History): number {
  return recoveryEpochOfTerm(epochs.at(-1)?.term ?? 0);
}

/**
 * Returns a log entry's serial: its index plus an offset for each disaster recovery. Version ids,
 * map versions and revisions use it, because a recovery reuses the indexes of lost entries.
 */
export function serialOf({ term, index }: LogPosition): number {
  return recoveryEpochOfTerm(term) * SERIALS_PER_RECOVERY + index;
}

/** Inverts `serialOf`. Only for the root log, whose indexes stay below `SERIALS_PER_RECOVERY`. */
export function rootIndexOf(serial: number): number {
  return serial % SERIALS_PER_RECOVERY;
}

/**
 * Records that a disaster recovery lost the root Raft log entry `seen`. Changes nothing unless
 * `seen` is newer than both the last recovered entry and the lost entry already on record.
 */
export function withLostHistory(recovery: Recovery, seen: LostHistory | null): Recovery {
  const knownMs = Math.max(recovery.points[0]?.timeMs ?? 0, recovery.lost?.timeMs ?? 0);
  return seen !== null && seen.timeMs > knownMs ? { ...recovery, lost: seen } : recovery;
}
