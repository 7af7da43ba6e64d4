import { createHash } from 'node:crypto';

import type { MetadataClient } from '@azimuth/cluster-client';
import { hasCode } from '@azimuth/common';
import { changeDocument } from '@azimuth/objects';
import { isFutureDated } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import { BucketSchedule } from '@azimuth/runtime';
import type { Partition } from '@azimuth/runtime';
import { dayMsOf, storedConfiguration, toS3Error } from '@azimuth/s3-protocol';

import { reasonOf } from '../report-context';
import type { ReportContext } from '../report-context';
import { inventoriesOf } from './inventory';
import type { Inventory } from './inventory';
import { writeInventory } from './write-inventory';
import type { WrittenInventory } from './write-inventory';

const RUN_PREFIX = 'inventory-run/';
/** Delay before an inventory runs again after its outcome could not be stored. */
const UNSTORED_PAUSE_MS = 10_000;
/**
 * Saving a run's outcome makes every node reload all inventory configurations of the bucket. If it
 * has more than `fromInventories`, the job sleeps `msForEach` times their number after a save.
 */
const PAUSE = { fromInventories: 16, msForEach: 5 };
const RETRY_MS = { first: 2_000, max: 3_600_000 };
/** The first of January 1970 was a Thursday, and a week begins on Sunday (I-1). */
const DAYS_SINCE_SUNDAY = 4;

/** The outcome of an inventory's latest runs, stored in the bucket record. */
export interface InventoryRun {
  /** A digest of the configuration. A changed inventory runs at once. */
  readonly stamp: string;
  readonly written?: WrittenInventory | undefined;
  readonly failure?: { readonly atMs: number; readonly count: number; readonly reason: string };
}

export function lastRunOf({ id, delivery }: Inventory): InventoryRun | null {
  return storedConfiguration(delivery.source, RUN_PREFIX + id) as InventoryRun | null;
}

/** The time from which the inventory is due; Infinity for one that is disabled. */
function inventoryDueMs(inventory: Inventory, dayMs: number, nowMs: number): number {
  const run = lastRunOf(inventory);
  if (!inventory.isEnabled) return Infinity;
  if (run?.stamp !== stampOf(inventory)) return 0;
  const { written, failure } = run;
  if (isFutureDated(failure?.atMs ?? written?.startedMs ?? 0, nowMs)) return 0;
  if (failure !== undefined)
    return failure.atMs + Math.min(RETRY_MS.first * 4 ** (failure.count - 1), RETRY_MS.max);
  const days = inventory.isWeekly ? 7 : 1;
  const period = Math.floor(((written?.startedMs ?? 0) / dayMs + DAYS_SINCE_SUNDAY) / days);
  return ((period + 1) * days - DAYS_SINCE_SUNDAY) * dayMs;
}

/** Makes an inventory due now. */
export async function requestInventory(
  metadata: Pick<MetadataClient, 'root'>,
  inventory: Inventory,
): Promise<void> {
  const { name, bucketId } = inventory.delivery.source;
  const run: InventoryRun = { stamp: '', written: lastRunOf(inventory)?.written };
  await metadata.root('SetBucketConfiguration', {
    name,
    bucketId,
    configuration: RUN_PREFIX + inventory.id,
    document: JSON.stringify(run),
  });
}

/** Knows when each inventory is due, and writes it then. */
export class InventorySchedule {
  readonly #reports: ReportContext;
  readonly #buckets = new BucketSchedule((bucket) => bucket);
  /** When each inventory is due, by inventory id. Cached until the bucket's record changes. */
  #dueTimes = new WeakMap<BucketRecord, Map<string, number>>();
  #lastMs = 0;

  constructor(reports: ReportContext) {
    this.#reports = reports;
  }

  due(): readonly Partition[] {
    const { view, clock } = this.#reports.context;
    const nowMs = clock.wallMs();
    if (isFutureDated(this.#lastMs, nowMs)) this.#dueTimes = new WeakMap();
    this.#lastMs = nowMs;
    return this.#buckets.due(view, nowMs).flatMap((bucket) => {
      const { name, owner } = bucket;
      const times = this.#dueTimesOf(bucket);
      this.#buckets.postpone(bucket, Math.min(...times.values()));
      return [...times]
        .filter(([, dueMs]) => dueMs <= nowMs)
        .map(([id]) => ({
          id: `${name}/${id}`,
          account: owner,
          run: (signal: AbortSignal) => this.#run(name, id, signal),
        }));
    });
  }

  /** Due times by inventory id. A deleted inventory is due now, to clean up its stored result. */
  #dueTimesOf(bucket: BucketRecord): Map<string, number> {
    let times = this.#dueTimes.get(bucket);
    if (times === undefined) {
      const dayMs = dayMsOf(this.#reports.context.view.map().settings);
      const runs = Object.keys(bucket.configurations).filter((name) => name.startsWith(RUN_PREFIX));
      times = new Map(runs.map((name) => [name.slice(RUN_PREFIX.length), 0]));
      for (const each of inventoriesOf(bucket))
        times.set(each.id, inventoryDueMs(each, dayMs, this.#reports.context.clock.wallMs()));
      this.#dueTimes.set(bucket, times);
    }
    return times;
  }

  async #run(name: string, id: string, signal: AbortSignal): Promise<void> {
    const { context, logger } = this.#reports;
    const { view, clock } = context;
    // Read the bucket again: earlier inventories in the queue may have taken hours.
    const bucket = view.knownBucket(name);
    if (bucket === null) return;
    if ((this.#dueTimesOf(bucket).get(id) ?? Infinity) > clock.wallMs()) return;
    const inventory = inventoriesOf(bucket).find((each) => each.id === id);
    try {
      const run = inventory === undefined ? null : await this.#write(inventory, signal);
      await changeDocument(bucket, RUN_PREFIX + id, run && JSON.stringify(run), context);
      const { length } = inventoriesOf(bucket);
      if (length > PAUSE.fromInventories) await clock.sleep(PAUSE.msForEach * length, signal);
    } catch (error) {
      if (hasCode(error, 'CANCELLED')) return;
      // A 4xx error, such as an exceeded quota, is likely to persist, so use the longest delay.
      const pauseMs = toS3Error(error).status < 500 ? RETRY_MS.max : UNSTORED_PAUSE_MS;
      this.#dueTimesOf(view.knownBucket(name) ?? bucket).set(id, clock.wallMs() + pauseMs);
      logger.warn(
        { bucket: name, id, reason: reasonOf(error, this.#reports) },
        'cannot store the outcome of an inventory; will retry',
      );
    }
  }

  async #write(inventory: Inventory, signal: AbortSignal): Promise<InventoryRun> {
    const { logger, count } = this.#reports;
    const names = { bucket: inventory.delivery.source.name, id: inventory.id };
    const run = await attempt(inventory, this.#reports, signal);
    count('inventory', run.failure === undefined ? 'delivered' : 'failed');
    if (run.failure === undefined) logger.info({ ...names, ...run.written }, 'inventory written');
    else
      logger.warn(
        { ...names, reason: run.failure.reason },
        'cannot write an inventory; will retry',
      );
    return run;
  }
}

async function attempt(
  inventory: Inventory,
  reports: ReportContext,
  signal: AbortSignal,
): Promise<InventoryRun> {
  const { context } = reports;
  const [stamp, last] = [stampOf(inventory), lastRunOf(inventory)];
  try {
    return { stamp, written: await writeInventory(inventory, context, signal) };
  } catch (error) {
    signal.throwIfAborted();
    const count = last?.stamp === stamp ? (last.failure?.count ?? 0) + 1 : 1;
    return {
      stamp,
      written: last?.written,
      failure: { atMs: context.clock.wallMs(), count, reason: reasonOf(error, reports) },
    };
  }
}

function stampOf({ id, delivery }: Inventory): string {
  return createHash('sha256')
    .update(delivery.source.configurations[`inventory/${id}`] ?? '')
    .digest('hex')
    .slice(0, 16);
}
