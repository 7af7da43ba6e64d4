import type { Socket } from 'node:net';

import {
  offAbort,
  onAbort,
  preAuthLimit,
  PreAuthQueue,
  StoreError,
  systemNetwork,
  systemProcess,
} from '@azimuth/common';
import type { DiskGroup, DiskMethod } from '@azimuth/storage-node';

import type { Worker } from './worker';
import { WorkerPool } from './worker-pool';
import type { WorkerPoolOptions } from './worker-pool';

/** How long a shard connection may take to send the id of its disk. */
const UNNAMED_TIMEOUT_MS = 10_000;

let lastCallId = 0;

/** Starts the workers that own the disks, and presents them as one `DiskGroup`. */
export async function openDisksInWorkers(
  options: Omit<WorkerPoolOptions, 'route'>,
  bulkPort: number,
): Promise<DiskGroup> {
  const { joinDiskCalls, readDiskId } = await import('@azimuth/storage-node');
  const unnamed = new PreAuthQueue({
    clientsMax: preAuthLimit('shards', systemProcess.descriptorLimit()),
    timeoutMs: UNNAMED_TIMEOUT_MS,
    clock: options.clock,
  });
  const route = async (accepted: Socket): Promise<void> => {
    if (pool.workers.some(({ health }) => health === null)) {
      accepted.destroy();
      return;
    }
    const named = await readDiskId(systemNetwork, accepted, unnamed);
    if (named === null) return;
    const connection = { ...named, nth: 0 };
    const owner = pool.workers.find((worker) => hasDisk(worker, named.diskId));
    if (owner === undefined) pool.dispatch(connection);
    else owner.connections.add(connection);
  };
  const pool = new WorkerPool({ ...options, route: (accepted) => void route(accepted) });
  await pool.start();
  return {
    bulkPort,
    // While a worker restarts, its disks report their last statistics, so they do not look lost.
    disks: () => pool.workers.flatMap(({ health }) => health?.disks ?? []),
    calls: joinDiskCalls(
      options.clock,
      pool.workers.map((worker) => ({
        has: (diskId) => hasDisk(worker, diskId),
        call: (...call) => callDisks(worker, ...call),
      })),
    ),
    registry: pool.registry,
    whyNotReady: () => pool.whyNotReady(),
    async drain() {
      await Promise.allSettled(pool.workers.map(({ call }) => call('drain')));
    },
    close: () => pool.close().finally(() => unnamed.clear()),
  };
}

function hasDisk({ health }: Worker, diskId: string | undefined): boolean {
  return health?.disks.some((disk) => disk.diskId === diskId) === true;
}

function callDisks(worker: Worker, method: DiskMethod, request: object, signal: AbortSignal) {
  const callId = (lastCallId += 1);
  return new Promise<object>((resolve, reject) => {
    const cancel = (): void => {
      worker.tell('cancel', callId);
      reject(new StoreError('CANCELLED'));
    };
    void worker
      .call('callDisks', callId, method, request)
      .then(resolve, reject)
      .finally(() => offAbort(signal, cancel));
    onAbort(signal, cancel);
  });
}
