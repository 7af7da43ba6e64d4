import type { Verification, RepairRecord, RepairReport } from '@azimuth/records';

import { RebuildRate } from '../shards/rebuild-rate';

const LEVELS_MAX = 32;

/** The open repair work that a scan of the repair outboxes has found. */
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

function isVerified(report: RepairReport | null): boolean {
  return report?.groupsUnverified === 0 && report.verification?.finishedMs != null;
}

/**
 * The progress of repair. A group becomes unverified when one of its shards is missing. It stays
 * unverified until a verification has read back all its shards. A new curator restores the state
 * from the root group. If the previous curator left any group unverified, or nothing is known, all
 * groups count as unverified.
 */
export class RepairProgress {
  #backlog: RepairBacklog | null = null;
  #unverified = new Set<number>();
  #verification: Verification | null = null;
  #isRestored = false;
  #verificationRequestedMs = 0;
  #rebuiltBytes = 0;
  readonly #rate = new RebuildRate();

  get isRestored(): boolean {
    return this.#isRestored;
  }

  /** Null until this curator has finished its first scan. */
  get backlog(): RepairBacklog | null {
    return this.#backlog;
  }

  get unverified(): ReadonlySet<number> {
    return this.#unverified;
  }

  get verification(): Verification | null {
    return this.#verification;
  }

  /** Discards the known state, because another curator may have worked in the meantime. */
  forget(): void {
    this.#isRestored = false;
    this.#backlog = null;
  }

  /** Restores the state from the root group. `pgIds` are the ids of all groups. */
  restore(record: RepairRecord | null, pgIds: Iterable<number>): void {
    const { report = null, verificationRequestedMs = 0 } = record ?? {};
    const isNew = !this.#isRestored;
    if (isNew) this.#verification = report?.verification ?? null;
    const startedMs = this.#verification?.startedMs ?? 0;
    const isAsked = verificationRequestedMs > Math.max(this.#verificationRequestedMs, startedMs);
    if (isAsked || (isNew && !isVerified(report))) for (const pgId of pgIds) this.doubt(pgId);
    this.#verificationRequestedMs = Math.max(
      this.#verificationRequestedMs,
      verificationRequestedMs,
    );
    this.#isRestored = true;
  }

  doubt(pgId: number): void {
    this.#unverified.add(pgId);
  }

  setBacklog(backlog: RepairBacklog): void {
    this.#backlog = backlog;
    for (const pgId of backlog.groups) this.#unverified.add(pgId);
  }

  rebuilt(pgId: number, bytes: number): void {
    this.#unverified.add(pgId);
    this.#rebuiltBytes += bytes;
  }

  /** Forgets groups that no longer exist. */
  keepOnly(pgIds: { has(pgId: number): boolean }): void {
    for (const pgId of this.#unverified) if (!pgIds.has(pgId)) this.#unverified.delete(pgId);
  }

  beginVerification(groupsTotal: number, nowMs: number): void {
    this.#verification = {
      // The time of the lease can be older than the request, whose author waits for a later start.
      startedMs: Math.max(nowMs, this.#verificationRequestedMs),
      finishedMs: null,
      groupsTotal,
      groupsDone: 0,
      blobs: 0,
      shards: 0,
      shardsMissing: 0,
    };
  }

  /** Adds the result of a page of a group that was read back. */
  counted(count: Pick<Verification, 'blobs' | 'shards' | 'shardsMissing'>): void {
    const { blobs = 0, shards = 0, shardsMissing = 0 } = this.#verification ?? {};
    this.#patchVerification({
      blobs: blobs + count.blobs,
      shards: shards + count.shards,
      shardsMissing: shardsMissing + count.shardsMissing,
    });
  }

  groupDone(pgId: number, isVerified: boolean): void {
    this.#patchVerification({ groupsDone: (this.#verification?.groupsDone ?? 0) + 1 });
    if (isVerified) this.#unverified.delete(pgId);
  }

  endVerification(nowMs: number): void {
    this.#patchVerification({ finishedMs: nowMs });
  }

  /** Call it at regular intervals, because it also measures the rebuild rate. */
  report(holder: string, nowMs: number): RepairReport {
    return {
      holder,
      shardsToDo: this.#backlog?.shards ?? 0,
      bytesToDo: this.#backlog?.bytes ?? 0,
      bytesPerSecond: Math.round(this.#rate.bytesPerSecond(this.#rebuiltBytes, nowMs)),
      blobsAtRisk: [...(this.#backlog?.blobsAtRisk ?? [])],
      groupsUnverified: this.#unverified.size,
      verification: this.#verification,
    };
  }

  #patchVerification(change: Partial<Verification>): void {
    if (this.#verification !== null) this.#verification = { ...this.#verification, ...change };
  }
}
