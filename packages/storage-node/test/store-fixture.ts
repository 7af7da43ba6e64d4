import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import {
  RateLimiter,
  seededRandom,
  silentLogger,
  StoreError,
  systemClock,
  systemFiles,
} from '@azimuth/common';
import { systemHost } from '@azimuth/runtime';
import { MemoryIndexBackend, TestDisk } from '@azimuth/testkit';
import type { ShardStoreHarness } from '@azimuth/testkit';

import { Disk } from '../src/disk/disk';
import { openDiskIdentity } from '../src/disk/disk-identity';
import { indexBackendAt } from '../src/index/index-backend';
import type { IndexBackend } from '../src/index/index-backend';
import { ClientLoad } from '../src/repair/client-load';
import { SegmentStore } from '../src/store/segment-store';
import type { SegmentStoreOptions } from '../src/store/store-options';
import { silentObserver } from '../src/store/store-observer';

export const OWNER = { clusterId: 'c'.repeat(32), zone: 'a', nodeId: 'storage-a-1' };
export const MIB = 1024 * 1024;

/** What a shard server needs of repair, for tests of everything else. */
export const NO_REPAIR = {
  repairLimiter: new RateLimiter(systemClock, { bytesPerSecond: 1e12, operationsPerSecond: 1e9 }),
  clientLoad: new ClientLoad(systemClock),
  sum: () => Promise.reject(new StoreError('INVALID_ARGUMENT')),
};

export interface Machine {
  readonly disk: Disk;
  readonly indexBackend: IndexBackend;
}

/** Mimics a large disk: each maintenance round checkpoints, and startup audits nothing. */
export const AS_IF_LARGE = { maintenance: { tailRecords: 1, tailSegments: 1, startAuditKeys: 0 } };

export async function audit(store: SegmentStore): Promise<void> {
  while (!store.isAudited) await store.maintain();
}

/** Formats the disk when needed and opens its store with small limits, so that tests reach them. */
export async function openStore(
  machine: Machine,
  options: Partial<SegmentStoreOptions> = {},
): Promise<SegmentStore> {
  const { random = seededRandom(4711) } = options;
  const identity = await openDiskIdentity(machine.disk, OWNER, random);
  return SegmentStore.open({
    disk: machine.disk,
    identity,
    indexBackend: machine.indexBackend,
    clock: systemClock,
    random,
    logger: silentLogger,
    observer: silentObserver,
    space: { lowSpaceBytes: 0, capacityBytes: null },
    segmentBytesMax: MIB,
    ownSegmentAboveBytes: MIB,
    ...options,
  });
}

export interface SimMachine extends Machine {
  readonly disk: TestDisk;
  readonly indexBackend: MemoryIndexBackend;
  /** The disk loses its power: what was not synced may be gone, of the index as well. */
  powerLoss(): void;
}

export function simMachine(seed: number, capacityBytes = 256 * MIB): SimMachine {
  const random = seededRandom(seed);
  const disk = new TestDisk({ random, capacityBytes });
  const indexBackend = new MemoryIndexBackend();
  const powerLoss = (): void => {
    disk.powerLoss();
    indexBackend.powerLoss(random);
  };
  return { disk, indexBackend, powerLoss };
}

export async function fileMachine(): Promise<Machine & { remove(): Promise<void> }> {
  const root = await mkdtemp(join(tmpdir(), 'azimuth-store-'));
  return {
    disk: new Disk(systemFiles, root),
    indexBackend: indexBackendAt(systemHost, join(root, 'index')),
    remove: () => rm(root, { recursive: true, force: true }),
  };
}

async function segmentHarness(
  machine: Machine,
  remove: () => Promise<void>,
): Promise<ShardStoreHarness> {
  let store = await openStore(machine);
  return {
    get store() {
      return store;
    },
    async reopen() {
      await store.close();
      store = await openStore(machine);
    },
    async dispose() {
      await store.close();
      await remove();
    },
  };
}

export const HARNESSES: Readonly<Record<string, () => Promise<ShardStoreHarness>>> = {
  'simulated disk': () => segmentHarness(simMachine(1), () => Promise.resolve()),
  files: async () => {
    const machine = await fileMachine();
    return segmentHarness(machine, () => machine.remove());
  },
};
