import { readUsage } from '@azimuth/cluster-client';
import { getOrAdd, StoreError } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import { indexGroupOfKey, RESERVATION_MS, sumAmounts, sumUsages } from '@azimuth/records';
import type { Amount, MeteredUsage } from '@azimuth/records';
import { exceedsQuota, metadataLoadOf } from '@azimuth/s3-protocol';
import type { Quota } from '@azimuth/s3-protocol';

import type { UsageAccess } from './account-usage';

/** With fewer index groups than this, each write queries them all to check the quota. */
const INDEX_GROUPS_MIN = 4;
/**
 * How long new writes may use quota that this process reserved in advance. It is short enough that
 * even a slow write is counted in the bucket's usage before the reservation expires.
 */
const SPENDING_MS = RESERVATION_MS / 3;
/** How often, at most, this process reserves quota in advance for a bucket's future writes. */
const REQUEST_INTERVAL_MS = 2_000;
const WRITES_MIN = 4;
/** A process reserves quota in advance: this multiple of what it wrote since it last reserved. */
const DEMAND_FACTOR = 4;
/**
 * Quota is reserved in advance only if this multiple of the amount is free. Writes against it count
 * as both reserved and used for a while (A3), which near the limit would reject valid writes.
 */
const ALLOWANCE_HEADROOM_FACTOR = 1_024;
const RESERVED_HEADROOM_FACTOR = 16;
/**
 * Once this fraction of a quota's limit on metadata bytes is used, each write is checked on its
 * own. Reserving quota in advance for many writes does not count metadata, so it could overshoot.
 */
const METADATA_LOAD_MAX = 1 / 2;
const NOTHING: Amount = { bytes: 0, versions: 0 };

/** A bucket or account quota, with a function that reads its usage. */
export interface Limit {
  readonly quota: Quota;
  /** The record that holds the quota. Its object identity is used to detect quota changes. */
  readonly source: object;
  readonly usage: (nowMs: number) => Promise<MeteredUsage>;
}

interface Parts extends UsageAccess {
  readonly clock: Clock;
  readonly random: Random;
}

/** The quota that this process has reserved in bulk for its writes to one bucket. */
interface Writer {
  /** The quota reservation's id. Renewals reuse it, as each commit rewrites all reservations. */
  readonly id: string;
  readonly group: string;
  /** The amounts of quota that this process recently asked for. Its reservation is their sum. */
  requested: readonly (Amount & { readonly atMs: number })[];
  /** This process's writes since it last reserved quota. Null while it is reserving more. */
  demand: { amount: Amount; writes: number; readonly sinceMs: number } | null;
  allowance: { left: Amount; readonly untilMs: number; readonly limits: readonly Limit[] } | null;
}

/**
 * Reserves quota for many writes at once (an allowance), so that they need neither their own
 * reservation nor a usage query to every index group.
 *
 * A1 An allowance is reserved before the usage is read, like the quota for a single write.
 * A2 It stays fully reserved for `RESERVATION_MS`. Usage is not read atomically across index
 *    groups, so after an early release, a quota check could miss both a write and its reservation.
 * A3 So its writes count twice for a while. It is therefore granted only far below the quota.
 * A4 It is granted only once all index groups track the bucket's usage. Until then, each write
 *    reserves its own quota, which starts that tracking.
 *
 * @see O'Neil, "The Escrow Transactional Method", 1986
 */
export class QuotaAllowances {
  readonly #parts: Parts;
  /** Quota reserved for future writes, by bucket id. It expires a minute after its last renewal. */
  readonly #writers = new Map<string, Writer>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** True if unexpired, pre-reserved quota covers `growth`, and no quota has changed since. */
  covers(bucketId: string, growth: Amount, limits: readonly Limit[]): boolean {
    const allowance = this.#writers.get(bucketId)?.allowance;
    return (
      allowance != null &&
      this.#parts.clock.monotonicMs() < allowance.untilMs &&
      haveSameSources(allowance.limits, limits) &&
      !exceedsQuota(allowance.left, NOTHING, growth)
    );
  }

  /** Deducts `growth` from quota reserved in advance. False if the caller must reserve it now. */
  async spend(bucketId: string, growth: Amount, limits: readonly Limit[]): Promise<boolean> {
    const { view, clock } = this.#parts;
    if (view.map().settings.indexGroups < INDEX_GROUPS_MIN) return false;
    const writer = getOrAdd(this.#writers, bucketId, () => this.#open(bucketId));
    const { demand } = writer;
    if (demand !== null) {
      demand.amount = sumAmounts([demand.amount, growth]);
      demand.writes += 1;
      const isDue =
        demand.writes >= WRITES_MIN && clock.monotonicMs() - demand.sinceMs >= REQUEST_INTERVAL_MS;
      if (isDue && !this.covers(bucketId, growth, limits))
        await this.#requestAllowance(bucketId, writer, times(DEMAND_FACTOR, demand.amount), limits);
    }
    const allowance = this.#writers.get(bucketId)?.allowance;
    if (allowance == null || !this.covers(bucketId, growth, limits)) return false;
    allowance.left = sumAmounts([allowance.left, times(-1, growth)]);
    return true;
  }

  #open(bucketId: string): Writer {
    const { view, clock, random } = this.#parts;
    const id = random.bytes(8).toString('hex');
    const group = indexGroupOfKey({ bucketId, key: id }, view.map().settings.indexGroups);
    const writer = { id, group, requested: [], demand: this.#noDemand(), allowance: null };
    clock.schedule(RESERVATION_MS, () => this.#closeIfUnused(bucketId, writer));
    return writer;
  }

  #closeIfUnused(bucketId: string, writer: Writer): void {
    const { metadata, clock } = this.#parts;
    const { id, group, requested, demand } = writer;
    if (demand === null || clock.monotonicMs() - demand.sinceMs < RESERVATION_MS) {
      clock.schedule(SPENDING_MS, () => this.#closeIfUnused(bucketId, writer));
      return;
    }
    if (this.#writers.get(bucketId) === writer) this.#writers.delete(bucketId);
    // If this writer has reserved quota, delete the reservation. Expiry alone leaves it stored.
    if (requested.length > 0)
      metadata.index(group, 'ReserveRoom', { bucketId, id, amount: null }).catch(() => undefined);
  }

  async #requestAllowance(
    bucketId: string,
    writer: Writer,
    amount: Amount,
    limits: readonly Limit[],
  ) {
    const { metadata, clock } = this.#parts;
    writer.demand = null;
    try {
      if (!(await isFarBelow(limits, amount, clock.wallMs()))) return;
      if (writer.requested.length === 0 && !(await this.#isCounting(bucketId))) return;
      const atMs = clock.monotonicMs();
      const earlier = writer.requested.filter((each) => atMs - each.atMs < RESERVATION_MS);
      writer.requested = [...earlier, { ...amount, atMs }];
      const reservation = { bucketId, id: writer.id, amount: sumAmounts(writer.requested) };
      const { nowMs } = await metadata.index(writer.group, 'ReserveRoom', reservation);
      if (await isFarBelow(limits, amount, nowMs))
        writer.allowance = { left: amount, untilMs: atMs + SPENDING_MS, limits };
    } catch (error) {
      // Drop the bucket's state, so that its next quota reservation gets a new id. A failed
      // `ReserveRoom` may still commit late, and would overwrite a newer reservation with its id.
      this.#writers.delete(bucketId);
      if (!(error instanceof StoreError)) throw error;
    } finally {
      writer.demand = this.#noDemand();
    }
  }

  /** Whether every index group meters the bucket's usage (invariant A4). */
  async #isCounting(bucketId: string): Promise<boolean> {
    return sumUsages(await readUsage(this.#parts, [{ bucketId }], 0)).isCounting;
  }

  #noDemand(): Writer['demand'] {
    return { amount: NOTHING, writes: 0, sinceMs: this.#parts.clock.monotonicMs() };
  }
}

/** True if usage is so far below every quota that a multiple of `amount` still fits (A3). */
async function isFarBelow(limits: readonly Limit[], amount: Amount, nowMs: number) {
  for (const { quota, usage } of limits) {
    const metered = await usage(nowMs);
    const used = sumAmounts([
      metered,
      metered.kept,
      times(RESERVED_HEADROOM_FACTOR, metered.reserved),
    ]);
    if (exceedsQuota(quota, used, times(ALLOWANCE_HEADROOM_FACTOR, amount))) return false;
    if (metadataLoadOf(quota, metered) > METADATA_LOAD_MAX) return false;
  }
  return true;
}

function haveSameSources(a: readonly Limit[], b: readonly Limit[]): boolean {
  return a.length === b.length && a.every(({ source }, at) => source === b[at]?.source);
}

function times(factor: number, { bytes, versions }: Amount): Amount {
  return { bytes: factor * bytes, versions: factor * versions };
}
