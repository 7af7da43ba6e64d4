/** Operations that list and run inventories. Bucket owners configure them through S3. */
import { invalidArgument } from '@azimuth/common';
import { inventoriesOf, lastRunOf, requestInventory } from '@azimuth/jobs';
import { isPaused } from '@azimuth/runtime';

import { reads, text, writes } from '../operation';
import { mapBuckets } from './bucket-records';

const POLL_MS = 500;

export const INVENTORY_OPERATIONS = {
  ListInventories: reads({}, async (call) => {
    const byBucket = await mapBuckets(call, (bucket) =>
      inventoriesOf(bucket).map((inventory) => {
        const { delivery, id, isEnabled } = inventory;
        const { written = null, failure = null } = lastRunOf(inventory) ?? {};
        return { bucket: delivery.source.name, id, isEnabled, written, failure };
      }),
    );
    return byBucket.flat();
  }),
  /** Asks a gateway to write an S3 Inventory report now, and waits until it is written. */
  RunInventory: writes({ bucket: text, id: text }, async (call, { bucket: name, id }) => {
    const { metadata, view, signal } = call;
    for (let isRequested = false; ; isRequested = true) {
      if (isPaused(view, 'inventories', call.clock.wallMs()))
        throw invalidArgument('inventories are paused', 'run `azimuth jobs resume inventories`');
      const bucket = await metadata.queryRoot('GetBucket', { name }, { signal });
      const inventory =
        bucket && inventoriesOf(bucket).find((each) => each.id === id && each.isEnabled);
      if (inventory == null) throw invalidArgument(`${name} has no enabled inventory ${id}`);
      const { stamp = '', written, failure } = lastRunOf(inventory) ?? {};
      if (!isRequested) await requestInventory(metadata, inventory);
      else if (failure !== undefined)
        throw invalidArgument(`the inventory failed: ${failure.reason}`);
      else if (stamp !== '' && written !== undefined) return written;
      await view.waitForChange(POLL_MS);
    }
  }),
};
