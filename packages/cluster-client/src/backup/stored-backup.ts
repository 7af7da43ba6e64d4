import { counted, invalidArgument, required, StoreError } from '@azimuth/common';
import type { Throttle } from '@azimuth/common';
import type { SnapshotFile } from '@azimuth/records';

import { BackupKey, backupsAmong, chunksOf, decodeManifest } from './backup-format';
import type { BackupManifest, BackupName } from './backup-format';
import type { BackupStore } from './stores/backup-store';

export interface Throttling {
  readonly throttle: Throttle;
  readonly signal: AbortSignal;
}

export interface FoundBackup extends BackupName {
  /** The stores that hold the backup's manifest, sorted by name. */
  readonly stores: readonly BackupStore[];
}

export interface BackupChoice {
  /** The backup to open. Default: the newest. */
  readonly id?: string | undefined;
  /** Backups of other clusters are refused. */
  readonly clusterId?: string | undefined;
}

/** The result of reading every copy of a backup. */
export interface Verification {
  readonly id: string;
  readonly copies: readonly { readonly place: string; readonly damagedObjects: number }[];
  /** True when each of the backup's files is intact in at least one store. */
  readonly isRestorable: boolean;
}

/** Lists the backups of all clusters in the stores, oldest first, without decrypting them. */
export async function findBackups(stores: readonly BackupStore[]): Promise<FoundBackup[]> {
  const holders = new Map<string, BackupStore[]>();
  for (const store of stores.toSorted((a, b) => a.name.localeCompare(b.name))) {
    for (const { name } of backupsAmong(await store.list()))
      holders.set(name, [...(holders.get(name) ?? []), store]);
  }
  return backupsAmong(holders.keys()).map((each) => ({
    ...each,
    stores: holders.get(each.name) ?? [],
  }));
}

/** A backup with a verified manifest. It takes each chunk from the first store that has it intact. */
export class StoredBackup {
  readonly manifest: BackupManifest;
  readonly #found: FoundBackup;
  readonly #key: BackupKey;

  private constructor(manifest: BackupManifest, found: FoundBackup, key: BackupKey) {
    this.manifest = manifest;
    this.#found = found;
    this.#key = key;
  }

  /**
   * Opens the chosen backup. Never falls back to an older one, which would lose more data than the
   * operator expects.
   *
   * @throws StoreError NOT_FOUND; INVALID_ARGUMENT for another cluster or key; STATE_CORRUPT
   */
  static async open(
    stores: readonly BackupStore[],
    rootKeys: Buffer,
    choice: BackupChoice,
  ): Promise<StoredBackup> {
    const found = choose(await findBackups(stores), stores, choice);
    const requireKey = (fingerprint: string): BackupKey => {
      const key = BackupKey.of({ ...found, fingerprint }, rootKeys);
      if (key !== null) return key;
      throw invalidArgument(
        `the backup ${found.id} needs another root key, with the fingerprint ${fingerprint}`,
        'set AZIMUTH_ROOT_KEY as at the time of the backup; it takes several keys: NEW,OLD',
      );
    };
    const key = requireKey(found.fingerprint);
    const manifest = decodeManifest(await readIntact(found, key, found.name));
    for (const fingerprint of manifest.rootKeys) requireKey(fingerprint);
    return new StoredBackup(manifest, found, key);
  }

  /** The content of a file of a snapshot. @throws StoreError STATE_CORRUPT */
  async *read(group: string, { id }: Pick<SnapshotFile, 'id'>): AsyncGenerator<Buffer> {
    const { snapshot, chunks } = required(
      this.manifest.groups.find((each) => each.group === group),
      'group',
    );
    for (const name of required(chunks[snapshot.files.findIndex((file) => file.id === id)], 'file'))
      yield await readIntact(this.#found, this.#key, name);
  }

  /** Reads the backup once. @throws StoreError STATE_CORRUPT unless it can be restored */
  async requireIntact(): Promise<void> {
    for (const name of chunksOf(this.manifest)) await readIntact(this.#found, this.#key, name);
  }

  /** Reads the manifest and the chosen chunks of each copy. Default: all chunks. */
  async verify(
    { throttle, signal }: Throttling,
    isChosen: (name: string) => boolean = () => true,
  ): Promise<Verification> {
    const copies = this.#found.stores.map((store) => ({ store, damagedObjects: 0 }));
    let isRestorable = true;
    for (const name of [this.#found.name, ...[...chunksOf(this.manifest)].filter(isChosen)]) {
      let isIntact = false;
      for (const copy of copies) {
        const content = await throttle.run(() => tryRead(copy.store, this.#key, name), signal);
        signal.throwIfAborted();
        if (content === null) copy.damagedObjects += 1;
        else isIntact = true;
      }
      isRestorable &&= isIntact;
    }
    return {
      id: this.manifest.id,
      copies: copies.map(({ store, damagedObjects }) => ({ place: store.name, damagedObjects })),
      isRestorable,
    };
  }
}

function choose(
  all: readonly FoundBackup[],
  stores: readonly BackupStore[],
  { id, clusterId }: BackupChoice,
): FoundBackup {
  const named = all.filter((each) => id === undefined || each.id === id);
  const own = named.filter((each) => clusterId === undefined || each.clusterId === clusterId);
  const [newest, other] = [own.at(-1), named.at(-1)];
  if (other === undefined) {
    const locations = stores.map(({ name }) => name).join(', ') || 'the storage disks';
    throw new StoreError('NOT_FOUND', {
      reason: `found no complete backup${id === undefined ? '' : ` ${id}`} in ${locations}`,
      hint: 'see "Find the backups" in docs/operations/backup.md',
    });
  }
  if (newest === undefined)
    throw invalidArgument(`the backup ${other.id} belongs to another cluster, ${other.clusterId}`);
  const clusters = new Set(own.map((each) => each.clusterId)).size;
  if (clusters === 1) return newest;
  throw invalidArgument(`found backups of ${counted(clusters, 'cluster')}`, 'name one with --id');
}

async function readIntact(found: FoundBackup, key: BackupKey, name: string): Promise<Buffer> {
  for (const store of found.stores) {
    const content = await tryRead(store, key, name);
    if (content !== null) return content;
  }
  throw new StoreError('STATE_CORRUPT', {
    reason: `the backup ${found.id} is corrupt: ${name} is missing, modified or unreadable`,
    hint: 'add another copy with --from, or choose an older backup with --id',
  });
}

/** Returns null for an object that cannot be read or is not intact. */
export async function tryRead(
  store: BackupStore,
  key: BackupKey,
  name: string,
): Promise<Buffer | null> {
  const ciphertext = await store.read(name).catch((error: unknown) => {
    if (error instanceof StoreError && error.code !== 'CANCELLED') return null;
    throw error;
  });
  return key.open(name, ciphertext);
}
