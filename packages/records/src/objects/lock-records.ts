import { createHash } from 'node:crypto';

export const RETENTION_MODES = ['GOVERNANCE', 'COMPLIANCE'] as const;

/** Protects a version until a time. Only GOVERNANCE can be bypassed (O-12, O-13). */
export interface Retention {
  readonly mode: (typeof RETENTION_MODES)[number];
  /** The retain-until date; 0 while `eventHold` is on and no client has set a date. */
  readonly untilMs: number;
  readonly eventHold?: EventHold;
}

export const PERIOD_UNITS = ['Days', 'Years'] as const;
export const PERIOD_DAYS_MAX = 36_500;

/** An Object Lock retention period, in days or years as the client gave it. */
export interface LockPeriod {
  readonly unit: (typeof PERIOD_UNITS)[number];
  readonly count: number;
}

/** Object Lock that protects a version until released, and for a set period after that (O-28). */
export interface EventHold extends LockPeriod {
  readonly isOn: boolean;
  /** When this `EventHold` last changed. If regions disagree, the latest change wins. */
  readonly changedMs: number;
}

/**
 * A counter for each region that has placed a legal hold. The hold is on while any counter is odd.
 * A release makes the odd counters even, and regions merge by the maximum. So a release ends only
 * the holds that its region has seen: an observed-remove flag (Shapiro et al., "A comprehensive
 * study of Convergent and Commutative Replicated Data Types", 2011, section 3.3.5).
 */
export type LegalHold = Readonly<Record<string, number>>;

/** Most regions that can place a legal hold on one replicated version. */
export const HOLD_REGIONS_MAX = 32;

export interface VersionLock {
  readonly retention?: Retention | undefined;
  readonly legalHold?: LegalHold | undefined;
}

/** The retention of a new version that has none. It counts from the version's creation (O-10). */
export interface DefaultRetention {
  readonly mode: Retention['mode'];
  /** The default retention period; 0 for none. */
  readonly periodMs: number;
  readonly eventHold?: LockPeriod | undefined;
}

/** The caller of a command that Object Lock can reject. */
export interface Actor {
  /** Who made the request: the caller's ARN, or `lifecycle` for a lifecycle rule. */
  readonly name: string;
  /** True if the caller sent `x-amz-bypass-governance-retention` and is permitted to (O-12). */
  readonly bypassesGovernance: boolean;
  /** The bucket owner's daily quota of Object Lock changes, which bounds audit log growth. */
  readonly allowance?: TrailAllowance;
}

/** How many entries an account may add to one index group's Object Lock audit log in a day. */
export interface TrailAllowance {
  readonly account: string;
  readonly entriesPerDay: number;
}

/** An audit record of an Object Lock decision, or of purging a deleted but recoverable version. */
export interface LockDecision {
  readonly timeMs: number;
  readonly bucketId: string;
  readonly key: string;
  readonly versionId: string;
  readonly action: 'create' | 'change' | 'delete' | 'purge';
  readonly isAllowed: boolean;
  readonly actor: Omit<Actor, 'allowance'>;
  /** The lock before the action. Keeps only one region's legal hold, an active one if any. */
  readonly before: VersionLock;
  /** The retention and legal hold that the audited action asked for. Empty for `delete`. */
  readonly after: VersionLock;
  /** Denied attempts on the version since its last change. Absent while each is still logged. */
  readonly refusals?: number;
}

/** A disaster recovery in the Object Lock audit log. Changes after `keptUntilMs` may be lost. */
export interface LockTrailRecovery {
  readonly timeMs: number;
  readonly action: 'recover';
  readonly recoveryEpoch: number;
  readonly server: string;
  /** The name of the backup that was restored; null if a surviving Raft replica was used. */
  readonly backup: string | null;
  readonly keptUntilMs: number;
}

/** An entry of an index group's lock trail, the hash-chained Object Lock audit log. */
export interface LockTrailEntry {
  /** A {@link LockDecision} or {@link LockTrailRecovery}, as the exact JSON text that is hashed. */
  readonly decision: string;
  readonly hash: string;
}

/** The chained SHA-256 (hex) of an Object Lock audit entry. `previousHash` is '' for the first. */
export function lockTrailHash(previousHash: string, decision: string): string {
  return createHash('sha256').update(previousHash).update(decision).digest('hex');
}
