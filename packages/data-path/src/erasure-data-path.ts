import { BlobDiscarder } from './blob-discarder';
import type { DataPath } from './data-path';
import type { DataPathContext, DataPathOptions } from './data-path-context';
import { readObject } from './read-object';
import { ReadPacing } from './read-pacing';
import type { ReadCounts } from './read-pacing';
import { StripePool } from './stripe-pool';
import { writeObject } from './write/write-object';

/** A data path that can be drained. */
export interface ErasureDataPath extends DataPath {
  /** Resolves when background deletions are done. */
  idle(): Promise<void>;
  /** Numbers of shard reads sent so far, for metrics. */
  readCounts(): ReadCounts;
  /** Bytes of bodies that are in memory now, for metrics. */
  memoryBytes(): { readonly writing: number; readonly reading: number };
}

/** Creates the data path from a storage client and a codec. */
export function createDataPath(options: DataPathOptions): ErasureDataPath {
  const { codec, clock } = options;
  const pool = { arena: codec.arena, budgetBytes: Math.floor(codec.arena.freeBytes / 2), clock };
  const discarder = new BlobDiscarder(options);
  const context: DataPathContext = {
    ...options,
    writePool: new StripePool(pool),
    readPool: new StripePool({ ...pool, onPressure: options.onReadPressure }),
    discarder,
    pacing: new ReadPacing(clock),
  };
  return {
    write: (source, writeOptions) => writeObject(context, source, writeOptions),
    read: (body, range, sink, signal = new AbortController().signal, sender?) =>
      readObject(context, body, { range, signal, sender }, sink),
    discard: (blobs) => discarder.discard(blobs),
    idle: () => discarder.idle(),
    readCounts: () => context.pacing.counts,
    memoryBytes: () => ({
      writing: context.writePool.usedBytes,
      reading: context.readPool.usedBytes,
    }),
  };
}
