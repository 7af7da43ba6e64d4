import { StoreError } from '@azimuth/common';
import type { IndexCommands, ReplicaOrigin } from '@azimuth/records';

import type { CheckedStore } from '../engine/checked-store';
import { plainKey } from './record-keys';

type Fence = IndexCommands['FenceRegion']['args'];

const KEY = plainKey('s', Buffer.alloc(0));
const OPEN: Fence = { mode: 'active', epoch: 0 };

/**
 * Rejects client writes while the region is a standby (passive). Gateways reject them too, but a
 * gateway may not know of the switch to standby yet, or may have admitted a write before it.
 */
export class RegionFence {
  readonly #records: CheckedStore;
  #fence: Fence | null = null;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  /** Drops the cached region mode. Call it when the store is replaced, as by a Raft snapshot. */
  reload(): void {
    this.#fence = null;
  }

  /** Makes the region active or passive. Ignores a stale `epoch`, as from a replayed command. */
  set({ mode, epoch }: Fence): void {
    if (epoch <= this.#read().epoch) return;
    this.#fence = { mode, epoch };
    this.#records.putRecord(KEY, this.#fence);
  }

  /**
   * Rejects a client write, which has no `replica` origin, while the region is passive.
   * @throws StoreError REGION_PASSIVE
   */
  check(replica: ReplicaOrigin | undefined): void {
    if (replica === undefined && this.#read().mode === 'passive') {
      throw new StoreError('REGION_PASSIVE');
    }
  }

  #read(): Fence {
    this.#fence ??= (this.#records.getRecord(KEY) ?? OPEN) as Fence;
    return this.#fence;
  }
}
