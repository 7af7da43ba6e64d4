/** The buffer grows to this share of the tables. */
const TABLES_SHARE = 1 / 4;
/** What a record takes in LevelDB's skip list, besides its key and its value. */
const RECORD_OVERHEAD_BYTES = 32;
/** LevelDB flushes by itself only this much later. Two flushes in a row would cost two rewrites. */
const BACKSTOP_FACTOR = 1.25;
/** It grows in steps of this share of the minimum, so that its owner can make room bit by bit. */
const STEP_SHARE = 1 / 16;

/** A deletion has no value. */
interface Operation {
  readonly key: Buffer;
  readonly value?: Buffer | null;
}

/** A write buffer has at least `minBytes`, even when `maxBytes` is less. */
export interface WriteBufferLimits {
  readonly minBytes: number;
  /** Default: it does not grow. */
  readonly maxBytes?: number;
  /** Is asked before each step beyond `minBytes`. Default: yes. */
  readonly mayGrowTo?: (bytes: number) => boolean;
}

interface BufferedTables {
  sizeBytes(): Promise<number>;
  /** Writes the buffer to a table. Writes go on meanwhile, into a new buffer. */
  flush(): Promise<void>;
}

/**
 * Decides when LevelDB writes its memory table to a file. Under random reads, each new table makes
 * it rewrite all others. With a buffer of a fixed size, a write would so cost in proportion to the
 * whole store. This one grows with the store. See docs/decisions/0027-checkpoints-as-snapshots.md.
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

  /** The `writeBufferSize` for LevelDB, which cannot change while a store is open. */
  static backstopBytes({ minBytes, maxBytes = minBytes }: WriteBufferLimits): number {
    return Math.ceil(BACKSTOP_FACTOR * Math.max(minBytes, maxBytes));
  }

  /** Counts a write. Resolves when a flush that it starts has ended, and never rejects. */
  async add(operations: readonly Operation[]): Promise<void> {
    for (const { key, value } of operations) {
      this.#usedBytes += RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
    }
    if (this.#isFlushing || this.#usedBytes < this.#capacityBytes) return;
    this.#isFlushing = true;
    // The store was closed, or its next write reports the failure.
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
