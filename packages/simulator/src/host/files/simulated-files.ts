import { dirname, join, resolve } from 'node:path';

import type {
  FileStats,
  FileSystem,
  FreeSpace,
  MkdirOptions,
  OpenFile,
  OpenMode,
  RmOptions,
  WriteOptions,
} from '@azimuth/common';

import type { Inode } from './inode';
import type { MachineFiles } from './machine-files';
import { SimulatedFile } from './simulated-file';
import { enter, submit } from './system-calls';
import type { CallingProcess } from './system-calls';
import { systemError } from './system-error';
import type { FileOperation, Volume } from './volume';

/** The file system of a simulated machine, as one of its processes uses it. */
export class SimulatedFiles implements FileSystem {
  readonly #machine: MachineFiles;
  readonly #process: CallingProcess;

  constructor(machine: MachineFiles, process: CallingProcess) {
    this.#machine = machine;
    this.#process = process;
  }

  open(path: string, mode: OpenMode): Promise<OpenFile> {
    return this.#submit(path, () => this.#open(path, mode));
  }

  readFile(path: string): Promise<Buffer> {
    return this.#submit(path, () => this.readFileSync(path));
  }

  async *readStream(path: string): AsyncGenerator<Buffer> {
    yield await this.readFile(path);
  }

  readFileSync(path: string): Buffer {
    this.#requireDescriptor(path);
    this.#enter('read', path);
    return this.#machine.read(path);
  }

  /** Writes a file in separate steps, so that a simulated crash can leave it empty or unsynced. */
  async writeFile(
    path: string,
    content: string | Uint8Array,
    options?: WriteOptions,
  ): Promise<void> {
    const file = await this.open(path, 'write-or-create');
    try {
      await file.truncate(0);
      await file.write([Buffer.from(content)], 0);
      if (options?.flush === true) await file.datasync();
    } finally {
      await file.close();
    }
  }

  writeFileSync(path: string, content: string | Uint8Array, options?: WriteOptions): void {
    this.#withFile(path, 'write-or-create', (file) => {
      file.truncateSync(0);
      file.writeSync([Buffer.from(content)], 0);
      if (options?.flush === true) file.datasyncSync();
    });
  }

  allocateSync(path: string, sizeBytes: number): void {
    this.#withFile(path, 'write-or-create', (file) => file.truncateSync(sizeBytes));
  }

  stat(path: string): Promise<FileStats> {
    return this.#submit(path, () => this.statSync(path));
  }

  statSync(path: string): FileStats {
    const { device } = this.#enter('lookup', path);
    const inode = this.#machine.inode(path);
    return {
      kind: inode.kind,
      sizeBytes: inode.kind === 'file' ? inode.content.sizeBytes : 0,
      modifiedMs: inode.kind === 'file' ? inode.modifiedMs : 0,
      device: BigInt(device),
      inode: BigInt(inode.number),
    };
  }

  existsSync(path: string): boolean {
    const { volume, inode } = this.#machine.locate(path);
    return volume.faultOf('lookup', path) === null && inode !== undefined;
  }

  async realpath(path: string): Promise<string> {
    await this.stat(path);
    return resolve(path);
  }

  async readlink(path: string): Promise<string> {
    await this.stat(path);
    throw systemError('EINVAL', path);
  }

  freeSpace(path: string): Promise<FreeSpace> {
    return this.#submit(path, () => {
      const { capacityBytes, freeBytes } = this.#enter('lookup', path);
      this.#machine.inode(path);
      return { capacityBytes, freeBytes };
    });
  }

  readdir(path: string): Promise<string[]> {
    return this.#submit(path, () => this.readdirSync(path));
  }

  readdirSync(path: string): string[] {
    this.#requireDescriptor(path);
    this.#enter('lookup', path);
    return [...this.#machine.directory(path).entries.keys()].sort();
  }

  mkdir(path: string, options?: MkdirOptions): Promise<string | undefined> {
    return this.#submit(path, () => this.mkdirSync(path, options));
  }

  mkdirSync(path: string, { recursive = false }: MkdirOptions = {}): string | undefined {
    const { inode, errorCode } = this.#machine.locate(path);
    const volume = this.#enter(inode === undefined ? 'mkdir' : 'lookup', path);
    if (recursive && inode?.kind === 'directory') return undefined;
    if (inode === undefined && volume.freeBytes === 0) throw systemError('ENOSPC', path);
    const needsParent = recursive && errorCode === 'ENOENT';
    const first = needsParent ? this.mkdirSync(dirname(resolve(path)), { recursive }) : path;
    this.#addName(path, volume.newDirectory());
    return recursive ? first : undefined;
  }

  rename(from: string, to: string): Promise<void> {
    return this.#submit(from, () => this.renameSync(from, to));
  }

  renameSync(from: string, to: string): void {
    const machine = this.#machine;
    const volume = this.#enter('name', from);
    const inode = machine.inode(from);
    const [source, target] = [machine.entry(from), machine.entry(to)];
    const replaced = machine.locate(to);
    if (replaced.volume !== volume) throw systemError('EXDEV', from);
    if (replaced.inode === inode) return;
    if (replaced.entries.some((each) => each.directory === inode))
      throw systemError('EINVAL', from);
    if (replaced.inode !== undefined) this.#requireRemovable(to, inode.kind);
    // A move must not become durable before the directories on both of its paths do, or a power
    // loss could leave the file unreachable.
    const isMove = source.directory !== target.directory;
    volume.changeEntries(
      [
        { ...target, inode },
        { ...source, inode: undefined },
      ],
      isMove ? [...machine.locate(from).entries, ...replaced.entries] : [],
    );
  }

  link(from: string, to: string): Promise<void> {
    return this.#submit(to, () => this.linkSync(from, to));
  }

  linkSync(from: string, to: string): void {
    const volume = this.#enter('name', to);
    const inode = this.#machine.inode(from);
    if (this.#machine.volumeOf(from) !== volume) throw systemError('EXDEV', from);
    if (inode.kind !== 'file') throw systemError('EPERM', from);
    this.#addName(to, inode);
  }

  unlink(path: string): Promise<void> {
    return this.#submit(path, () => this.#remove(path, 'file'));
  }

  rmdir(path: string): Promise<void> {
    return this.#submit(path, () => this.#remove(path, 'directory'));
  }

  rm(path: string, options?: RmOptions): Promise<void> {
    return this.#submit(path, () => this.rmSync(path, options));
  }

  rmSync(path: string, options: RmOptions = {}): void {
    this.#enter('lookup', path);
    if (options.force === true && this.#machine.locate(path).inode === undefined) return;
    const { kind } = this.#machine.inode(path);
    if (kind === 'directory') {
      if (options.recursive !== true) throw systemError('ERR_FS_EISDIR', path);
      for (const name of this.readdirSync(path)) this.rmSync(join(path, name), options);
    }
    this.#remove(path, kind);
  }

  syncDirectory(path: string): Promise<void> {
    return submit(this.#process, this.#machine.volumeOf(path), this.#beginSync(path), true);
  }

  fsyncSync(path: string): void {
    this.#beginSync(path)();
  }

  #beginSync(path: string): () => void {
    const { volume, inode, errorCode = 'ENOENT' } = this.#machine.locate(path);
    if (inode === undefined) {
      return () => {
        throw Object.assign(systemError(errorCode, path), { syscall: 'open' });
      };
    }
    if (inode.kind === 'file') {
      return () => this.#withFile(path, 'read', (file) => file.datasyncSync());
    }
    const complete = volume.beginSync(inode);
    return () => {
      this.#requireDescriptor(path);
      this.#enter('syncDirectory', path);
      complete();
    };
  }

  #open(path: string, mode: OpenMode): SimulatedFile {
    this.#requireDescriptor(path);
    const isNew =
      mode.startsWith('create') ||
      (mode === 'write-or-create' && this.#machine.locate(path).inode === undefined);
    const volume = this.#enter(isNew ? 'create' : 'lookup', path);
    if (isNew) this.#addName(path, volume.newFile());
    return new SimulatedFile(this.#machine, this.#process, path, mode !== 'read');
  }

  #withFile(path: string, mode: OpenMode, use: (file: SimulatedFile) => void): void {
    const file = this.#open(path, mode);
    try {
      use(file);
    } finally {
      file.closeSync();
    }
  }

  #addName(path: string, inode: Inode): void {
    const { volume, inode: existing } = this.#machine.locate(path);
    if (existing !== undefined) throw systemError('EEXIST', path);
    volume.changeEntries([{ ...this.#machine.entry(path), inode }]);
  }

  #remove(path: string, kind: Inode['kind']): void {
    this.#requireRemovable(path, kind);
    this.#enter('name', path).changeEntries([{ ...this.#machine.entry(path), inode: undefined }]);
  }

  #requireRemovable(path: string, kind: Inode['kind']): void {
    if (kind === 'file') this.#machine.file(path);
    else if (this.#machine.directory(path).entries.size > 0) throw systemError('ENOTEMPTY', path);
  }

  #requireDescriptor(path: string): void {
    if (this.#process.isOutOfDescriptors)
      throw Object.assign(systemError('EMFILE', path), { syscall: 'open' });
  }

  #enter(operation: FileOperation, path: string): Volume {
    const volume = this.#machine.volumeOf(path);
    enter(this.#process, volume, operation, path);
    return volume;
  }

  #submit<Result>(path: string, work: () => Result): Promise<Result> {
    return submit(this.#process, this.#machine.volumeOf(path), work);
  }
}
