import { createHash } from 'node:crypto';

export const RETENTION_MODES = ['GOVERNANCE', 'COMPLIANCE'] as const;

/** Protects a version until a time. Only GOVERNANCE can be bypassed (O-12, O-13). */
export interface Retention {
  readonly mode: (typeof RETENTION_MODES)[number];
  /** The retain-until date; 0 if none was set and only `eventHold` protects the version. */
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
  /** When this hold was last changed. If regions disagree, the latest change wins. */
  readonly changedMs: number;
}

/**
 * A counter for each region that has placed a legal hold. The hold is on while any counter is odd.
 * A release makes the odd counters even, and regions merge by the maximum. So a release ends only
 * the holds that its region has seen: an observed-remove flag (Shapiro et al., "A comprehensive
 * study of Convergent and Commutative Replicated Data Types", 2011, section 3.3.5).
 */
export type LegalHold = Readonly<Record<string, number>>;

/** Maximum number of regions that one version's {@link LegalHold} tracks. */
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
  /** Daily limit on the entries that the bucket's owner may add to the Object Lock audit log. */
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
  /** The lock before the command. Legal holds of all regions are merged: on if any is on. */
  readonly before: VersionLock;
  /** The lock that the command asked for. Empty for `delete`. */
  readonly after: VersionLock;
  /** Denied attempts on the version since its last change. Set once only a sample is logged. */
  readonly refusals?: number;
}

/** A disaster recovery in the Object Lock audit log. Changes after `keptUntilMs` may be lost. */
export interface LockTrailRecovery {
  readonly timeMs: number;
  readonly action: 'recover';
  readonly recoveryEpoch: number;
  readonly server: string;
  /** The restored backup; null for a recovery from a replica. */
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
