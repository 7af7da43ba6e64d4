/**
 * A recovery or a restore begins a new recovery epoch. See docs/decisions/0029-recovery.md.
 *
 * Each epoch has its own range of Raft terms. So every log, vote and history names its epoch.
 */
import type { DocumentKind } from './document-kind';
import type { History, LogPosition } from './history-records';
import type { MetadataNodeEntry } from './metadata-records';

export const TERMS_PER_RECOVERY = 1e9;
/** More than a lost history can have: 10,000 entries a second for 115 days. */
export const SERIALS_PER_RECOVERY = 1e11;
/** A version id holds a serial of at most 45 bits. */
export const RECOVERY_EPOCH_MAX = 200;

/** No client can propose this command. It is written into the log of a stopped node. */
export const RECOVER = 'Recover';
/** The root document `last` describes the latest recovery. */
export const RECOVERY = 'recovery' as DocumentKind<Recovery>;
/** While this root document exists, nothing is deleted in the background. */
export const DELETION_HOLD = `${RECOVERY}/hold`;
export const LAST_RECOVERY = `${RECOVERY}/last`;

/** The end of what a group has kept. Its later changes are lost. */
export interface KeptPoint {
  readonly group: string;
  readonly index: number;
  /** 0 when unknown. */
  readonly timeMs: number;
}

/** The last entry of `root` that a server has seen in the history that was given up. */
export interface LostHistory {
  readonly server: string;
  readonly index: number;
  readonly timeMs: number;
}

export interface Recovery {
  readonly epoch: number;
  readonly recoveredMs: number;
  /** The server whose replica went on. */
  readonly server: string;
  /** The name of the restored backup; null for a recovery from a replica. */
  readonly backup: string | null;
  /** `root` comes first. */
  readonly points: readonly KeptPoint[];
  /** Null while no server is known to have seen more than `root` has kept. */
  readonly lost: LostHistory | null;
}

/** The arguments of {@link RECOVER}. */
export interface RecoverArgs {
  readonly group: string;
  readonly recovery: Recovery;
  /** The only voter from now on. */
  readonly node: MetadataNodeEntry;
}

export function recoveryEpochOfTerm(term: number): number {
  return Math.floor(term / TERMS_PER_RECOVERY);
}

export function recoveryEpochOf({ epochs }: History): number {
  return recoveryEpochOfTerm(epochs.at(-1)?.term ?? 0);
}

/**
 * Returns the number of an entry in version ids, map versions and revisions. It is the log index,
 * with a jump at each recovery, because the lost history has used the next indexes.
 */
export function serialOf({ term, index }: LogPosition): number {
  return recoveryEpochOfTerm(term) * SERIALS_PER_RECOVERY + index;
}

/** The inverse of {@link serialOf} for `root`, whose log stays far below one jump. */
export function rootIndexOf(serial: number): number {
  return serial % SERIALS_PER_RECOVERY;
}

/** Notes `seen` if it is later than all that the recovery has kept or knows to be lost. Pure. */
export function withLostHistory(recovery: Recovery, seen: LostHistory | null): Recovery {
  const knownMs = Math.max(recovery.points[0]?.timeMs ?? 0, recovery.lost?.timeMs ?? 0);
  return seen !== null && seen.timeMs > knownMs ? { ...recovery, lost: seen } : recovery;
}
