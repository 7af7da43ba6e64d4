import { required } from '@azimuth/common';
import type { BlobOwner, VersionBody, VersionHead } from '@azimuth/records';

import type { CheckedStore } from '../../engine/checked-store';
import { decodeBody, encodeBody } from '../record-codec';
import { invertedSequence, recordKey } from '../record-keys';
import type { KeyAddress } from './version-store';

type Holder = Pick<VersionHead, 'sequence' | 'bodyId'>;

/**
 * Stores versions' bodies: inline data or blob lists. A point-in-time restore shares old ones.
 *
 * Y1 A blob belongs to one body, however many versions share that body. So replacing a blob changes
 *    one record, and sharing costs the same for any size.
 * Y2 Bodies are reference-counted. A deleted version keeps its reference while it is restorable.
 * Y3 Each version that shares a body has a `bodyId`. Other versions skip the reference count.
 */
export class VersionBodies {
  readonly #records: CheckedStore;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  find(at: KeyAddress, bodyId: number): VersionBody | null {
    const content = this.#records.get(keyOf('d', at, bodyId));
    return content === null ? null : decodeBody(content);
  }

  of(at: KeyAddress, holder: Holder): VersionBody {
    return required(this.find(at, bodyIdOf(holder)), 'body');
  }

  put(at: KeyAddress, bodyId: number, body: VersionBody): void {
    this.#records.put(keyOf('d', at, bodyId), ...encodeBody(body));
  }

  isShared(at: KeyAddress, holder: Holder): boolean {
    return this.#others(at, holder) > 0;
  }

  /** Increments the reference count of the object data that the version `holder` points to. */
  share(at: KeyAddress, holder: Required<Holder>): void {
    this.#records.putRecord(keyOf('D', at, holder.bodyId), this.#others(at, holder) + 1);
  }

  /**
   * Decrements the reference count of the object data that the version `holder` points to. At zero,
   * deletes the record of that data and returns it. Otherwise returns null.
   */
  release(at: KeyAddress, holder: Holder): VersionBody | null {
    const [bodyId, others] = [bodyIdOf(holder), this.#others(at, holder)];
    if (others > 1) this.#records.putRecord(keyOf('D', at, bodyId), others - 1);
    if (others === 1) this.#records.delete(keyOf('D', at, bodyId));
    if (others > 0) return null;
    const body = this.of(at, holder);
    this.#records.delete(keyOf('d', at, bodyId));
    return body;
  }

  #others(at: KeyAddress, { bodyId }: Holder): number {
    if (bodyId === undefined) return 0;
    return (this.#records.getRecord(keyOf('D', at, bodyId)) ?? 0) as number;
  }
}

export function bodyIdOf({ bodyId, sequence }: Holder): number {
  return bodyId ?? sequence;
}

export function bodyOwner({ bucketId, key }: KeyAddress, bodyId: number): BlobOwner {
  return { bucketId, key, sequence: bodyId, uploadId: null, partNumber: null };
}

function keyOf(kind: 'd' | 'D', { address }: KeyAddress, bodyId: number): Buffer {
  return recordKey(kind, address, invertedSequence(bodyId));
}
