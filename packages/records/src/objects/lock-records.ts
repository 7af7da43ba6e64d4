import { createHash } from 'node:crypto';

export const RETENTION_MODES = ['GOVERNANCE', 'COMPLIANCE'] as const;

/** Protects a version until a time. Only GOVERNANCE can be bypassed (O-12, O-13). */
export interface Retention {
  readonly mode: (typeof RETENTION_MODES)[number];
  /** The retain-until date; 0 while an event hold is on and no client has set a date. */
  readonly untilMs: number;
  readonly eventHold?: EventHold;
}

export const PERIOD_UNITS = ['Days', 'Years'] as const;
export const PERIOD_DAYS_MAX = 36_500;

/** A period in the unit in which the client gave it. */
export interface LockPeriod {
  readonly unit: (typeof PERIOD_UNITS)[number];
  readonly count: number;
}

/** An Object Lock hold that retains a version while on, and for a period after release (O-28). */
export interface EventHold extends LockPeriod {
  readonly isOn: boolean;
  /** When the event hold last changed. Between regions, the last writer wins. */
  readonly changedMs: number;
}

/**
 * A counter for each region that has placed a legal hold. The hold is on while any counter is odd.
 * A release makes the odd counters even, and regions merge by the maximum. So a release ends only
 * the holds that its region has seen: an observed-remove flag (Shapiro et al., "A comprehensive
 * study of Convergent and Commutative Replicated Data Types", 2011, section 3.3.5).
 */
export type LegalHold = Readonly<Record<string, number>>;

/** A {@link LegalHold} takes counters from at most this many regions. */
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
  /** The ARN of a client or a replication user, or `lifecycle`. */
  readonly name: string;
  /** True when the gateway has seen both the bypass header and the permission (O-12). */
  readonly bypassesGovernance: boolean;
  /** Daily limit on Object Lock audit entries. Set when the bucket owner has a version quota. */
  readonly allowance?: TrailAllowance;
}

/** How many entries an account may add to one index group's Object Lock audit log in a day. */
export interface TrailAllowance {
  readonly account: string;
  readonly entriesPerDay: number;
}

/** An audit record: an Object Lock decision about a version, or a recovery window purge. */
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
  /** Total refusals for the version so far. Set when the audit trail has omitted some. */
  readonly refusals?: number;
}

/** Marks a disaster recovery in the audit log. Lock changes after `keptUntilMs` may be lost. */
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

/** The SHA-256 of an entry, in hex. `previousHash` is empty for the first entry. */
export function lockTrailHash(previousHash: string, decision: string): string {
  return createHash('sha256').update(previousHash).update(decision).digest('hex');
}
