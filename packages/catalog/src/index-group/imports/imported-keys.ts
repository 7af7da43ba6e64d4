import { StoreError } from '@azimuth/common';
import { decodeRecord } from '@azimuth/records';
import type { ImportedKey, IndexQueries, KeyReport } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { boundedLimit } from '../queries/paging';
import {
  bucketBytes,
  encodeAddress,
  keyBytesOf,
  pastPrefix,
  plainKey,
  recordKey,
} from '../record-keys';
import type { KeyAddress } from '../versions/version-store';

/**
 * Per-bucket size limit of the tombstones that stop an import from recreating deleted keys. It fits
 * about ten million keys. Without it, deletes of absent keys could add tombstones without bound.
 */
const SEALS_BYTES_MAX = 2 ** 30;
const BYTES_PER_SEAL = 48;

type Fields = [sealedMs: number | null, report: KeyReport | null];

/**
 * Keeps a running import from undoing the writes and deletes of clients.
 *
 * I1 Imported versions sort as older than all other versions of their key. So a client's write
 *    stays current, and needs no record here.
 * I2 When a client removes a version or changes an imported one, the same log entry seals the key:
 *    the import may no longer add, change or remove any of its versions.
 * I3 Once the import is closed, every key counts as sealed, so the per-key records can be deleted.
 */
export class ImportedKeys {
  readonly #records: CheckedStore;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  open(bucketId: string): void {
    if (this.#sealsBytes(bucketId) === null) this.#records.putRecord(importKey(bucketId), 0);
  }

  close(bucketId: string, keys: readonly string[]): void {
    this.#records.delete(importKey(bucketId));
    for (const key of keys) this.#records.delete(recordKey('O', encodeAddress(bucketId, key)));
  }

  isSealed(at: KeyAddress): boolean {
    return this.#sealsBytes(at.bucketId) === null || this.#read(at)[0] !== null;
  }

  /** Returns the bytes used to record which keys are excluded from the bucket's running import. */
  sizeBytes(bucketId: string): number {
    return this.#sealsBytes(bucketId) ?? 0;
  }

  /** Checks the size limit of a bucket's import tombstones. @throws StoreError INVALID_ARGUMENT */
  requireCapacity(at: KeyAddress, bytesMax = Infinity): void {
    if (this.sizeBytes(at.bucketId) < Math.min(bytesMax, SEALS_BYTES_MAX) || this.isSealed(at))
      return;
    throw new StoreError('INVALID_ARGUMENT', { limit: 'deleted keys during an import' });
  }

  seal(at: KeyAddress, nowMs: number): void {
    if (this.isSealed(at)) return;
    const sealsBytes = (this.#sealsBytes(at.bucketId) ?? 0) + at.address.length + BYTES_PER_SEAL;
    this.#records.putRecord(importKey(at.bucketId), sealsBytes);
    this.#write(at, [nowMs, this.#read(at)[1]]);
  }

  report(at: KeyAddress, report: KeyReport | null): void {
    if (this.#sealsBytes(at.bucketId) !== null) this.#write(at, [this.#read(at)[0], report]);
  }

  async list(args: IndexQueries['ListImportedKeys']['args']): Promise<readonly ImportedKey[]> {
    const from = recordKey('O', encodeAddress(args.bucketId, args.fromKey));
    const to = pastPrefix(recordKey('O', bucketBytes(args.bucketId)));
    const page = await this.#records.readPage({ from, to }, boundedLimit(args.limit));
    return page.map(([key, content]) => {
      const [sealedMs, report] = decodeRecord(content) as Fields;
      const fields = { ...(sealedMs !== null && { sealedMs }), ...(report && { report }) };
      return { key: keyBytesOf(key).toString(), ...fields };
    });
  }

  /** Total size of a bucket's seals: marks on keys that an import must skip. Null if none runs. */
  #sealsBytes(bucketId: string): number | null {
    return this.#records.getRecord(importKey(bucketId)) as number | null;
  }

  #read({ address }: KeyAddress): Fields {
    return (this.#records.getRecord(recordKey('O', address)) ?? [null, null]) as Fields;
  }

  #write({ address }: KeyAddress, fields: Fields): void {
    if (fields.every((field) => field === null)) this.#records.delete(recordKey('O', address));
    else this.#records.putRecord(recordKey('O', address), fields);
  }
}

function importKey(bucketId: string): Buffer {
  return plainKey('M', bucketBytes(bucketId));
}
