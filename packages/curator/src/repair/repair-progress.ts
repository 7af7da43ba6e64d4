import { isFutureDated } from '@azimuth/records';
import type { Verification, RepairRecord, RepairReport } from '@azimuth/records';

import { RebuildRate } from '../shards/rebuild-rate';
import { IndexOutage } from './index-outage';

const LEVELS_MAX = 32;

export class RepairBacklog {
  shards = 0;
  bytes = 0;
  /** Number of blobs at risk. The index is the number of losses that the blob still survives. */
  readonly blobsAtRisk: number[] = [];
  readonly groups = new Set<number>();

  add(pgId: number, lossesLeft: number, shards: number, shardSizeBytes: number): void {
    this.shards += shards;
    this.bytes += shards * shardSizeBytes;
    this.groups.add(pgId);
    const level = Math.min(Math.max(0, lossesLeft), LEVELS_MAX - 1);
    while (this.blobsAtRisk.length <= level) this.blobsAtRisk.push(0);
    this.blobsAtRisk[level] = (this.blobsAtRisk[level] ?? 0) + 1;
  }
}

/**
 * Repair progress, as the leading curator reports it. A placement group counts as unverified until
 * the shards that it missed in an outage have been found and repaired.
 */
export class RepairProgress {
  #backlog: RepairBacklog | null = null;
  /** The pending repairs that the last scan found. Incomplete if an index group was unreachable. */
  #scanned: RepairBacklog | null = null;
  #indexOutage = new IndexOutage([]);
  /** What the running scan of the repair queues has found so far. */
  #nextBacklog = new RepairBacklog();
  #unverified: readonly number[] | null = null;
  #verification: Verification | null = null;
  #isRestored = false;
  #rebuiltBytes = 0;
  readonly #rate = new RebuildRate();

  get isRestored(): boolean {
    return this.#isRestored;
  }

  get isKnown(): boolean {
    return this.#backlog !== null && this.#unverified !== null;
  }

  /** The work found by the last complete scan of the repair queues; null before the first. */
  get backlog(): RepairBacklog | null {
    return this.#backlog;
  }

  get indexOutage(): IndexOutage {
    return this.#indexOutage;
  }

  /** True if the last scan found repair work for the placement group, or no scan has run yet. */
  awaitsRepair(pgId: number): boolean {
    return this.#scanned?.groups.has(pgId) ?? true;
  }

  get verification(): Verification | null {
    return this.#verification;
  }

  /** Discards the cached repair backlog, which another curator may have changed meanwhile. */
  forget(): void {
    this.#isRestored = false;
    this.#backlog = null;
    this.#scanned = null;
    this.#indexOutage = new IndexOutage([]);
    this.#unverified = null;
  }

  /** Loads the progress of shard verification from the previous curator's last report. */
  restore(record: RepairRecord | null): void {
    this.#verification = record?.report?.verification ?? null;
    this.#isRestored = true;
  }

  /**
   * Resets future timestamps of the shard verification run after a backward clock step. A finished
   * run gets start time 0, so that no request to verify shards looks as if that run had served it.
   */
  clampVerification(nowMs: number): void {
    const { startedMs = 0, finishedMs = null } = this.#verification ?? {};
    if (isFutureDated(startedMs, nowMs))
      this.#patchVerification({ startedMs: finishedMs === null ? nowMs : 0 });
    if (isFutureDated(finishedMs ?? 0, nowMs)) this.#patchVerification({ finishedMs: nowMs });
  }

  setUnverified(pgIds: readonly number[]): void {
    this.#unverified = pgIds;
  }

  /** Returns an empty repair backlog, for the caller to fill and then pass to `setBacklog`. */
  beginBacklog(): RepairBacklog {
    this.#nextBacklog = new RepairBacklog();
    return this.#nextBacklog;
  }

  /** Stores the repair work found. If index groups were `unavailable`, `this.backlog` stays. */
  setBacklog(backlog: RepairBacklog, unavailable: readonly string[] = []): void {
    this.#scanned = backlog;
    if (unavailable.length === 0) this.#backlog = backlog;
    if (unavailable.join() !== this.#indexOutage.groups.join())
      this.#indexOutage = new IndexOutage(unavailable);
  }

  /** Records new repair work in a placement group, which the running scan may have missed. */
  noteMissing(pgId: number): void {
    this.#backlog?.groups.add(pgId);
    this.#scanned?.groups.add(pgId);
    this.#nextBacklog.groups.add(pgId);
  }

  rebuilt(bytes: number): void {
    this.#rebuiltBytes += bytes;
  }

  /**
   * Starts tracking a verification of `groups` placement groups, which was requested at
   * `requestedMs`. If an unfinished run began after that request, continues its counts instead.
   */
  beginVerification(groups: number, nowMs: number, requestedMs: number): void {
    const last = this.#verification;
    if (last?.finishedMs === null && last.startedMs >= requestedMs) {
      this.#patchVerification({ groupsTotal: last.groupsDone + groups });
      return;
    }
    this.#verification = {
      // Our clock may lag, and a run dated before `requestedMs` would not serve the request.
      startedMs: Math.max(nowMs, requestedMs),
      finishedMs: null,
      groupsTotal: groups,
      groupsDone: 0,
      blobs: 0,
      shards: 0,
      shardsMissing: 0,
    };
  }

  counted(count: Pick<Verification, 'blobs' | 'shards' | 'shardsMissing'>): void {
    const { blobs = 0, shards = 0, shardsMissing = 0 } = this.#verification ?? {};
    this.#patchVerification({
      blobs: blobs + count.blobs,
      shards: shards + count.shards,
      shardsMissing: shardsMissing + count.shardsMissing,
    });
  }

  groupDone(): void {
    this.#patchVerification({ groupsDone: (this.#verification?.groupsDone ?? 0) + 1 });
  }

  endVerification(nowMs: number): void {
    this.#patchVerification({ finishedMs: nowMs });
  }

  /** Builds curator `holder`'s report. Call it regularly, as it also samples the rebuild rate. */
  report(holder: string, nowMs: number): RepairReport {
    return {
      holder,
      shardsToDo: this.#backlog?.shards ?? 0,
      bytesToDo: this.#backlog?.bytes ?? 0,
      bytesPerSecond: Math.round(this.#rate.bytesPerSecond(this.#rebuiltBytes, nowMs)),
      blobsAtRisk: [...(this.#backlog?.blobsAtRisk ?? [])],
      groupsUnverified: new Set([...(this.#unverified ?? []), ...(this.#backlog?.groups ?? [])])
        .size,
      verification: this.#verification,
    };
  }

  #patchVerification(change: Partial<Verification>): void {
    if (this.#verification !== null) this.#verification = { ...this.#verification, ...change };
  }
}
