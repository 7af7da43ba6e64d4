import { seededRandom, silentLogger } from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import { openDiskIdentity, SegmentStore, silentObserver } from '@azimuth/storage-node';
import { MemoryIndexBackend, TestDisk } from '@azimuth/testkit';

export interface StorageMachineOptions {
  readonly nodeId: string;
  readonly zone: string;
  readonly clusterId: string;
  readonly seed: number;
  readonly clock: Clock;
}

/** Small limits, so that a few shards fill a segment and larger shards get their own segment. */
const SEGMENT_BYTES_MAX = 200_000;
const OWN_SEGMENT_ABOVE_BYTES = 150_000;
const CAPACITY_BYTES = 64 * 1024 * 1024;

/** A storage node with one disk: the real store on a simulated disk. */
export class StorageMachine {
  readonly nodeId: string;
  readonly zone: string;
  readonly disk: TestDisk;
  readonly #options: StorageMachineOptions;
  readonly #index = new MemoryIndexBackend();
  readonly #random: Random;
  #store: SegmentStore | null = null;
  #lives = 0;
  #diskId = '';

  constructor(options: StorageMachineOptions) {
    this.nodeId = options.nodeId;
    this.zone = options.zone;
    this.#options = options;
    this.#random = seededRandom(options.seed);
    this.disk = new TestDisk({ random: this.#random, capacityBytes: CAPACITY_BYTES });
  }

  get diskId(): string {
    return this.#diskId;
  }

  get incarnation(): string {
    return `i${String(this.#lives)}`;
  }

  /** The node's segment store, or null while the machine is down. */
  get store(): SegmentStore | null {
    return this.disk.isCrashed ? null : this.#store;
  }

  async start(): Promise<void> {
    const { clusterId, zone, nodeId, seed, clock } = this.#options;
    const random = seededRandom(seed + 1);
    const identity = await openDiskIdentity(this.disk, { clusterId, zone, nodeId }, random);
    this.#diskId = identity.diskId;
    this.#lives += 1;
    this.#store = await SegmentStore.open({
      disk: this.disk,
      identity,
      indexBackend: this.#index,
      clock,
      random,
      logger: silentLogger,
      observer: silentObserver,
      space: { lowSpaceBytes: 0, capacityBytes: null },
      segmentBytesMax: SEGMENT_BYTES_MAX,
      ownSegmentAboveBytes: OWN_SEGMENT_ABOVE_BYTES,
    });
  }

  /**
   * Kills the machine if it is still alive, and starts it again. With `power`, unsynced data may be
   * lost.
   */
  async restart(kind: 'process' | 'power'): Promise<void> {
    const dead = this.#store;
    this.#store = null;
    if (!this.disk.isCrashed) {
      this.disk.inject({ atOperation: 1, kind: 'crash' });
      await this.disk.syncParent().catch(() => undefined);
    }
    // Wait until the remaining work of the dead process has failed. Its disk refuses every
    // operation.
    await dead?.close().catch(() => undefined);
    if (kind === 'power') {
      this.disk.powerLoss();
      this.#index.powerLoss(this.#random);
    } else {
      this.disk.kill();
    }
    await this.start();
  }
}
