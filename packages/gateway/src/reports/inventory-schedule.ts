import { createHash } from 'node:crypto';

import { dayMsOf, storedConfiguration } from '@azimuth/bucket-rules';
import type { MetadataClient } from '@azimuth/clients';

import { changeDocument } from '../s3/configuration/bucket-change';
import { inventoriesOf } from '../s3/configuration/inventory';
import type { Inventory } from '../s3/configuration/inventory';
import { reasonOf } from './report-context';
import type { ReportContext } from './report-context';
import { writeInventory } from './write-inventory';
import type { WrittenInventory } from './write-inventory';

const RUN_PREFIX = 'inventory-run/';
const RETRY_MS = { first: 2_000, max: 3_600_000 };
/** The first of January 1970 was a Thursday, and a week begins on Sunday (I-1). */
const DAYS_SINCE_SUNDAY = 4;

/** The outcome of the last attempts. It is stored with the bucket. */
export interface InventoryRun {
  /** A digest of the configuration. A changed inventory runs at once. */
  readonly stamp: string;
  readonly written?: WrittenInventory | undefined;
  readonly failure?: { readonly atMs: number; readonly count: number; readonly reason: string };
}

export function lastRunOf({ id, delivery }: Inventory): InventoryRun | null {
  return storedConfiguration(delivery.source, RUN_PREFIX + id) as InventoryRun | null;
}

export function isInventoryDue(inventory: Inventory, nowMs: number, dayMs: number): boolean {
  const run = lastRunOf(inventory);
  if (!inventory.isEnabled) return false;
  if (run?.stamp !== stampOf(inventory)) return true;
  const { written, failure } = run;
  if (failure !== undefined)
    return (
      nowMs - failure.atMs >= Math.min(RETRY_MS.first * 2 ** (failure.count - 1), RETRY_MS.max)
    );
  const periodOf = (timeMs: number): number =>
    Math.floor((timeMs / dayMs + DAYS_SINCE_SUNDAY) / (inventory.isWeekly ? 7 : 1));
  return periodOf(nowMs) > periodOf(written?.startedMs ?? 0);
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

/** Writes the inventories that are due, one after the other. */
export async function writeDueInventories(
  reports: ReportContext,
  signal: AbortSignal,
): Promise<void> {
  const { context, logger, count } = reports;
  const { view, clock } = context;
  for (const bucket of [...view.buckets()]) {
    const ids = inventoriesOf(bucket).map(({ id }) => id);
    for (const name of Object.keys(bucket.configurations)) {
      if (name.startsWith(RUN_PREFIX) && !ids.includes(name.slice(RUN_PREFIX.length)))
        await changeDocument(bucket, name, null, context);
    }
    for (const id of ids) {
      // The inventories before this one may have taken hours.
      const current = view.knownBucket(bucket.name);
      const inventory = current && inventoriesOf(current).find((each) => each.id === id);
      if (
        inventory == null ||
        !isInventoryDue(inventory, clock.wallMs(), dayMsOf(view.map().settings))
      )
        continue;
      const run = await attempt(inventory, reports, signal);
      count('inventory', run.failure === undefined ? 'delivered' : 'failed');
      if (run.failure === undefined)
        logger.info({ bucket: bucket.name, id, ...run.written }, 'inventory written');
      else
        logger.warn(
          { bucket: bucket.name, id, reason: run.failure.reason },
          'cannot write an inventory; will retry',
        );
      await changeDocument(
        inventory.delivery.source,
        RUN_PREFIX + id,
        JSON.stringify(run),
        context,
      );
    }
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
