import { StoreError } from '@azimuth/common';
import { decodeRecord, lockTrailHash } from '@azimuth/records';
import type {
  Actor,
  IndexQueries,
  LockDecision,
  LockTrailEntry,
  LockTrailRecovery,
  VersionLock,
} from '@azimuth/records';
import { DAY_MS, hasLock } from '@azimuth/s3-protocol';

import type { CommandContext } from '../command-context';
import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import { encodeAddress, sequenceKey, uploadSuffix } from './record-keys';
import type { KeyAddress } from './versions/version-store';

const REFUSALS_IN_FULL = 10;
const NO_ACTOR: Actor = { name: 'unknown', bypassesGovernance: false };
const OPERATOR: Actor = { name: 'operator', bypassesGovernance: false };

type Usage = readonly [day: number, entries: number];

/** An OBJECT_LOCKED error that describes the refused request, for the Object Lock audit trail. */
export class LockRefusal extends StoreError {
  readonly decision: LockDecision;

  constructor(decision: LockDecision) {
    super('OBJECT_LOCKED', { versionId: decision.versionId });
    this.decision = decision;
  }
}

/**
 * The audit trail of an index group's Object Lock decisions.
 *
 * T1 An entry is written atomically with its decision, and is never changed or removed.
 * T2 Entries form a hash chain, so one saved hash proves all entries up to it.
 * T3 For versions without a lock, only purges are logged: early erasures of deleted versions that
 *    could still have been undeleted.
 * T4 Refusals are counted per version, since its last allowed change. After the first
 *    `REFUSALS_IN_FULL`, one is logged only when the count is a power of two. So a flood of refused
 *    requests neither fills the volume nor hides an attempt on another version.
 * T5 Entries outlive their versions, so an account with a quota has a daily limit of entries.
 *    Beyond it, the account can only release holds and delete.
 * T6 A disaster recovery or restore may lose entries, but is itself always recorded in the trail.
 */
export class LockTrail {
  readonly #records: CheckedStore;
  readonly #counters: Counters;

  constructor(records: CheckedStore, counters: Counters) {
    this.#records = records;
    this.#counters = counters;
  }

  /** Checks the daily quota of Object Lock changes (T5). @throws StoreError INVALID_ARGUMENT */
  requireAllowance({ actor, nowMs }: CommandContext): void {
    if (actor?.allowance === undefined) return;
    const { account, entriesPerDay } = actor.allowance;
    if (this.#entriesToday(account, nowMs) < entriesPerDay) return;
    throw new StoreError('INVALID_ARGUMENT', { limit: 'changes of locks in a day, by the quota' });
  }

  /**
   * Enforces an Object Lock decision, and adds it to the audit trail if it allows the command. Call
   * it after all other checks of the command.
   * @throws LockRefusal for a decision that refuses the command
   */
  enforce(
    { bucketId, key }: KeyAddress,
    verdict: Omit<LockDecision, 'timeMs' | 'bucketId' | 'key' | 'actor'>,
    context: CommandContext,
  ): void {
    const { versionId, action, isAllowed, before, after } = verdict;
    if (!hasLock(before) && !hasLock(after)) return;
    const { nowMs: timeMs, actor: { name, bypassesGovernance } = NO_ACTOR } = context;
    const decision = {
      timeMs,
      bucketId,
      key,
      versionId,
      action,
      isAllowed,
      actor: { name, bypassesGovernance },
      before: recorded(before),
      after: recorded(after),
    };
    if (!isAllowed) throw new LockRefusal(decision);
    if (action !== 'create') this.#records.delete(refusalsKey(decision));
    this.#append(decision, context);
  }

  /**
   * Counts a request that Object Lock denied. To bound the audit log, only a version's first
   * `REFUSALS_IN_FULL` are logged, and then those whose count is a power of two (T4).
   */
  noteRefusal(decision: LockDecision, context: CommandContext): void {
    const key = refusalsKey(decision);
    const refusals = ((this.#records.getRecord(key) ?? 0) as number) + 1;
    this.#records.putRecord(key, refusals);
    if (refusals <= REFUSALS_IN_FULL) this.#append(decision, context);
    else if ((refusals & (refusals - 1)) === 0) this.#append({ ...decision, refusals }, context);
  }

  notePurge({ bucketId, key }: KeyAddress, versionId: string, { nowMs }: CommandContext): void {
    const version = { timeMs: nowMs, bucketId, key, versionId };
    const verdict = { isAllowed: true, actor: OPERATOR, before: {}, after: {} };
    this.#append({ ...version, action: 'purge', ...verdict }, { nowMs });
  }

  noteRecovery(recovery: LockTrailRecovery): void {
    this.#append(recovery, { nowMs: recovery.timeMs });
  }

  #append(
    decision: LockDecision | LockTrailRecovery,
    { actor, nowMs }: Pick<CommandContext, 'actor' | 'nowMs'>,
  ): void {
    const position = this.#counters.lockDecisions;
    const text = JSON.stringify(decision);
    const hash = lockTrailHash(position === 0 ? '' : this.#entry(position - 1).hash, text);
    this.#records.putRecord(entryKey(position), [text, hash]);
    this.#counters.lockDecisions += 1;
    if (actor?.allowance === undefined) return;
    const { account } = actor.allowance;
    const used = [Math.floor(nowMs / DAY_MS), this.#entriesToday(account, nowMs) + 1];
    this.#records.putRecord(allowanceKey(account), used);
  }

  #entriesToday(account: string, nowMs: number): number {
    const [day, entries] = (this.#records.getRecord(allowanceKey(account)) ?? [0, 0]) as Usage;
    return day === Math.floor(nowMs / DAY_MS) ? entries : 0;
  }

  read(position: number, limit: number): IndexQueries['ReadLockTrail']['result'] {
    const length = this.#counters.lockDecisions;
    const entries: LockTrailEntry[] = [];
    for (let at = position; at < Math.min(length, position + limit); at += 1)
      entries.push(this.#entry(at));
    return { entries, length };
  }

  #entry(position: number): LockTrailEntry {
    const content = this.#records.get(entryKey(position));
    if (content === null) throw new StoreError('STATE_CORRUPT', { lockTrail: position });
    const [decision, hash] = decodeRecord(content) as [string, string];
    return { decision, hash };
  }
}

/**
 * Shrinks a lock for the audit log. A legal hold is stored as one counter per region, where odd
 * means on. This keeps a single counter, an odd one if there is any.
 */
function recorded({ retention, legalHold }: VersionLock): VersionLock {
  const counters = Object.entries(legalHold ?? {}).sort(([, a], [, b]) => (b % 2) - (a % 2));
  return { retention, legalHold: legalHold && Object.fromEntries(counters.slice(0, 1)) };
}

function allowanceKey(account: string): Buffer {
  return Buffer.from(`aa${account}`);
}

function refusalsKey({ bucketId, key, versionId }: LockDecision): Buffer {
  return Buffer.concat([Buffer.from('ar'), encodeAddress(bucketId, key), uploadSuffix(versionId)]);
}

function entryKey(position: number): Buffer {
  return sequenceKey('a', 'l', position);
}
