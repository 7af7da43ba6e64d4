import { decodeRecord } from '@azimuth/records';
import type { VersionHead } from '@azimuth/records';
import { HELD_UNTIL_MS, lockEndMs } from '@azimuth/s3-protocol';

import type { CheckedStore } from '../../engine/checked-store';
import { invertedSequence, plainKey } from '../record-keys';

/**
 * Indexes the versions under Object Lock by their KMS key, latest lock expiry first. So a single
 * read tells until when a KMS key must not be destroyed.
 */
export class LockedKeys {
  readonly #records: CheckedStore;

  constructor(records: CheckedStore) {
    this.#records = records;
  }

  change(address: Buffer, before: VersionHead | null, after: VersionHead | null): void {
    const [old, next] = [entryOf(address, before), entryOf(address, after)];
    if (old !== null && next !== null && old.key.equals(next.key)) return;
    if (old !== null) this.#records.delete(old.key);
    if (next !== null) this.#records.putRecord(next.key, next.endMs);
  }

  /**
   * Records whether a deleted version is still recoverable (`isHeld`), and so needs its KMS key.
   * `address` is the object's encoded bucket and key, and `serial` the log index of the deletion.
   */
  hold(address: Buffer, head: VersionHead, serial: number, isHeld: boolean): void {
    const entry = entryOf(address, { ...head, sequence: serial }, HELD_UNTIL_MS);
    if (entry === null) return;
    if (isHeld) this.#records.putRecord(entry.key, entry.endMs);
    else this.#records.delete(entry.key);
  }

  /** Returns until when some version encrypted with this KMS key is locked; 0 if none is. */
  async endMs(keyArn: string): Promise<number> {
    const from = prefixOf(keyArn);
    const to = Buffer.concat([from, invertedSequence(0)]);
    const [first] = await this.#records.readPage({ from, to }, 1);
    return first === undefined ? 0 : (decodeRecord(first[1]) as number);
  }
}

function entryOf(
  address: Buffer,
  head: VersionHead | null,
  heldUntilMs?: number,
): { readonly key: Buffer; readonly endMs: number } | null {
  if (head?.encryption?.keyArn === undefined) return null;
  const endMs = heldUntilMs ?? lockEndMs(head);
  if (endMs <= 0) return null;
  const suffix = [invertedSequence(endMs), address, invertedSequence(head.sequence)];
  return { key: Buffer.concat([prefixOf(head.encryption.keyArn), ...suffix]), endMs };
}

function prefixOf(keyArn: string): Buffer {
  return plainKey('z', Buffer.from(`${keyArn}\0`));
}
