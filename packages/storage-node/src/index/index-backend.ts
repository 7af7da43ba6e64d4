import { StoreError } from '@azimuth/common';
import { isCorruptionError, KvDirectory } from '@azimuth/kv';
import type { KvContext } from '@azimuth/kv';

/** LevelDB memtable bounds. The largest holds about 300,000 shards; crash recovery replays it. */
const WRITE_BUFFER = { minBytes: 4 * 1024 * 1024, maxBytes: 64 * 1024 * 1024 };
const CACHE_BYTES = 32 * 1024 * 1024;

/** Storage of the shard index. It may be lost or corrupted, as the segments can rebuild it. */
export type IndexBackend = Pick<KvDirectory, 'open' | 'sync' | 'destroy'>;

/** The shard index in the directory `path`. */
export function indexBackendAt(context: KvContext, path: string): IndexBackend {
  const options = { writeBuffer: WRITE_BUFFER, cacheBytes: CACHE_BYTES, hasDurableLog: true };
  return new KvDirectory(context, path, options);
}

/** Throws a corruption error of the engine as our own STATE_CORRUPT, and other errors unchanged. */
export function throwNamed(error: unknown): never {
  if (!isCorruptionError(error)) throw error;
  throw new StoreError('STATE_CORRUPT', { store: 'shard index' }, error);
}
