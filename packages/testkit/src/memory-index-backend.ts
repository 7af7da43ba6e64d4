import { required } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import { MemoryDatabase, OrderedMap } from '@azimuth/kv';
import type { KvDatabase, KvOperation } from '@azimuth/kv';
import type { IndexBackend } from '@azimuth/storage-node';

/**
 * An index in memory that survives the store that opened it, like a file. After a kill, the same
 * database returns. `powerLoss` drops a random part of the writes since the last `open` or `sync`;
 * each write is kept or lost as a whole. This matches LevelDB, which skips unreadable parts of its
 * log and continues after them.
 */
export class MemoryIndexBackend implements IndexBackend {
  #content = new OrderedMap();
  #durable = new OrderedMap();
  #unsynced: (readonly KvOperation[])[] = [];
  #database: KvDatabase | null = null;

  async open(): Promise<KvDatabase> {
    await this.sync();
    const database = new MemoryDatabase(this.#content);
    const write = database.write.bind(database);
    database.write = async (operations) => {
      await write(operations);
      this.#unsynced.push(operations);
    };
    return (this.#database = database);
  }

  sync(): Promise<void> {
    this.#durable = this.#content.clone();
    this.#unsynced = [];
    return Promise.resolve();
  }

  async destroy(): Promise<void> {
    this.#content = new OrderedMap();
    await Promise.all([this.sync(), this.#database?.close()]);
  }

  /** Simulates a power loss of the disk. The store must be closed. */
  powerLoss(random: Random): void {
    for (const write of this.#unsynced.splice(0))
      if (random.below(2) === 0) this.#durable.apply(write);
    this.#content = this.#durable.clone();
  }

  /** The open database, for tests that corrupt the index. */
  get database(): KvDatabase {
    return required(this.#database, 'open database');
  }
}
