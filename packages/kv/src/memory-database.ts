import { PAGE_BYTES } from './kv-engine';
import type {
  KvDatabase,
  KvEntry,
  KvIterator,
  KvOperation,
  KvPage,
  KvRange,
  KvSnapshot,
} from './kv-engine';
import { KvError } from './kv-error';
import type { OrderedMap } from './ordered-map';

/** A database without files, for tests. The simulated engine extends it with persistence. */
export class MemoryDatabase implements KvDatabase {
  protected content: OrderedMap;
  #isClosed = false;

  constructor(content: OrderedMap) {
    this.content = content;
  }

  getSync(key: Buffer): Buffer | undefined {
    this.requireReadable();
    return valueOf(this.content, key);
  }

  get(key: Buffer): Promise<Buffer | undefined> {
    return this.#read(() => valueOf(this.content, key));
  }

  getMany(keys: Buffer[]): Promise<(Buffer | undefined)[]> {
    return this.#read(() => keys.map((key) => valueOf(this.content, key)));
  }

  readPage(range: KvRange, limit: number): Promise<KvPage> {
    return this.#read(() => pageOf(this.content, range, limit));
  }

  snapshot(): KvSnapshot {
    this.requireOpen();
    let content: OrderedMap | null = this.content.clone();
    const view = (): OrderedMap => content ?? throwClosed('Snapshot');
    return {
      getMany: (keys) => this.#read(() => keys.map((key) => valueOf(view(), key))),
      readPage: (range, limit) => this.#read(() => pageOf(view(), range, limit)),
      close: () => {
        content = null;
        return Promise.resolve();
      },
    };
  }

  iterator(range: KvRange): KvIterator<KvEntry> {
    const snapshot = this.snapshot();
    const rest = { ...range };
    return {
      next: async (limit) => {
        const { entries } = await snapshot.readPage(rest, limit);
        const [last] = entries.at(-1) ?? [];
        if (last !== undefined) rest.gt = last;
        return entries;
      },
      close: () => snapshot.close(),
    };
  }

  keys(range: KvRange): KvIterator<Buffer> {
    const entries = this.iterator(range);
    return { ...entries, next: async (limit) => (await entries.next(limit)).map(([key]) => key) };
  }

  async write(operations: readonly KvOperation[]): Promise<void> {
    this.requireOpen();
    this.content.apply(operations);
    await this.completion();
  }

  flush(): Promise<void> {
    return this.completion();
  }

  compact(): Promise<void> {
    return this.completion();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.completion();
  }

  /** Awaited before an operation returns. The simulator overrides it to defer the result. */
  protected completion(): Promise<void> {
    return Promise.resolve();
  }

  protected requireOpen(): void {
    if (this.#isClosed) throwClosed('Database');
  }

  protected requireReadable(): void {
    this.requireOpen();
  }

  async #read<Result>(read: () => Result): Promise<Result> {
    try {
      this.requireReadable();
      return read();
    } finally {
      await this.completion();
    }
  }
}

function valueOf(content: OrderedMap, key: Buffer): Buffer | undefined {
  const value = content.get(key.toString('latin1'));
  return value === undefined ? undefined : Buffer.from(value, 'latin1');
}

function pageOf(content: OrderedMap, { gt, gte, lt, lte }: KvRange, limit: number): KvPage {
  const end = boundOf(lte, lt);
  const entries: KvEntry[] = [];
  let sizeBytes = 0;
  for (const [key, value] of content.entries(boundOf(gt, gte))) {
    if (end !== undefined && key >= end) break;
    entries.push([Buffer.from(key, 'latin1'), Buffer.from(value, 'latin1')]);
    sizeBytes += key.length + value.length;
    if (entries.length >= limit || sizeBytes > PAGE_BYTES) return { entries, isLast: false };
  }
  return { entries, isLast: true };
}

/** Returns the smallest key greater than `after`, or `at` if `after` is undefined. */
function boundOf(after: Buffer | undefined, at: Buffer | undefined): string | undefined {
  return after === undefined ? at?.toString('latin1') : `${after.toString('latin1')}\0`;
}

function throwClosed(what: string): never {
  throw new KvError('KV_FAILED', `${what} is not open`);
}
