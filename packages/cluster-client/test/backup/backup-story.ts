import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { fingerprintOf } from '@azimuth/cluster-client';
import { seededRandom, systemFiles, Throttle } from '@azimuth/common';
import { VirtualClock } from '@azimuth/testkit';
import { crc32c } from '@node-rs/crc32';

import { BackupKey, newBackupId } from '../../src/backup/backup-format';
import { BackupWriter } from '../../src/backup/backup-writer';
import { StoredBackup } from '../../src/backup/stored-backup';
import type { BackupStore } from '../../src/backup/stores/backup-store';
import { DirectoryStore } from '../../src/backup/stores/directory-store';

export const [KEY, OTHER_KEY] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
export const [CLUSTER, OTHER_CLUSTER] = ['c'.repeat(32), 'd'.repeat(32)];
export const pacing = {
  throttle: new Throttle(new VirtualClock(), 0),
  signal: new AbortController().signal,
};

/** The files of one snapshot, and two directories for its backups. */
export class BackupStory {
  readonly #directory = mkdtempSync(join(tmpdir(), 'azimuth-backup-'));
  readonly a = new DirectoryStore(systemFiles, join(this.#directory, 'a'));
  readonly b = new DirectoryStore(systemFiles, join(this.#directory, 'b'));
  readonly random = seededRandom(1);
  readonly files = new Map([
    ['table', Buffer.from('a secret record '.repeat(100))],
    ['journal', this.random.bytes(3_000)],
    ['empty', Buffer.alloc(0)],
  ]);
  /** The names of the files that the last backup has read. */
  readonly readFiles = new Set<string>();
  /** Changes the bytes that the metadata node returns. */
  corrupt = (bytes: Buffer): Buffer => bytes;
  readonly #ids: string[] = [];
  #nowMs = 1_700_000_000_000;

  async backUp(
    stores: readonly BackupStore[],
    { keys = [KEY], clusterId = CLUSTER, isSuspect = false, groups = ['root'] } = {},
  ): Promise<{ id: string; writer: BackupWriter }> {
    const key = new BackupKey(keys[0]!, clusterId);
    const writer = await BackupWriter.open(stores, key, {
      ...pacing,
      trustedIds: isSuspect ? [] : this.#ids,
    });
    const asOfMs = (this.#nowMs += 1_000);
    const id = newBackupId(asOfMs, this.random);
    const files = [...this.files].map(([name, bytes]) => {
      return { id: idOf(name), name, sizeBytes: bytes.length, checksum: crc32c(bytes) };
    });
    const configuration = { voters: ['m'], outgoing: null, learners: [] };
    const cluster = { clusterId, region: 'r', indexGroups: 0 };
    this.readFiles.clear();
    await writer.write(
      {
        id,
        asOfMs,
        cluster,
        nodes: { metadata: [], storage: [] },
        nodeId: 'm',
        rootKeys: keys.map(fingerprintOf),
        keyring: '',
      },
      {
        groups: groups.map((group) => ({
          group,
          snapshot: { index: 1, term: 1, configuration, files },
        })),
        sourceCount: groups.length,
        read: (_, fileId, from) => {
          const { name } = files.find((file) => file.id === fileId)!;
          this.readFiles.add(name);
          return Promise.resolve(
            this.corrupt(this.files.get(name)!.subarray(from, from + 1_000_000)),
          );
        },
      },
    );
    this.#ids.push(id);
    return { id, writer };
  }

  /** Returns the files of a backup, as a restore reads them. */
  async restore(stores: readonly BackupStore[], id?: string, keys = [KEY]) {
    const backup = await StoredBackup.open(stores, Buffer.concat(keys), { id, clusterId: CLUSTER });
    await backup.requireIntact();
    const files = new Map<string, string>();
    for (const file of backup.manifest.groups[0]!.snapshot.files) {
      const pieces: Buffer[] = [];
      for await (const piece of backup.read('root', file)) pieces.push(piece);
      files.set(file.name, Buffer.concat(pieces).toString('latin1'));
    }
    return files;
  }

  /** What `restore` must return for a backup of this moment. */
  get content(): Map<string, string> {
    return new Map([...this.files].map(([name, bytes]) => [name, bytes.toString('latin1')]));
  }

  close(): void {
    rmSync(this.#directory, { recursive: true });
  }
}

export function pathsIn({ name }: BackupStore, prefix = ''): string[] {
  const names = readdirSync(name).filter((each) => each.startsWith(prefix));
  return names.sort().map((each) => join(name, each));
}

export function flip(path: string): void {
  const bytes = readFileSync(path);
  bytes[20]! ^= 1;
  writeFileSync(path, bytes);
}

function idOf(name: string): string {
  return Buffer.from(name).toString('hex').padEnd(24, '0');
}
