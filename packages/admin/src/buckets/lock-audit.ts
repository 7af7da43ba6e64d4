import type { MetadataClient } from '@azimuth/cluster-client';
import type { Clock } from '@azimuth/common';
import { lockTrailHash } from '@azimuth/records';
import type { LockDecision, LockTrailEntry, LockTrailRecovery } from '@azimuth/records';
import {
  activeEventHold,
  coversRetention,
  isLocked,
  mayChangeRetention,
  retainUntilMs,
} from '@azimuth/s3-protocol';

const PAGE_ENTRIES = 250;
/**
 * Maximum number of locked versions found missing that are buffered while the audit trail is
 * verified. At this limit, the verifier reads ahead for entries that explain their deletion.
 */
const UNEXPLAINED_MAX = 50_000;
/** Limit on the total length of the missing-version reports that verification holds in memory. */
const UNEXPLAINED_LENGTH_MAX = 32 * 1024 * 1024;
const HOLD_IS_GONE = 'the version is gone, but its event hold was never released';

type Metadata = Pick<MetadataClient, 'queryIndex'>;

/**
 * The length and last hash of an Object Lock audit trail, which is a hash chain. A copy kept
 * outside the cluster reveals any later change to those entries.
 */
export interface TrailAnchor {
  readonly length: number;
  readonly hash: string;
}

/** Yields an index group's Object Lock audit entries, up to the last one when reading began. */
export async function* readLockTrail(
  metadata: Metadata,
  group: string,
  signal?: AbortSignal,
  start = 0,
): AsyncGenerator<LockTrailEntry> {
  let end = Infinity;
  for (let position = start; position < end; position += PAGE_ENTRIES) {
    signal?.throwIfAborted();
    const args = { position, limit: PAGE_ENTRIES };
    const page = await metadata.queryIndex(group, 'ReadLockTrail', args);
    end = Math.min(end, page.length);
    yield* page.entries.slice(0, end - position);
  }
}

interface TrailCheck {
  readonly group: string;
  /** The audit log's length and hash at an earlier check. That prefix must be unchanged. */
  readonly anchor: TrailAnchor | undefined;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly signal?: AbortSignal;
  readonly unexplainedMax?: number;
  /** False if the object key has since moved to another Raft group, and is audited there. */
  readonly isOwn?: (decision: LockDecision) => boolean;
  readonly report: (problem: string) => Promise<void> | void;
  /** Called for each audit log entry that records a disaster recovery or a restore. */
  readonly onRecovery?: (recovery: LockTrailRecovery) => Promise<void> | void;
}

/**
 * Verifies an index group's Object Lock audit log in bounded memory, and returns its length and
 * hash. The hashes must form a chain through `check.anchor`, and no logged decision may violate a
 * lock. A version logged with unexpired COMPLIANCE retention must exist and still have it.
 */
export async function verifyLockTrail(metadata: Metadata, check: TrailCheck): Promise<TrailAnchor> {
  const { group, anchor, signal, report, onRecovery, unexplainedMax = UNEXPLAINED_MAX } = check;
  let end: TrailAnchor = { length: 0, hash: '' };
  let isAnchored = anchor === undefined || anchor.length === 0;
  /** Missing versions under an event hold, to report unless the log later shows its release. */
  const unexplained = new Map<string, string>();
  let unexplainedLength = 0;
  const checkDecision = async (entry: LockDecision, textOf: (problem: string) => string) => {
    if (!entry.isAllowed) return;
    const id = versionOf(entry);
    unexplainedLength -= unexplained.get(id)?.length ?? 0;
    unexplained.delete(id);
    const problem = await problemOf(entry, metadata, check);
    if (problem === null) return;
    if (problem !== HOLD_IS_GONE) await report(textOf(problem));
    else if (check.isOwn?.(entry) ?? true) {
      const text = textOf(problem);
      unexplained.set(id, text);
      unexplainedLength += text.length;
    }
  };
  for await (const { decision, hash } of readLockTrail(metadata, group, signal)) {
    const textOf = (problem: string) => `${group}, entry ${end.length}: ${problem}: ${decision}`;
    if (hash === lockTrailHash(end.hash, decision)) {
      const entry = JSON.parse(decision) as LockDecision | LockTrailRecovery;
      await (entry.action === 'recover' ? onRecovery?.(entry) : checkDecision(entry, textOf));
    } else await report(textOf('the hash does not match'));
    end = { length: end.length + 1, hash };
    isAnchored ||= end.length === anchor?.length && hash === anchor.hash;
    if (unexplained.size < unexplainedMax && unexplainedLength < UNEXPLAINED_LENGTH_MAX) continue;
    await explainAhead(metadata, check, end, unexplained);
    for (const text of unexplained.values()) await report(text);
    unexplained.clear();
    unexplainedLength = 0;
  }
  for (const text of unexplained.values()) await report(text);
  if (!isAnchored)
    await report(`${group}: the trail was cut or rewritten since the anchor was saved`);
  return end;
}

/**
 * `unexplained` holds locked versions that were found missing. This removes those for which the
 * Object Lock audit trail records a permitted action, such as a deletion, after `start`.
 */
async function explainAhead(
  metadata: Metadata,
  { group, signal }: TrailCheck,
  start: TrailAnchor,
  unexplained: Map<string, string>,
): Promise<void> {
  let previous = start.hash;
  for await (const { decision, hash } of readLockTrail(metadata, group, signal, start.length)) {
    if (hash === lockTrailHash(previous, decision)) {
      const entry = JSON.parse(decision) as LockDecision | LockTrailRecovery;
      if (entry.action !== 'recover' && entry.isAllowed) unexplained.delete(versionOf(entry));
    }
    if (unexplained.size === 0) return;
    previous = hash;
  }
}

function versionOf({ bucketId, key, versionId }: LockDecision): string {
  return JSON.stringify([bucketId, key, versionId]);
}

async function problemOf(
  decision: LockDecision,
  metadata: Metadata,
  { group, clock }: Pick<TrailCheck, 'group' | 'clock'>,
): Promise<string | null> {
  if (breaksLock(decision)) return 'the decision breaks a lock';
  const {
    bucketId,
    key,
    versionId,
    after: { retention },
  } = decision;
  if (retention?.mode !== 'COMPLIANCE') return null;
  const endMs = retainUntilMs(retention, decision.timeMs);
  const isOnHold = activeEventHold(retention) !== undefined;
  if (endMs <= clock.wallMs() && !isOnHold) return null;
  const found = await metadata.queryIndex(group, 'GetVersion', {
    bucketId,
    key,
    versionId,
    withBody: false,
  });
  // Reread the clock: if the retention has just expired, a missing version is no violation.
  const nowMs = Math.max(clock.wallMs(), decision.timeMs);
  if (endMs <= nowMs) return isOnHold && found === null ? HOLD_IS_GONE : null;
  const kept = found?.head.retention;
  const isKept = kept?.mode === 'COMPLIANCE' && retainUntilMs(kept, nowMs) >= endMs;
  return isKept ? null : 'the version or its retention is gone';
}

function breaksLock({ action, before, after, timeMs, actor }: LockDecision): boolean {
  if (action === 'delete') return isLocked(before, timeMs, actor.bypassesGovernance);
  return (
    !coversRetention(after.retention, before.retention, timeMs) &&
    !mayChangeRetention(before, after, timeMs, actor.bypassesGovernance)
  );
}
