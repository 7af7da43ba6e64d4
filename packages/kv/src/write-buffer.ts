/** The write buffer may grow to this fraction of the total SSTable size. */
const TABLES_SHARE = 1 / 4;
/** What a record takes in LevelDB's skip list, besides its key and its value. */
const RECORD_OVERHEAD_BYTES = 32;
/** Sets LevelDB's own flush threshold above ours, so that `WriteBuffer` decides when to flush. */
const BACKSTOP_FACTOR = 1.25;
/** Growth step of the buffer as a share of `minBytes`, so disk space is reserved gradually. */
const STEP_SHARE = 1 / 16;

/** A put, or a delete if `value` is absent. */
interface Operation {
  readonly key: Buffer;
  readonly value?: Buffer | null;
}

/** A write buffer has at least `minBytes`, even when `maxBytes` is less. */
export interface WriteBufferLimits {
  readonly minBytes: number;
  /** The size up to which the buffer may grow. Default: `minBytes`. */
  readonly maxBytes?: number;
  /** Approves each growth step beyond `minBytes`. Default: always. */
  readonly mayGrowTo?: (bytes: number) => boolean;
}

interface BufferedTables {
  sizeBytes(): Promise<number>;
  /** Writes the buffer to a table. Writes go on meanwhile, into a new buffer. */
  flush(): Promise<void>;
}

/**
 * Decides when LevelDB flushes its memtable. With random reads, each flush makes LevelDB compact
 * the whole store. So the memtable grows with the store, which makes flushes rarer and bounds write
 * amplification. See docs/decisions/0027-checkpoints-as-snapshots.md.
 */
export class WriteBuffer {
  readonly #tables: BufferedTables;
  readonly #limits: WriteBufferLimits;
  #usedBytes = 0;
  #capacityBytes: number;
  #isFlushing = false;

  constructor(tables: BufferedTables, limits: WriteBufferLimits) {
    this.#tables = tables;
    this.#limits = limits;
    this.#capacityBytes = limits.minBytes;
  }

  /** LevelDB's `writeBufferSize`. It is fixed while open, so it exceeds our largest buffer. */
  static backstopBytes({ minBytes, maxBytes = minBytes }: WriteBufferLimits): number {
    return Math.ceil(BACKSTOP_FACTOR * Math.max(minBytes, maxBytes));
  }

  /** Adds a write's size to the memtable usage, and grows or flushes it if full. Never rejects. */
  async add(operations: readonly Operation[]): Promise<void> {
    for (const { key, value } of operations) {
      this.#usedBytes += RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
    }
    if (this.#isFlushing || this.#usedBytes < this.#capacityBytes) return;
    this.#isFlushing = true;
    // Ignore a failed flush: either the store was closed, or its next write reports the error.
    await this.#growOrFlush().catch(() => undefined);
    this.#isFlushing = false;
  }

  async #growOrFlush(): Promise<void> {
    const { minBytes, maxBytes = minBytes, mayGrowTo = () => true } = this.#limits;
    const wantedBytes = Math.min(maxBytes, TABLES_SHARE * (await this.#tables.sizeBytes()));
    const nextBytes = Math.min(wantedBytes, this.#usedBytes + STEP_SHARE * minBytes);
    if (this.#usedBytes < nextBytes && mayGrowTo(nextBytes)) {
      this.#capacityBytes = nextBytes;
      return;
    }
    [this.#usedBytes, this.#capacityBytes] = [0, minBytes];
    await this.#tables.flush();
  }
}
