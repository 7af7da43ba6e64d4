import { required, StoreError } from '@azimuth/common';
import type { IndexCommands, PartRecord, UploadRecord } from '@azimuth/records';

import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import type { BucketUsageStore } from './bucket-usage';
import { ExpiringRecords } from './expiring-records';
import { ExpiryQueue } from './expiry-queue';
import { decodePart, encodePart } from './record-codec';
import { partSuffix, recordKey, uploadOrderSuffix, uploadSuffix } from './record-keys';
import type { KeyAddress } from './versions/version-store';

/** How long a completed upload gives the same response to a retry (M-6). */
export const TOMBSTONE_MS = 24 * 3_600_000;
/** Limit on finished uploads remembered to answer retries, over all buckets with a size quota. */
const TOMBSTONES_MAX = 4_000_000;

export type CompleteResult = IndexCommands['CompleteUpload']['result'];

/** Counts a key's changes during multipart uploads, so a conditional completion detects them. */
type KeyActivity = readonly [openUploads: number, changes: number];

/** An upload that has ended. `result` is null for an aborted upload. */
export interface UploadTombstone {
  readonly initiatedMs: number;
  readonly result: CompleteResult | null;
}

/** Stores multipart uploads and their parts. A bitmap of part numbers avoids range reads. */
export class UploadStore {
  readonly #records: CheckedStore;
  readonly #usage: BucketUsageStore;
  /** Expires the tombstones of completed and aborted uploads. */
  readonly expiry: ExpiryQueue;
  /** Expires the tombstones of ended uploads in buckets whose metadata counts against a quota. */
  readonly budgetedExpiry: ExpiringRecords;

  constructor(records: CheckedStore, counters: Counters, usage: BucketUsageStore) {
    this.#usage = usage;
    this.#records = records;
    this.expiry = new ExpiryQueue(records, counters);
    this.budgetedExpiry = new ExpiringRecords(records, {
      letter: 'u',
      recordsMax: TOMBSTONES_MAX,
      lifeMs: TOMBSTONE_MS,
    });
  }

  find(at: KeyAddress, uploadId: string): UploadRecord | null {
    return this.#records.getRecord(uploadKey('u', at, uploadId)) as UploadRecord | null;
  }

  /** Returns an open upload. @throws StoreError UPLOAD_NOT_FOUND */
  require(at: KeyAddress, uploadId: string): UploadRecord {
    const upload = this.find(at, uploadId);
    if (upload === null) throw new StoreError('UPLOAD_NOT_FOUND', { uploadId });
    return upload;
  }

  add(at: KeyAddress, upload: UploadRecord): void {
    this.#records.putRecord(uploadKey('u', at, upload.uploadId), upload);
    this.#usage.charge(at, null, upload);
    const [open, changes] = this.#activity(at);
    this.#setActivity(at, [open + 1, changes]);
    this.#records.put(orderKey(at, upload), Buffer.from(String(changes)));
  }

  /** Counts a change of the key's current version, so its open uploads can detect a conflict. */
  noteKeyChange(at: KeyAddress): void {
    const [open, changes] = this.#activity(at);
    if (open > 0) this.#setActivity(at, [open, changes + 1]);
  }

  /** True when the key was written or deleted after this upload began (C-11). */
  hasKeyChanged(at: KeyAddress, upload: UploadRecord): boolean {
    const changesAtStart = required(this.#records.get(orderKey(at, upload)), 'order of an upload');
    return Number(changesAtStart.toString()) !== this.#activity(at)[1];
  }

  part(at: KeyAddress, uploadId: string, partNumber: number): PartRecord | null {
    const content = this.#records.get(partKey(at, uploadId, partNumber));
    return content === null ? null : decodePart(content);
  }

  putPart(at: KeyAddress, uploadId: string, part: PartRecord): void {
    this.#records.put(partKey(at, uploadId, part.partNumber), encodePart(part));
    const bitmap = this.#bitmap(at, uploadId);
    const byte = part.partNumber >> 3;
    const bit = 1 << (part.partNumber & 7);
    if (((bitmap[byte] ?? 0) & bit) !== 0) return;
    this.#usage.charge(at, null, {});
    const grown = Buffer.alloc(Math.max(bitmap.length, byte + 1));
    bitmap.copy(grown);
    grown[byte] = (grown[byte] ?? 0) | bit;
    this.#records.put(uploadKey('y', at, uploadId), grown);
  }

  /** Returns the numbers of an upload's stored parts, ascending. */
  partNumbers(at: KeyAddress, uploadId: string): readonly number[] {
    const bitmap = this.#bitmap(at, uploadId);
    const numbers: number[] = [];
    for (let number = 0; number < bitmap.length * 8; number += 1) {
      if (((bitmap[number >> 3] as number) & (1 << (number & 7))) !== 0) numbers.push(number);
    }
    return numbers;
  }

  /** Removes a finished upload and returns its parts. Keeps `result` a day, for client retries. */
  end(
    at: KeyAddress,
    upload: UploadRecord,
    result: CompleteResult | null,
    nowMs: number,
  ): readonly PartRecord[] {
    const { uploadId, initiatedMs } = upload;
    const parts: PartRecord[] = [];
    for (const number of this.partNumbers(at, uploadId)) {
      parts.push(required(this.part(at, uploadId, number), 'part'));
      this.#records.delete(partKey(at, uploadId, number));
    }
    this.#usage.charge(at, upload, null);
    this.#usage.charge(at, {}, null, parts.length);
    this.#records.delete(uploadKey('y', at, uploadId));
    this.#records.delete(uploadKey('u', at, uploadId));
    this.#records.delete(orderKey(at, { uploadId, initiatedMs }));
    const [open, changes] = this.#activity(at);
    this.#setActivity(at, [open - 1, changes]);
    const key = uploadKey('t', at, uploadId);
    this.#records.putRecord(key, { initiatedMs, result } satisfies UploadTombstone);
    const { payer } = this.#usage.read(at.bucketId);
    if (payer === null) this.expiry.push(key, nowMs + TOMBSTONE_MS);
    else this.budgetedExpiry.add(key, payer, nowMs);
    return parts;
  }

  tombstone(at: KeyAddress, uploadId: string): UploadTombstone | null {
    return this.#records.getRecord(uploadKey('t', at, uploadId)) as UploadTombstone | null;
  }

  #activity(at: KeyAddress): KeyActivity {
    return (this.#records.getRecord(recordKey('U', at.address)) ?? [0, 0]) as KeyActivity;
  }

  #setActivity(at: KeyAddress, activity: KeyActivity): void {
    if (activity[0] > 0) this.#records.putRecord(recordKey('U', at.address), activity);
    else this.#records.delete(recordKey('U', at.address));
  }

  #bitmap(at: KeyAddress, uploadId: string): Buffer {
    return this.#records.get(uploadKey('y', at, uploadId)) ?? Buffer.alloc(0);
  }
}

function uploadKey(kind: 'u' | 'y' | 't', at: KeyAddress, uploadId: string): Buffer {
  return recordKey(kind, at.address, uploadSuffix(uploadId));
}

function orderKey(at: KeyAddress, upload: Pick<UploadRecord, 'uploadId' | 'initiatedMs'>): Buffer {
  return recordKey('w', at.address, uploadOrderSuffix(upload.initiatedMs, upload.uploadId));
}

function partKey(at: KeyAddress, uploadId: string, partNumber: number): Buffer {
  return recordKey('p', at.address, partSuffix(uploadId, partNumber));
}

export function sizeOfParts(parts: readonly PartRecord[]): number {
  return parts.reduce((sum, part) => sum + part.sizeBytes, 0);
}
