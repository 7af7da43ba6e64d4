/** A state machine's file. It may grow or be deleted, but its first `sizeBytes` never change. */
export interface StateFile {
  readonly name: string;
  readonly sizeBytes: number;
  readonly address: string;
  /** Verifies the file's own checksums from `fromBytes` on, reading the snapshot's hard link. */
  readonly isIntact?: (linkAddress: string, fromBytes: number) => Promise<boolean>;
}

/** A snapshot's file. A state machine may hard-link it, but must never write to it. */
export interface KeptFile extends StateFile {
  /** Streams and verifies the file. @throws StoreError STATE_CORRUPT, at the latest at its end */
  read(): AsyncIterable<Buffer>;
}
