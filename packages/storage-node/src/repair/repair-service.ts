import { createStorageClient } from '@azimuth/cluster-client';
import type { ShardSumRequest, StorageClientOptions } from '@azimuth/cluster-client';
import { Demand, RateLimiter, StoreError, withAnySignal } from '@azimuth/common';
import type { Random, Siblings } from '@azimuth/common';
import { createCodec } from '@azimuth/erasure';
import type { Codec } from '@azimuth/erasure';

import type { StorageConfig } from '../storage-config';
import { ClientLoad, repairShare } from './client-load';
import { ShardRebuilder } from './shard-rebuilder';
import { sumShards } from './shard-summer';
import type { ShardSum } from './shard-summer';
import { TermReader } from './term-reader';
import type { TermReaderOptions } from './term-reader';

type RepairSettings = Pick<StorageConfig, Extract<keyof StorageConfig, `repair${string}`>>;

export interface RepairServiceOptions
  extends RepairSettings, Omit<StorageClientOptions, 'local'>, Omit<TermReaderOptions, 'storage'> {
  readonly random: Random;
  readonly siblings?: Siblings;
}

/** Rebuilds shards onto this node's disks, and combines source shards for other nodes' rebuilds. */
export class RepairService {
  readonly limiter: RateLimiter;
  readonly clientLoad: ClientLoad;
  readonly #storage: TermReaderOptions['storage'];
  readonly #reader: TermReader;
  readonly #codec: Codec;
  readonly #rebuilder: ShardRebuilder;
  readonly #stopped = new AbortController();
  readonly #running = new Set<Promise<unknown>>();

  constructor(options: RepairServiceOptions) {
    const { repairBytesPerSecond, repairOperationsPerSecond } = options;
    const { network, rpc, tls, clusterId, bulkMode, clock, logger } = options;
    this.#storage = createStorageClient({ network, rpc, tls, clusterId, bulkMode, clock, logger });
    this.#reader = new TermReader({ ...options, storage: this.#storage });
    this.#codec = createCodec({ arenaBytes: options.repairArenaBytes });
    this.clientLoad = new ClientLoad(clock);
    const demand = new Demand('repair', options);
    this.limiter = new RateLimiter(
      clock,
      { bytesPerSecond: repairBytesPerSecond, operationsPerSecond: repairOperationsPerSecond },
      () => demand.claim('') * repairShare(this.clientLoad.reading),
    );
    this.#rebuilder = new ShardRebuilder({
      ...options,
      codec: this.#codec,
      reader: this.#reader,
      limiter: this.limiter,
      crossCheckEveryBytes: options.repairCrossCheckEveryBytes,
    });
  }

  sum(request: ShardSumRequest): Promise<ShardSum> {
    const context = { signal: this.#stopped.signal, purpose: 'repair' } as const;
    return this.#track(sumShards(this.#codec, this.#reader, request, context));
  }

  readonly rebuild: ShardRebuilder['rebuild'] = (store, request, signal) => {
    const work = (either: AbortSignal) => this.#rebuilder.rebuild(store, request, either);
    return this.#track(withAnySignal([signal, this.#stopped.signal], work));
  };

  async close(): Promise<void> {
    this.#stopped.abort(new StoreError('CANCELLED'));
    await Promise.allSettled([...this.#running]);
    await this.#storage.close();
  }

  #track<T>(work: Promise<T>): Promise<T> {
    this.#running.add(work);
    const forget = (): void => void this.#running.delete(work);
    work.then(forget, forget);
    return work;
  }
}
