/** The bytes of an object, or null when it does not exist. */
export type Content = Uint8Array | null;

interface Write {
  readonly content: Content;
  readonly startedAt: number;
  /** When the write was acknowledged. While null, it may or may not take effect. */
  acknowledgedAt: number | null;
}

/** Tracks what the clients know about each key: acknowledged contents and possible contents. */
export class KnownObjects {
  readonly #writes = new Map<string, Write[]>();
  #time = 0;

  /**
   * Records that a client starts to write `content` to `key`. Call the returned function when the
   * client gets the acknowledgement.
   */
  begin(key: string, content: Content): () => void {
    const write: Write = { content, startedAt: this.#tick(), acknowledgedAt: null };
    const writes = this.#writes.get(key) ?? [{ content: null, startedAt: 0, acknowledgedAt: 0 }];
    this.#writes.set(key, [...writes, write]);
    return () => {
      write.acknowledgedAt = this.#tick();
    };
  }

  keys(): readonly string[] {
    return [...this.#writes.keys()];
  }

  /**
   * The contents that a read of the key may return: the last acknowledged content, or that of a
   * write with an unknown or concurrent outcome. An acknowledged write replaces all writes that
   * were acknowledged before it began.
   */
  possible(key: string): readonly Content[] {
    const writes = this.#writes.get(key) ?? [];
    const isSuperseded = (write: Write): boolean =>
      writes.some(
        (later) =>
          later.acknowledgedAt !== null &&
          write.acknowledgedAt !== null &&
          later.startedAt > write.acknowledgedAt,
      );
    return writes.filter((write) => !isSuperseded(write)).map(({ content }) => content);
  }

  /** Records which of the possible contents a read has returned. */
  learn(key: string, content: Content): void {
    const now = this.#tick();
    this.#writes.set(key, [{ content, startedAt: now, acknowledgedAt: now }]);
  }

  #tick(): number {
    this.#time += 1;
    return this.#time;
  }
}
