import { isDeepStrictEqual } from 'node:util';

import { hasCode, mapLimited, required, StoreError, sumOf } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import type { SnapshotFile, SnapshotManifest } from '@azimuth/records';
import { crc32c } from '@node-rs/crc32';

import type { LogIndex } from '../core/message';
import type { SnapshotMark } from '../core/ready';
import type { LogDisk, LogFile } from '../disk/log-disk';
import { decodeManifest, encodeManifest } from './manifest-file';
import type { KeptFile, StateFile } from './state-files';

const ID_BYTES = 12;
const CHUNK_BYTES = 4 * 1024 * 1024;
/** Read size for checksumming, small enough to stay in the CPU cache. */
const CHECKSUM_PIECE_BYTES = 1024 * 1024;
/** Files checksummed concurrently. Few, to leave I/O threads for the WAL. */
const FILES_IN_PARALLEL = 2;
/** Hard links created concurrently, to shorten the time for which a snapshot pauses apply. */
const LINKS_IN_PARALLEL = 16;
/** Maximum attempts to hard-link a snapshot's files, as a compaction may delete one meanwhile. */
const FREEZE_ATTEMPTS = 10;
const MANIFEST = /^manifest-\d{16}$/;
const FILE_ID = /^[0-9a-f]{24}$/;
/** Suffix of a manifest's spare copy, kept because a snapshot is unusable without its manifest. */
const COPY = '.copy';
const PART = '.part';
const CORRUPT_MARKER = 'rotten';

/** Length and checksum of a file's leading bytes. */
type Prefix = Pick<SnapshotFile, 'sizeBytes' | 'checksum'>;
type AfterRead = (bytes: number) => Promise<void>;

const NO_BYTES: Prefix = { sizeBytes: 0, checksum: 0 };

/** A hard link to a state file, with the size and checksum of its durable prefix. */
type Link = { -readonly [Field in keyof SnapshotFile]: SnapshotFile[Field] };

/**
 * The snapshots of one Raft group, in one directory. A snapshot is a manifest plus hard links to
 * the state machine's files. See docs/decisions/0027-checkpoints-as-snapshots.md.
 *
 * D1 A manifest gets its final name only when it and all its files are durable.
 * D2 A file is kept while a manifest, a pinned snapshot or the state machine references it.
 * D3 A snapshot checksums only the bytes written since the previous one. That is cheap, and never
 *    gives old, corrupted bytes a fresh checksum.
 * D4 A compaction can copy corruption into new files, where it gets a fresh checksum. So a snapshot
 *    verifies the compaction inputs: the files that were dropped since the previous snapshot.
 * D5 A file is never written once it has its final name: the state machine may share its inode.
 */
export class SnapshotStore {
  readonly #disk: LogDisk;
  readonly #random: Random;
  /** The published snapshots, oldest first. */
  #manifests: readonly SnapshotManifest[];
  readonly #holds = new Set<{ readonly manifest: SnapshotManifest }>();
  /** Hard links to the state machine's current files, by original file name. */
  #links = new Map<string, Link>();
  readonly #corruptIds = new Set<string>();
  #isCorrupt = false;
  /** Resolves when the last queued deletion of unneeded files has ended. Never rejects. */
  #sweeping: Promise<unknown> = Promise.resolve();

  private constructor(disk: LogDisk, random: Random, manifests: readonly SnapshotManifest[]) {
    this.#disk = disk;
    this.#random = random;
    this.#manifests = manifests;
  }

  /**
   * Loads the readable manifests and fsyncs their directory, as their writer may have crashed
   * before doing so. Deletes nothing, so that an interrupted snapshot transfer can resume.
   */
  static async open(disk: LogDisk, random: Random): Promise<SnapshotStore> {
    const manifests: SnapshotManifest[] = [];
    const names = await disk.list();
    for (const name of new Set(
      names
        .map(idOf)
        .filter((each) => MANIFEST.test(each))
        .sort(),
    )) {
      let manifest: SnapshotManifest | null = null;
      for (const each of [name, name + COPY].filter((copy) => names.includes(copy))) {
        manifest ??= await readManifest(disk, each);
      }
      if (manifest !== null && manifestName(manifest) === name) manifests.push(manifest);
    }
    if (manifests.length > 0) await disk.syncDirectory();
    const store = new SnapshotStore(disk, random, manifests);
    store.#isCorrupt = names.includes(CORRUPT_MARKER);
    return store;
  }

  /** True if snapshots may hold corruption that their checksums do not show. Survives restarts. */
  get isCorrupt(): boolean {
    return this.#isCorrupt;
  }

  async setCorrupt(isCorrupt: boolean): Promise<void> {
    if (!isCorrupt && !this.#isCorrupt) return;
    this.#isCorrupt = isCorrupt;
    if (isCorrupt) await withFile(this.#disk, CORRUPT_MARKER, (file) => file.sync());
    else await this.#disk.remove(CORRUPT_MARKER);
    await this.#disk.syncDirectory();
  }

  get newest(): SnapshotManifest | null {
    return this.#manifests.at(-1) ?? null;
  }

  at(index: LogIndex): SnapshotManifest | null {
    return this.#manifests.find((manifest) => manifest.index === index) ?? null;
  }

  /** Protects a snapshot's files, even partial ones, from deletion. Returns a release function. */
  hold(manifest: SnapshotManifest): () => void {
    const hold = { manifest };
    this.#holds.add(hold);
    return () => this.#holds.delete(hold);
  }

  /**
   * Begins a snapshot by hard-linking the state machine's files, while writes are paused. The
   * returned function completes it, and may run alongside writes. One snapshot at a time.
   *
   * @param onCorrupt is awaited for a corrupt file that the state no longer uses (D4); may reject
   * @throws StoreError DISK_FULL; NOT_FOUND when the state lacks a file; CHECKSUM_MISMATCH when its
   *   write-ahead log is corrupt: flush the state, and try again
   */
  async freeze(
    mark: SnapshotMark,
    listFiles: () => Promise<readonly StateFile[]>,
    onCorrupt?: (file: SnapshotFile) => Promise<void>,
  ): Promise<() => Promise<SnapshotManifest>> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        const frozen = await this.#linkAll(await listFiles());
        return async () => {
          const [corrupt] = await Promise.all([this.#findCorruptDropped(), this.#secure(frozen)]);
          if (corrupt !== undefined) await onCorrupt?.(corrupt);
          const manifest = { ...mark, files: frozen.map(([link]) => ({ ...link })) };
          await this.publish(manifest);
          return manifest;
        };
      } catch (error) {
        if (!hasCode(error, 'NOT_FOUND') || attempt === FREEZE_ATTEMPTS) throw error;
      }
    }
  }

  /**
   * Forgets which database files are already hard-linked for snapshots. Call it when the database
   * is replaced, because the new one reuses the file names for other content.
   */
  forgetLinks(): void {
    this.#links = new Map();
  }

  /** Discards a corrupt file's link and checksum. The next snapshot redoes both if it is in use. */
  distrust(id: string): void {
    this.#corruptIds.add(id);
  }

  async #linkAll(files: readonly StateFile[]): Promise<readonly (readonly [Link, StateFile])[]> {
    const kept = new Map(this.newest?.files.map((file) => [file.name, file]));
    const frozen = await mapLimited(files, LINKS_IN_PARALLEL, async (file) => {
      let link = this.#links.get(file.name);
      const before = link === undefined ? kept.get(file.name) : undefined;
      // `#links` is empty after a restart. If the last snapshot has a hard link to this same file,
      // reuse it and its checksum.
      if (before && (await this.#disk.isLink(file.address, before.id))) link = { ...before };
      if (link === undefined || link.sizeBytes > file.sizeBytes || this.#corruptIds.has(link.id)) {
        link = await this.#link(file);
      }
      return [link, file] as const;
    });
    this.#links = new Map(frozen.map(([link]) => [link.name, link]));
    return frozen;
  }

  async #link({ name, address }: StateFile): Promise<Link> {
    const id = this.#newId();
    const link = { id, name, sizeBytes: 0, checksum: 0 };
    // Register the hard link first, or a concurrent cleanup would delete it as unused (D2).
    this.#links.set(name, link);
    await this.#disk.link(address, id).catch((error: unknown) => {
      this.#links.delete(name);
      throw error;
    });
    return link;
  }

  async #findCorruptDropped(): Promise<SnapshotFile | undefined> {
    const dropped = (this.newest?.files ?? []).filter(
      ({ id, name }) => this.#links.get(name)?.id !== id && !this.#corruptIds.has(id),
    );
    const areSound = await mapLimited(dropped, FILES_IN_PARALLEL, (file) => this.isSound(file));
    return dropped[areSound.indexOf(false)];
  }

  /** Checksums and fsyncs the bytes appended to each file since the last snapshot (D3). */
  async #secure(frozen: readonly (readonly [Link, StateFile])[]): Promise<void> {
    const grown = frozen.filter(([link, { sizeBytes }]) => link.sizeBytes < sizeBytes);
    await mapLimited(grown, FILES_IN_PARALLEL, async ([link, { sizeBytes, isIntact }]) => {
      const checksum = await this.#checksumAndSync(link.id, link, sizeBytes);
      if (checksum === null) throw new StoreError('STATE_CORRUPT', { file: link.name });
      // The new checksum cannot reveal earlier corruption, so verify the file's own checksums too.
      if ((await isIntact?.(this.#disk.addressOf(link.id), link.sizeBytes)) === false)
        throw new StoreError('CHECKSUM_MISMATCH', { file: link.name });
      Object.assign(link, { sizeBytes, checksum });
    });
  }

  /**
   * Imports a snapshot, which the caller must pin with `hold`. Resumes an interrupted call.
   *
   * @throws StoreError CHECKSUM_MISMATCH, DISK_FULL, DISK_FENCED
   */
  async add(
    manifest: SnapshotManifest,
    read: (file: SnapshotFile) => AsyncIterable<Buffer>,
  ): Promise<void> {
    for (const file of manifest.files) {
      if (await this.has(file)) continue;
      await this.#disk.remove(file.id + PART);
      let offset = 0;
      for await (const chunk of read(file)) offset = await this.writePart(file, offset, chunk);
      await this.completePart(file);
    }
    await this.publish(manifest);
  }

  /**
   * Clones another local Raft group's snapshot by hard links. The files get new ids: each group
   * later appends its own data, so a shared id could come to name two different contents.
   */
  async clone(source: SnapshotManifest, kept: readonly KeptFile[]): Promise<void> {
    const files: SnapshotFile[] = [];
    for (const [at, file] of source.files.entries()) {
      const id = this.#newId();
      await this.#disk.link(required(kept[at], 'file').address, id);
      files.push({ ...file, id });
    }
    await this.publish({ ...source, files });
  }

  #newId(): string {
    return this.#random.bytes(ID_BYTES).toString('hex');
  }

  /** For a snapshot being received, the total size of the files whose transfer has not begun. */
  async missingBytes({ files }: SnapshotManifest): Promise<number> {
    const ids = new Set((await this.#disk.list()).map(idOf));
    return sumOf(files.filter(({ id }) => !ids.has(id)).map(({ sizeBytes }) => sizeBytes));
  }

  /** True if the file is here, intact and durable. Pin its snapshot with `hold` first. */
  async has(file: SnapshotFile): Promise<boolean> {
    // Wait for a running cleanup: if it began before the file was pinned, it may still delete it.
    await this.#sweeping;
    return this.#isIntact(file.id, file);
  }

  /** How much of the file has arrived. */
  partBytes({ id }: SnapshotFile): Promise<number> {
    return withFile(this.#disk, id + PART, (file) => Promise.resolve(file.sizeBytes));
  }

  /** Writes a received chunk to the partial file, and returns the offset after it. */
  async writePart({ id }: SnapshotFile, offset: number, data: Buffer): Promise<number> {
    await withFile(this.#disk, id + PART, (file) => file.write(offset, data));
    return offset + data.length;
  }

  /** Verifies and commits a received file, or deletes it. @throws CHECKSUM_MISMATCH, DISK_FENCED */
  async completePart(file: SnapshotFile): Promise<void> {
    const part = file.id + PART;
    try {
      if (!(await this.#isIntact(part, file)))
        throw new StoreError('CHECKSUM_MISMATCH', { file: file.name, id: file.id });
    } catch (error) {
      // Delete it: after a failed sync it could look intact, yet exist only in the page cache.
      await this.#disk.remove(part).catch(() => undefined);
      throw error;
    }
    await this.#disk.rename(part, file.id);
  }

  /** Durably writes a manifest, replacing one of the same index. Its files must be synced (D1). */
  async publish(manifest: SnapshotManifest): Promise<void> {
    const name = manifestName(manifest);
    const release = this.hold(manifest);
    try {
      await this.#sweeping;
      const bytes = encodeManifest(manifest);
      for (const target of [name + COPY, name]) {
        await withFile(this.#disk, name + PART, async (file) => {
          await file.truncate(0);
          await file.write(0, bytes);
          await file.sync();
        });
        // The manifest is stored twice, for redundancy. Sync before each rename, so that the data
        // files become durable first, then the `.copy` manifest, then the main one.
        await this.#disk.syncDirectory();
        await this.#disk.rename(name + PART, target);
      }
      await this.#disk.syncDirectory();
      const others = this.#manifests.filter(({ index }) => index !== manifest.index);
      this.#manifests = [...others, manifest].sort((a, b) => a.index - b.index);
    } finally {
      release();
    }
  }

  /** Lists a snapshot's files, each with a function that reads and verifies it. */
  filesOf({ files }: SnapshotManifest): readonly KeptFile[] {
    return files.map((file) => ({
      ...file,
      address: this.#disk.addressOf(file.id),
      read: () => this.#readVerified(file),
    }));
  }

  /**
   * Returns the next chunk of a file, unverified; an empty one at the end.
   *
   * @throws StoreError STATE_CORRUPT when the file is too short
   */
  async read({ id, name, sizeBytes }: SnapshotFile, offset: number): Promise<Buffer> {
    const length = Math.max(0, Math.min(CHUNK_BYTES, sizeBytes - offset));
    const chunk = await withFile(this.#disk, id, (file) =>
      file.readInto(offset, Buffer.allocUnsafe(length)),
    );
    if (chunk.length < length) throw new StoreError('STATE_CORRUPT', { file: name, id });
    return chunk;
  }

  /** Reads a file, and compares its checksum. Awaits `throttle` after each chunk. */
  async isSound({ id, sizeBytes, checksum }: SnapshotFile, throttle?: AfterRead): Promise<boolean> {
    const found = await withFile(this.#disk, id, (file) =>
      checksumOf(file, NO_BYTES, sizeBytes, throttle),
    );
    return found === checksum;
  }

  /** True when both copies of the manifest are intact. */
  async isManifestIntact(manifest: SnapshotManifest): Promise<boolean> {
    const name = manifestName(manifest);
    const copies = [
      await readManifest(this.#disk, name),
      await readManifest(this.#disk, name + COPY),
    ];
    return copies.every((copy) => isDeepStrictEqual(copy, manifest));
  }

  async *#readVerified(file: SnapshotFile): AsyncGenerator<Buffer> {
    let checksum = 0;
    for (let offset = 0; offset < file.sizeBytes; offset += CHUNK_BYTES) {
      const chunk = await this.read(file, offset);
      checksum = crc32c(chunk, checksum);
      yield chunk;
    }
    if (checksum !== file.checksum)
      throw new StoreError('STATE_CORRUPT', { file: file.name, id: file.id });
  }

  async #isIntact(name: string, { sizeBytes, checksum }: SnapshotFile): Promise<boolean> {
    return (await this.#checksumAndSync(name, NO_BYTES, sizeBytes)) === checksum;
  }

  #checksumAndSync(name: string, start: Prefix, sizeBytes: number): Promise<number | null> {
    return withFile(this.#disk, name, async (file) => {
      const checksum = await checksumOf(file, start, sizeBytes);
      if (checksum !== null) await file.sync();
      return checksum;
    });
  }

  /** Deletes the snapshots older than `index`, and all files that are no longer referenced (D2). */
  sweep(index: LogIndex): Promise<void> {
    this.#manifests = this.#manifests.filter((manifest) => manifest.index >= index);
    const swept = this.#sweeping.then(() => this.#removeUnneeded());
    this.#sweeping = swept.catch(() => undefined);
    return swept;
  }

  async #removeUnneeded(): Promise<void> {
    const names = await this.#disk.list();
    const held = Array.from(this.#holds, ({ manifest }) => manifest);
    const files = [...this.#manifests, ...held].flatMap((manifest) => manifest.files);
    const needed = new Set([
      ...[...files, ...this.#links.values()].map(({ id }) => id),
      ...this.#manifests.map(manifestName),
      ...held.filter(({ index }) => index >= (this.newest?.index ?? 0)).map(manifestName),
    ]);
    const unneeded = names.filter((name) => {
      const id = idOf(name);
      return !needed.has(id) && (FILE_ID.test(id) || MANIFEST.test(id));
    });
    // Reverse order puts `manifest-*` before the hex file ids, so no manifest outlives its files.
    for (const name of unneeded.sort().reverse()) await this.#disk.remove(name);
  }
}

/** Extends the checksum of the file prefix `start` to `sizeBytes`. Null if the file is shorter. */
async function checksumOf(
  file: LogFile,
  start: Prefix,
  sizeBytes: number,
  throttle?: AfterRead,
): Promise<number | null> {
  if (file.sizeBytes < sizeBytes) return null;
  // Reuse one buffer, because V8 runs a full garbage collection after every 64 MiB of new ones.
  const buffer = Buffer.allocUnsafe(Math.min(CHECKSUM_PIECE_BYTES, sizeBytes - start.sizeBytes));
  let { checksum } = start;
  for (let offset = start.sizeBytes; offset < sizeBytes; offset += buffer.length) {
    const piece = buffer.subarray(0, sizeBytes - offset);
    if ((await file.readInto(offset, piece)).length < piece.length) return null;
    checksum = crc32c(piece, checksum);
    await throttle?.(piece.length);
  }
  return checksum;
}

function manifestName({ index }: SnapshotManifest): string {
  return `manifest-${String(index).padStart(16, '0')}`;
}

function idOf(name: string): string {
  return name.replace(/\.(part|copy)$/, '');
}

function readManifest(disk: LogDisk, name: string): Promise<SnapshotManifest | null> {
  return withFile(disk, name, async (file) =>
    decodeManifest(await file.readInto(0, Buffer.allocUnsafe(file.sizeBytes))),
  );
}

async function withFile<T>(
  disk: LogDisk,
  name: string,
  use: (file: LogFile) => Promise<T>,
): Promise<T> {
  const file = await disk.open(name);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}
