import { dirname, join, resolve } from 'node:path';

import { assert, getOrAdd } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { FileContent } from './file-content';
import type { DirectoryInode, FileInode, Inode } from './inode';
import { systemError } from './system-error';
import { Volume } from './volume';
import type { Entry } from './volume';

const CAPACITY_BYTES = 1024 ** 4;

/** A copy of a file or a directory. Hard links share one `FileContent`. */
export type FileTree = FileContent | ReadonlyMap<string, FileTree>;

interface Location {
  readonly volume: Volume;
  /** The directory entries along the path, from the volume's root. Empty for that root. */
  readonly entries: readonly Entry[];
  readonly inode: Inode | undefined;
  /** Set when a parent is missing or is not a directory. */
  readonly errorCode?: 'ENOENT' | 'ENOTDIR';
}

/**
 * The volumes of one simulated machine, which outlive its processes. A process uses them through
 * `SimulatedFiles`. The methods here are for the environment: they ignore faults and capacity, and
 * their changes are durable at once. There are no symbolic links and no permissions.
 */
export class MachineFiles {
  readonly random: Random;
  /** The number of files that processes have open. */
  openCount = 0;
  readonly #root: Volume;
  /** The mount table. Each prefix ends in a slash. A later mount hides an earlier one. */
  #mounts: { readonly prefix: string; readonly volume: Volume }[] = [];
  readonly #volumes: Volume[] = [];

  /** @param capacityBytes of the volume at `/` */
  constructor(random: Random, capacityBytes = CAPACITY_BYTES) {
    this.random = random;
    this.#root = this.newVolume(capacityBytes);
  }

  newVolume(capacityBytes = CAPACITY_BYTES): Volume {
    const volume = new Volume(this.#volumes.length + 1, capacityBytes, this.random);
    this.#volumes.push(volume);
    return volume;
  }

  /** Mounts a volume, and creates the mount point if it is missing. */
  mount(path: string, volume = this.newVolume()): Volume {
    this.makeDirectory(path);
    this.#mounts.push({ prefix: `${resolve(path)}/`, volume });
    return volume;
  }

  /** Unmounts a volume. Open files keep working, as after `umount --lazy`. */
  unmount(path: string): void {
    this.#mounts = this.#mounts.filter(({ prefix }) => prefix !== `${resolve(path)}/`);
  }

  volumeOf(path: string): Volume {
    return this.locate(path).volume;
  }

  /** Loses, reorders and tears what was not synced. Kill the processes of the machine first. */
  losePower(): void {
    assert(this.openCount === 0, 'a process has survived the power loss');
    for (const volume of this.#volumes) volume.losePower();
  }

  /** The paths of all regular files at or below `path`. */
  paths(path: string): string[] {
    const { inode } = this.locate(path);
    if (inode?.kind !== 'directory') return inode === undefined ? [] : [path];
    return [...inode.entries.keys()].sort().flatMap((name) => this.paths(join(path, name)));
  }

  read(path: string): Buffer {
    return this.file(path).content.toBuffer();
  }

  /** Replaces a file by a new one, and creates missing parents. */
  write(path: string, bytes: string | Uint8Array): void {
    const content = new FileContent();
    content.apply({ offsetBytes: 0, bytes: Buffer.from(bytes) });
    this.restore(path, content);
  }

  /** Flips one random bit in a file below `path` that has data. Returns that file, if any. */
  corrupt(path: string, random: Random): string | null {
    const paths = this.paths(path).filter((each) => !this.file(each).content.isBlank);
    const chosen = paths[Math.floor(random.next() * paths.length)];
    if (chosen === undefined) return null;
    const file = this.file(chosen);
    file.flip(random.below(file.content.sizeBytes), 1 << random.below(8));
    return chosen;
  }

  /** Copies a file or a directory atomically, with its unsynced changes. The bytes are shared. */
  copy(path: string): FileTree {
    const copies = new Map<FileInode, FileContent>();
    const visit = (at: string): FileTree => {
      const inode = this.inode(at);
      if (inode.kind === 'directory') {
        return new Map([...inode.entries.keys()].map((name) => [name, visit(join(at, name))]));
      }
      return getOrAdd(copies, inode, () => inode.content.copy());
    };
    return visit(path);
  }

  /** Replaces what is at `path` by a copy, which may come from another machine. */
  restore(path: string, tree: FileTree): void {
    const created = new Map<FileContent, { volume: Volume; file: FileInode }>();
    const visit = (at: string, node: FileTree): void => {
      if (node instanceof FileContent) {
        const volume = this.volumeOf(at);
        const known = created.get(node);
        const file = known?.volume === volume ? known.file : volume.newFile(node);
        created.set(node, { volume, file });
        this.#setDurably(at, file);
      } else {
        this.makeDirectory(at);
        for (const [name, child] of node) visit(join(at, name), child);
      }
    };
    this.makeDirectory(dirname(path));
    this.wipe(path);
    visit(path, tree);
  }

  /** Empties a directory. The mount points in it stay, and are emptied too. */
  wipe(path: string): void {
    const { inode } = this.locate(path);
    if (inode?.kind !== 'directory') return;
    for (const name of inode.entries.keys()) {
      const child = resolve(path, name);
      this.wipe(child);
      const holdsMount = this.#mounts.some(({ prefix }) => prefix.startsWith(`${child}/`));
      if (!holdsMount) this.#setDurably(child, undefined);
    }
    // Sync, or a power loss could bring back files that were unlinked before this wipe.
    this.volumeOf(path).beginSync(inode)();
  }

  makeDirectory(path: string): void {
    const { volume, inode } = this.locate(path);
    if (inode !== undefined) return;
    this.makeDirectory(dirname(resolve(path)));
    this.#setDurably(path, volume.newDirectory());
  }

  locate(path: string): Location {
    const full = `${resolve(path)}/`;
    const mount = this.#mounts.findLast(({ prefix }) => full.startsWith(prefix));
    const volume = mount?.volume ?? this.#root;
    const entries: Entry[] = [];
    let inode: Inode | undefined = volume.root;
    for (const name of full.slice(mount?.prefix.length).split('/')) {
      if (name === '') continue;
      if (inode?.kind !== 'directory') {
        const errorCode = inode === undefined ? 'ENOENT' : 'ENOTDIR';
        return { volume, entries, inode: undefined, errorCode };
      }
      entries.push({ directory: inode, name });
      inode = inode.entries.get(name);
    }
    return { volume, entries, inode };
  }

  /** Resolves `path` to parent directory and name. @throws ENOENT, ENOTDIR; EBUSY for a mount */
  entry(path: string): Entry {
    const { entries, errorCode } = this.locate(path);
    const entry = entries.at(-1);
    if (errorCode === undefined && entry !== undefined) return entry;
    throw systemError(errorCode ?? 'EBUSY', path);
  }

  /** Looks up the inode at `path`. @throws ENOENT, ENOTDIR */
  inode(path: string): Inode {
    const { inode, errorCode = 'ENOENT' } = this.locate(path);
    if (inode === undefined) throw systemError(errorCode, path);
    return inode;
  }

  /** Looks up the regular file at `path`. @throws ENOENT, ENOTDIR, EISDIR */
  file(path: string): FileInode {
    const inode = this.inode(path);
    if (inode.kind !== 'file') throw systemError('EISDIR', path);
    return inode;
  }

  /** Looks up the directory at `path`. @throws ENOENT, ENOTDIR */
  directory(path: string): DirectoryInode {
    const inode = this.inode(path);
    if (inode.kind !== 'directory') throw systemError('ENOTDIR', path);
    return inode;
  }

  #setDurably(path: string, inode: Inode | undefined): void {
    const [volume, entry] = [this.volumeOf(path), this.entry(path)];
    volume.changeEntries([{ ...entry, inode }]);
    volume.beginSync(entry.directory)();
  }
}
