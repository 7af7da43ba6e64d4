/** A file of a state. It may grow or be deleted, but its first `sizeBytes` never change. */
export interface StateFile {
  readonly name: string;
  readonly sizeBytes: number;
  readonly address: string;
}

/** A file of a snapshot. A state may link to it, but must never write to it. */
export interface KeptFile extends StateFile {
  /** @throws StoreError STATE_CORRUPT, at the latest after the last chunk */
  read(): AsyncIterable<Buffer>;
}
