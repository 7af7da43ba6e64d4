import { getOrAdd, invalidArgument, mapLimited, StoreError } from '@azimuth/common';
import type { SnapshotFile, SnapshotManifest } from '@azimuth/records';
import { crc32c } from '@node-rs/crc32';

import {
  backupsAmong,
  CHUNK_BYTES,
  chunksOf,
  decodeManifest,
  encodeManifest,
  OBJECT_BYTES_MAX,
} from './backup-format';
import type { BackupKey, BackupManifest } from './backup-format';
import { tryRead } from './stored-backup';
import type { Throttling } from './stored-backup';
import type { BackupStore } from './stores/backup-store';

/** Maximum number of snapshots copied concurrently, to bound the total load on the disks. */
const STREAMS_MAX = 4;

/** One snapshot of each Raft group. */
export interface Snapshots {
  readonly groups: readonly { readonly group: string; readonly snapshot: SnapshotManifest }[];
  /** The number of metadata nodes from which the Raft snapshots are read. */
  readonly sourceCount: number;
  read(group: string, fileId: SnapshotFile['id'], offsetBytes: number): Promise<Buffer>;
}

interface Copy {
  readonly store: BackupStore;
  readonly present: Set<string>;
  /** The objects in `store` that were read back intact during this backup or the previous one. */
  readonly verified: Set<string>;
}

/**
 * Writes one backup to several stores, with one chunk in memory for each stream.
 *
 * W1 The manifest is written last. So each chunk that it names was read back from its store.
 * W2 A store that fails drops out, and the others go on.
 * W3 It writes no chunk that a store has intact. So a backup that was interrupted resumes.
 */
export class BackupWriter {
  /** The metadata node that the last backup copied. Preferred, as unchanged files are skipped. */
  previousNodeId: string | null = null;
  writtenBytes = 0;
  /** The errors of the stores that have dropped out of this backup. */
  readonly failures: StoreError[] = [];
  readonly #key: BackupKey;
  readonly #throttling: Throttling;
  #copies: Copy[] = [];
  /** The chunk list of each file already backed up, by `keyOfFile`, to skip unchanged files. */
  readonly #known = new Map<string, string[]>();
  /** Writes in flight, by chunk name, so that a chunk shared by two files is written only once. */
  readonly #writing = new Map<string, Promise<void>>();

  private constructor(key: BackupKey, throttling: Throttling) {
    this.#key = key;
    this.#throttling = throttling;
  }

  /**
   * Opens a writer that reuses the chunks already in `stores`. It verifies a chunk before reuse,
   * unless the chunk belongs to one of the backups in `trustedIds`.
   */
  static async open(
    stores: readonly BackupStore[],
    key: BackupKey,
    { trustedIds, ...throttling }: Throttling & { readonly trustedIds: readonly string[] },
  ): Promise<BackupWriter> {
    const writer = new BackupWriter(key, throttling);
    writer.#copies = stores.map((store) => ({ store, present: new Set(), verified: new Set() }));
    await writer.#inEachCopy((copy) => writer.#learn(copy, trustedIds));
    return writer;
  }

  /** The names of the stores that have not failed. */
  get places(): readonly string[] {
    return this.#copies.map(({ store }) => store.name);
  }

  /** The backups that the stores have, of any cluster, oldest first. */
  get existing(): ReturnType<typeof backupsAmong> {
    return backupsAmong(this.#copies.flatMap(({ present }) => [...present]));
  }

  /** Writes the backup. @throws StoreError if a snapshot is corrupt or every destination fails */
  async write(head: Omit<BackupManifest, 'groups'>, snapshots: Snapshots): Promise<void> {
    const errors: unknown[] = [];
    const streams = Math.min(snapshots.sourceCount, STREAMS_MAX);
    const groups = await mapLimited(snapshots.groups, streams, async ({ group, snapshot }) => {
      const chunks: string[][] = [];
      try {
        for (const file of snapshot.files)
          if (errors.length === 0) chunks.push(await this.#writeFile(snapshots, group, file));
      } catch (error) {
        errors.push(error);
      }
      return { group, snapshot, chunks };
    });
    // Throw only after all streams have ended, so that no write races with a retry or pruning.
    if (errors.length > 0) throw errors[0];
    const content = encodeManifest({ ...head, groups });
    if (content.length >= OBJECT_BYTES_MAX) throw invalidArgument('the metadata is too large');
    await this.#put(this.#key.manifestName(head.id), content);
  }

  async #learn({ store, present, verified }: Copy, trustedIds: readonly string[]): Promise<void> {
    for (const name of await store.list()) present.add(name);
    const last = backupsAmong(present).findLast(
      ({ id, name }) => name === this.#key.manifestName(id),
    );
    const content = last === undefined ? null : await tryRead(store, this.#key, last.name);
    if (content === null) return;
    const manifest = decodeManifest(content);
    this.previousNodeId = manifest.nodeId;
    if (!trustedIds.includes(manifest.id)) return;
    for (const name of chunksOf(manifest)) if (present.has(name)) verified.add(name);
    for (const { group, snapshot, chunks } of manifest.groups) {
      snapshot.files.forEach((file, at) => {
        this.#known.set(keyOfFile(group, file), chunks[at] ?? []);
      });
    }
  }

  async #writeFile(snapshots: Snapshots, group: string, file: SnapshotFile): Promise<string[]> {
    const { throttle, signal } = this.#throttling;
    const known = this.#known.get(keyOfFile(group, file));
    const isVerified = (name: string): boolean =>
      this.#copies.every(({ verified }) => verified.has(name));
    if (known?.every(isVerified) === true) return known;
    const names: string[] = [];
    let checksum = 0;
    for (let from = 0; from < file.sizeBytes; from += CHUNK_BYTES) {
      signal.throwIfAborted();
      await throttle.run(async () => {
        const content = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, file.sizeBytes - from));
        for (let filled = 0; filled < content.length;) {
          const piece = await snapshots.read(group, file.id, from + filled);
          if (piece.length === 0) throw corruptSnapshot(group, file);
          filled += piece.copy(content, filled);
        }
        checksum = crc32c(content, checksum);
        const name = this.#key.chunkName(content);
        await getOrAdd(this.#writing, name, () =>
          this.#put(name, content).finally(() => this.#writing.delete(name)),
        );
        names.push(name);
      }, signal);
    }
    if (checksum !== file.checksum) throw corruptSnapshot(group, file);
    return names;
  }

  async #put(name: string, content: Buffer): Promise<void> {
    let ciphertext: Buffer | undefined;
    await this.#inEachCopy(async ({ store, present, verified }) => {
      if (verified.has(name)) return;
      if (!present.has(name) || (await tryRead(store, this.#key, name)) === null) {
        ciphertext ??= this.#key.encrypt(name, content);
        await store.write(name, ciphertext);
        this.writtenBytes += ciphertext.length;
        if ((await store.read(name))?.equals(ciphertext) !== true) {
          const reason = `${store.name} does not return what was written`;
          throw new StoreError('CHECKSUM_MISMATCH', { reason });
        }
      }
      verified.add(name);
    });
  }

  /** Runs `work` on each store sequentially, to avoid bursts. Drops a store that fails (W2). */
  async #inEachCopy(work: (copy: Copy) => Promise<void>): Promise<void> {
    for (const copy of this.#copies) {
      try {
        await work(copy);
      } catch (error) {
        this.#throttling.signal.throwIfAborted();
        this.#copies = this.#copies.filter((each) => each !== copy);
        if (!(error instanceof StoreError) || this.#copies.length === 0) throw error;
        this.failures.push(error);
      }
    }
  }
}

function keyOfFile(group: string, { id, sizeBytes, checksum }: SnapshotFile): string {
  return `${group}/${id}/${sizeBytes}/${checksum}`;
}

function corruptSnapshot(group: string, { name }: SnapshotFile): StoreError {
  const reason = `the file ${name} in the snapshot of ${group} does not match its checksum`;
  return new StoreError('STATE_CORRUPT', { reason });
}
