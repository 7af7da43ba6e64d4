/**
 * Each disaster recovery or restore begins a recovery epoch with its own range of Raft terms, so a
 * term reveals its epoch. See docs/decisions/0029-recovery.md.
 */
import type { DocumentKind } from './document-kind';
import type { History, LogPosition } from './history-records';
import type { MetadataNodeEntry } from './metadata-records';

export const TERMS_PER_RECOVERY = 1e9;
/** Size of each recovery epoch's range of entry serials: 10,000 entries/s for 115 days. */
export const SERIALS_PER_RECOVERY = 1e11;
/** Limit on disaster recoveries. Each uses a range of the 45-bit entry numbers in version ids. */
export const RECOVERY_EPOCH_MAX = 200;

/** The command that begins a recovery epoch. Written offline into a log, never proposed. */
export const RECOVER = 'Recover';
/** The kind of the root group's document, named `last`, about the latest disaster recovery. */
export const RECOVERY = 'recovery' as DocumentKind<Recovery>;
/** While this root document exists, nothing is deleted in the background. */
export const DELETION_HOLD = `${RECOVERY}/hold`;
export const LAST_RECOVERY = `${RECOVERY}/last`;

/** The last log entry of a Raft group that survived a recovery. Later changes are lost. */
export interface KeptPoint {
  readonly group: string;
  readonly index: number;
  /** Wall-clock time of the last surviving entry; 0 when unknown. */
  readonly timeMs: number;
}

/** The last root log entry that a server is known to have seen, but a disaster recovery lost. */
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
  /** The last surviving log entry of each Raft group, `root` first. */
  readonly points: readonly KeptPoint[];
  /** Evidence of lost entries; null while no server is known to have seen more than survived. */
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

/** Inverts `serialOf` for the root log, whose indexes stay far below `SERIALS_PER_RECOVERY`. */
export function rootIndexOf(serial: number): number {
  return serial % SERIALS_PER_RECOVERY;
}

/** Adds the log position `seen` to a recovery report as lost, if it is the latest known. Pure. */
export function withLostHistory(recovery: Recovery, seen: LostHistory | null): Recovery {
  const knownMs = Math.max(recovery.points[0]?.timeMs ?? 0, recovery.lost?.timeMs ?? 0);
  return seen !== null && seen.timeMs > knownMs ? { ...recovery, lost: seen } : recovery;
}
