import {
  coversRetention,
  isLocked,
  mayChangeRetention,
  retainUntilMs,
} from '@azimuth/bucket-rules';
import type { MetadataClient } from '@azimuth/clients';
import type { Clock } from '@azimuth/common';
import { lockTrailHash } from '@azimuth/records';
import type { LockDecision, LockTrailEntry, LockTrailRecovery } from '@azimuth/records';

const PAGE_ENTRIES = 250;

type Metadata = Pick<MetadataClient, 'queryIndex'>;

/** The end of a lock trail at some time. Kept outside the cluster, it proves all entries before. */
export interface TrailAnchor {
  readonly length: number;
  readonly hash: string;
}

/** Yields the entries that the lock trail of an index group has at the first call. */
export async function* readLockTrail(
  metadata: Metadata,
  group: string,
  signal?: AbortSignal,
): AsyncGenerator<LockTrailEntry> {
  let end = Infinity;
  for (let position = 0; position < end; position += PAGE_ENTRIES) {
    signal?.throwIfAborted();
    const args = { position, limit: PAGE_ENTRIES };
    const page = await metadata.queryIndex(group, 'ReadLockTrail', args);
    end = Math.min(end, page.length);
    yield* page.entries.slice(0, end - position);
  }
}

interface TrailCheck {
  readonly group: string;
  /** The result of an earlier check. */
  readonly anchor: TrailAnchor | undefined;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly signal?: AbortSignal;
  readonly report: (problem: string) => Promise<void> | void;
  /** Receives the marks of recoveries and restores. They are no problem of the trail. */
  readonly onRecovery?: (recovery: LockTrailRecovery) => Promise<void> | void;
}

/**
 * Checks the lock trail of an index group in constant memory, and returns its end. The hashes must
 * form a chain through the anchor. No decision may break a lock. Each version whose COMPLIANCE
 * retention still runs must exist with that retention.
 */
export async function verifyLockTrail(
  metadata: Metadata,
  { group, anchor, clock, signal, report, onRecovery }: TrailCheck,
): Promise<TrailAnchor> {
  let end: TrailAnchor = { length: 0, hash: '' };
  let isAnchored = anchor === undefined || anchor.length === 0;
  for await (const { decision, hash } of readLockTrail(metadata, group, signal)) {
    let problem: string | null = 'the hash does not match';
    if (hash === lockTrailHash(end.hash, decision)) {
      const entry = JSON.parse(decision) as LockDecision | LockTrailRecovery;
      if (entry.action === 'recover') await onRecovery?.(entry);
      problem =
        entry.action === 'recover' ? null : await problemOf(entry, metadata, { group, clock });
    }
    if (problem !== null) await report(`${group}, entry ${end.length}: ${problem}: ${decision}`);
    end = { length: end.length + 1, hash };
    isAnchored ||= end.length === anchor?.length && hash === anchor.hash;
  }
  if (!isAnchored)
    await report(`${group}: the trail was cut or rewritten since the anchor was saved`);
  return end;
}

async function problemOf(
  decision: LockDecision,
  metadata: Metadata,
  { group, clock }: Pick<TrailCheck, 'group' | 'clock'>,
): Promise<string | null> {
  if (!decision.isAllowed) return null;
  if (breaksLock(decision)) return 'the decision breaks a lock';
  const {
    bucketId,
    key,
    versionId,
    after: { retention },
  } = decision;
  const isRunning = (): boolean =>
    retention?.mode === 'COMPLIANCE' && retainUntilMs(retention, decision.timeMs) > clock.wallMs();
  if (!isRunning()) return null;
  const found = await metadata.queryIndex(group, 'GetVersion', {
    bucketId,
    key,
    versionId,
    withBody: false,
  });
  // The retention may have ended during the query.
  const isLost = !coversRetention(found?.head.retention, retention, decision.timeMs) && isRunning();
  return isLost ? 'the version or its retention is gone' : null;
}

function breaksLock({ action, before, after, timeMs, actor }: LockDecision): boolean {
  if (action === 'delete') return isLocked(before, timeMs, actor.bypassesGovernance);
  return (
    !coversRetention(after.retention, before.retention, timeMs) &&
    !mayChangeRetention(before, after, timeMs, actor.bypassesGovernance)
  );
}
