import { readUsage } from '@azimuth/cluster-client';
import type { ClusterView, MetadataClient } from '@azimuth/cluster-client';
import { getOrAdd, StoreError } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import { indexGroupOfKey, RESERVATION_MS, sumAmounts, sumUsages } from '@azimuth/records';
import type { Amount, MeteredUsage } from '@azimuth/records';
import { exceedsQuota, metadataLoadOf } from '@azimuth/s3-protocol';
import type { Quota } from '@azimuth/s3-protocol';

/** With fewer groups, a write can afford to ask them all. */
const INDEX_GROUPS_MIN = 4;
/** The rest of a reservation's time is for the last commit, and for those who read the usage. */
const SPENDING_MS = RESERVATION_MS / 3;
/** A process asks for an allowance only after this time and this many writes to the bucket. */
const ASK_INTERVAL_MS = 2_000;
const WRITES_MIN = 4;
/** An allowance is this multiple of what was written since the last one. */
const DEMAND_FACTOR = 4;
/** The free room must be these multiples of a new allowance, and of all reservations. */
const ROOM_FOR_ONE = 1_024;
const ROOM_FOR_ALL = 16;
/** Metadata is not reserved, so above this part of its limit each write must check it. */
const METADATA_LOAD_MAX = 1 / 2;
const NOTHING: Amount = { bytes: 0, versions: 0 };

/** A quota, and what counts against it. */
export interface Limit {
  readonly quota: Quota;
  /** The record with the quota. One that is removed and set again is another object. */
  readonly source: object;
  readonly usage: (nowMs: number) => Promise<MeteredUsage>;
}

interface Parts {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly random: Random;
}

/** The writes of this process to one bucket. */
interface Writer {
  /** Of its one reservation. Each commit stores all reservations of the bucket, so they are few. */
  readonly id: string;
  readonly group: string;
  /** What the reservation covers. */
  asked: readonly (Amount & { readonly atMs: number })[];
  /** Since the last question; null while one is under way. */
  demand: { amount: Amount; writes: number; readonly sinceMs: number } | null;
  allowance: { left: Amount; readonly untilMs: number; readonly limits: readonly Limit[] } | null;
}

/**
 * Reserves room for many writes at once, so that these need neither a reservation of their own nor
 * an answer from each index group.
 *
 * A1 An allowance is reserved before the usage is read, like the room of a single write.
 * A2 It stays reserved in full for `RESERVATION_MS`. Its writes land in other groups, and nobody
 *    reads all groups at one moment. After an early release, a reader could miss both.
 * A3 So its writes count twice for a while. It is therefore granted only far below the quota.
 * A4 The meters of the bucket run in all groups. Until then, each reservation starts its own.
 *
 * @see O'Neil, "The Escrow Transactional Method", 1986
 */
export class QuotaAllowances {
  readonly #parts: Parts;
  /** By bucket id. Each leaves a minute after its last question. */
  readonly #writers = new Map<string, Writer>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** True when `growth` certainly fits. A change of a quota ends the allowance. */
  covers(bucketId: string, growth: Amount, limits: readonly Limit[]): boolean {
    const allowance = this.#writers.get(bucketId)?.allowance;
    return (
      allowance != null &&
      this.#parts.clock.monotonicMs() < allowance.untilMs &&
      haveSameSources(allowance.limits, limits) &&
      !exceedsQuota(allowance.left, NOTHING, growth)
    );
  }

  /** Takes the room for a commit that follows at once. After false, the caller must reserve it. */
  async spend(bucketId: string, growth: Amount, limits: readonly Limit[]): Promise<boolean> {
    const { view, clock } = this.#parts;
    if (view.map().settings.indexGroups < INDEX_GROUPS_MIN) return false;
    const writer = getOrAdd(this.#writers, bucketId, () => this.#open(bucketId));
    const { demand } = writer;
    if (demand !== null) {
      demand.amount = sumAmounts([demand.amount, growth]);
      demand.writes += 1;
      const isDue =
        demand.writes >= WRITES_MIN && clock.monotonicMs() - demand.sinceMs >= ASK_INTERVAL_MS;
      if (isDue && !this.covers(bucketId, growth, limits))
        await this.#ask(bucketId, writer, times(DEMAND_FACTOR, demand.amount), limits);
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
    const writer = { id, group, asked: [], demand: this.#noDemand(), allowance: null };
    clock.schedule(RESERVATION_MS, () => this.#closeIfUnused(bucketId, writer));
    return writer;
  }

  #closeIfUnused(bucketId: string, writer: Writer): void {
    const { metadata, clock } = this.#parts;
    const { id, group, asked, demand } = writer;
    if (demand === null || clock.monotonicMs() - demand.sinceMs < RESERVATION_MS) {
      clock.schedule(SPENDING_MS, () => this.#closeIfUnused(bucketId, writer));
      return;
    }
    if (this.#writers.get(bucketId) === writer) this.#writers.delete(bucketId);
    // It has expired, but would stay in the record of the bucket.
    if (asked.length > 0)
      metadata.index(group, 'ReserveRoom', { bucketId, id, amount: null }).catch(() => undefined);
  }

  async #ask(bucketId: string, writer: Writer, amount: Amount, limits: readonly Limit[]) {
    const { metadata, clock } = this.#parts;
    writer.demand = null;
    try {
      if (!(await isFarBelow(limits, amount, clock.wallMs()))) return;
      if (writer.asked.length === 0 && !(await this.#isCounting(bucketId))) return;
      const atMs = clock.monotonicMs();
      const earlier = writer.asked.filter((each) => atMs - each.atMs < RESERVATION_MS);
      writer.asked = [...earlier, { ...amount, atMs }];
      const room = { bucketId, id: writer.id, amount: sumAmounts(writer.asked) };
      const { nowMs } = await metadata.index(writer.group, 'ReserveRoom', room);
      if (await isFarBelow(limits, amount, nowMs))
        writer.allowance = { left: amount, untilMs: atMs + SPENDING_MS, limits };
    } catch (error) {
      // The command may still arrive, and must not replace a later one. That gets another id.
      this.#writers.delete(bucketId);
      if (!(error instanceof StoreError)) throw error;
    } finally {
      writer.demand = this.#noDemand();
    }
  }

  /** A4. */
  async #isCounting(bucketId: string): Promise<boolean> {
    return sumUsages(await readUsage(this.#parts, [{ bucketId }], 0)).isCounting;
  }

  #noDemand(): Writer['demand'] {
    return { amount: NOTHING, writes: 0, sinceMs: this.#parts.clock.monotonicMs() };
  }
}

/** A3. */
async function isFarBelow(limits: readonly Limit[], amount: Amount, nowMs: number) {
  for (const { quota, usage } of limits) {
    const metered = await usage(nowMs);
    const used = sumAmounts([metered, metered.kept, times(ROOM_FOR_ALL, metered.reserved)]);
    if (exceedsQuota(quota, used, times(ROOM_FOR_ONE, amount))) return false;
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
