import { BlobDiscarder } from './blob-discarder';
import { BodyMemory } from './body-memory';
import type { DataPath } from './data-path';
import type { DataPathContext, DataPathOptions } from './data-path-context';
import { ReadHedging } from './read-hedging';
import type { ReadCounts } from './read-hedging';
import { readObject } from './read-object';
import { writeObject } from './write/write-object';

/** The erasure-coded data path, with metrics and a way to await its background work. */
export interface ErasureDataPath extends DataPath {
  /** Resolves when background deletions are done. */
  idle(): Promise<void>;
  readCounts(): ReadCounts;
  /** Bytes of bodies that are in memory now, for metrics. */
  memoryBytes(): { readonly writing: number; readonly reading: number };
  /** The number of uploads that wait for memory, for metrics. */
  waitingUploads(): number;
}

export function createDataPath(options: DataPathOptions): ErasureDataPath {
  const { codec, clock } = options;
  const discarder = new BlobDiscarder(options);
  const context: DataPathContext = {
    ...options,
    memory: new BodyMemory(codec, clock, options.transfersMax),
    discarder,
    hedging: new ReadHedging(clock),
  };
  return {
    write: (source, writeOptions) => writeObject(context, source, writeOptions),
    read: (body, range, sink, signal = new AbortController().signal, sender?) =>
      readObject(context, body, { range, signal, sender }, sink),
    discard: (blobs) => discarder.discard(blobs),
    idle: () => discarder.idle(),
    readCounts: () => context.hedging.counts,
    memoryBytes: () => context.memory.usedBytes,
    waitingUploads: () => context.memory.uploads.waitingCount,
  };
}
