import { assert, requireFormat, StoreError } from '@azimuth/common';
import { crc32c } from '@node-rs/crc32';

import type { ConfigurationRecord, LogIndex, LogPosition, Term } from '../core/message';
import type { HardState } from '../core/ready';
import type { LogDisk, LogFile } from '../disk/log-disk';

/** One Raft group's persistent state besides its log entries, such as its term and vote. */
export interface GroupState extends HardState {
  readonly snapshotIndex: LogIndex;
  readonly snapshotTerm: Term;
  /** The Raft membership as of `snapshotIndex`. Null until the group's first startup records it. */
  readonly snapshotConfiguration: ConfigurationRecord | null;
  /**
   * The last log index when this state was saved. If the log is later found corrupt, it must be
   * repaired at least up to here, because the leader may have counted on these entries.
   */
  readonly ackedIndex: LogIndex;
  /** True if this node has left the Raft group and deleted its replica. */
  readonly isDropped?: boolean;
  /** The last log position when this node last deleted its replica of the Raft group. */
  readonly droppedAt?: LogPosition;
}

export interface NodeState {
  /** The generation of the current WAL segments. Others are left from an interrupted rewrite. */
  readonly epoch: number;
  /** Number of the oldest live WAL segment, which must exist. */
  readonly firstSegment: number;
  /** A lower bound on the last synced WAL batch. A log that ends before it has lost data. */
  readonly ackedBatch: number;
  /** True if this directory replaces a lost disk. New replicas then do not vote until caught up. */
  readonly isRejoining: boolean;
  /** Identifies this log. A new log of the same node gets another value. */
  readonly incarnation: string;
  readonly groups: Readonly<Record<string, GroupState>>;
}

export const STATE_FILE_NAME = 'raft-state';
const NEW_FILE_NAME = 'raft-state.new';
/** Format version of the state file and the WAL segments, whose own version has no checksum. */
const LOG_FORMAT_VERSION = 1;
const MAGIC = 0x415a5253; // 'AZRS'
const HEADER_BYTES = 24;
/** Space in the state file for each redundant copy of the node's Raft terms and votes. */
const COPY_BYTES = 64 * 1024;
const COPIES = 2;
const VERSION_BYTES = COPY_BYTES * COPIES;

/**
 * Stores Raft terms and votes in one small file. Saves alternate between two areas, so a torn write
 * leaves the previous state intact. Each area holds its state twice, so that one corrupt sector
 * cannot make the node fall back to an outdated vote.
 */
export class StateStorage {
  readonly #file: LogFile;
  #sequence: number;

  private constructor(file: LogFile, sequence: number) {
    this.#file = file;
    this.#sequence = sequence;
  }

  /** Creates the file. After a crash, it exists completely or not at all. */
  static async create(disk: LogDisk, state: NodeState): Promise<StateStorage> {
    const file = await disk.open(NEW_FILE_NAME);
    const storage = new StateStorage(file, 0);
    // Allocate the whole file now, so that a vote can be saved when the disk is full.
    await file.write(0, Buffer.alloc(2 * VERSION_BYTES));
    await storage.save(state);
    await disk.rename(NEW_FILE_NAME, STATE_FILE_NAME);
    await disk.syncDirectory();
    return storage;
  }

  /**
   * Opens the state file and reads its newest intact version.
   * @throws StoreError STATE_CORRUPT if there is none: a node that lost its vote must not run
   */
  static async load(
    disk: LogDisk,
  ): Promise<{ readonly storage: StateStorage; readonly state: NodeState }> {
    const file = await disk.open(STATE_FILE_NAME);
    let newest: { sequence: number; state: NodeState } | null = null;
    for (let copy = 0; copy < 2 * COPIES; copy += 1) {
      const found = decodeCopy(file.read(copy * COPY_BYTES, COPY_BYTES));
      if (found !== null && (newest === null || found.sequence > newest.sequence)) newest = found;
    }
    if (newest === null) throw new StoreError('STATE_CORRUPT', { file: STATE_FILE_NAME });
    return { storage: new StateStorage(file, newest.sequence), state: newest.state };
  }

  /** False if any redundant copy in the node's state file is corrupt. Do not call during a save. */
  isIntact(): boolean {
    const versions = this.#sequence === 1 ? [1] : [this.#sequence, this.#sequence - 1];
    return versions.every((sequence) =>
      Array.from({ length: COPIES }, (_, copy) => copy).every((copy) => {
        const offset = (sequence % 2) * VERSION_BYTES + copy * COPY_BYTES;
        return decodeCopy(this.#file.read(offset, COPY_BYTES))?.sequence === sequence;
      }),
    );
  }

  /** Durably stores `state`, overwriting the older version. One call at a time. */
  save(state: NodeState): Promise<void> {
    return this.#write(this.#sequence + 1, state);
  }

  /**
   * Makes the state loaded at startup durable, as a crash may have left it only in the page cache.
   * Unlike `save`, which alternates between two areas of the file, this rewrites the area that was
   * loaded. If that was never synced, a torn write to the other would leave no valid state.
   */
  saveAgain(state: NodeState): Promise<void> {
    return this.#write(this.#sequence, state);
  }

  async #write(sequence: number, state: NodeState): Promise<void> {
    const copy = encodeCopy(sequence, state);
    const offset = (sequence % 2) * VERSION_BYTES;
    for (let index = 0; index < COPIES; index += 1) {
      await this.#file.write(offset + index * COPY_BYTES, copy);
    }
    await this.#file.sync();
    // Writes alternate between two file areas, chosen by `sequence`. Advance it only after the
    // sync, so that retrying a failed write cannot overwrite the area with the last good state.
    this.#sequence = sequence;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

function encodeCopy(sequence: number, state: NodeState): Buffer {
  const payload = Buffer.from(JSON.stringify(state));
  assert(HEADER_BYTES + payload.length <= COPY_BYTES, 'too many groups for the state file');
  const copy = Buffer.alloc(HEADER_BYTES + payload.length);
  copy.writeUInt32LE(MAGIC, 0);
  copy.writeUInt16LE(LOG_FORMAT_VERSION, 8);
  copy.writeUInt32LE(payload.length, 12);
  copy.writeBigUInt64LE(BigInt(sequence), 16);
  payload.copy(copy, HEADER_BYTES);
  copy.writeUInt32LE(crc32c(copy.subarray(8)), 4);
  return copy;
}

function decodeCopy(bytes: Buffer): { sequence: number; state: NodeState } | null {
  if (bytes.length < HEADER_BYTES || bytes.readUInt32LE(0) !== MAGIC) return null;
  const end = HEADER_BYTES + bytes.readUInt32LE(12);
  if (end > bytes.length || crc32c(bytes.subarray(8, end)) !== bytes.readUInt32LE(4)) return null;
  requireFormat('the Raft log', bytes.readUInt16LE(8), LOG_FORMAT_VERSION);
  return {
    sequence: Number(bytes.readBigUInt64LE(16)),
    state: JSON.parse(bytes.toString('utf8', HEADER_BYTES, end)) as NodeState,
  };
}
