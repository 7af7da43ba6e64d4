import { required } from '@azimuth/common';
import { OUTBOX_KIND_NAMES, OUTBOX_KINDS } from '@azimuth/records';
import type { BlobRef, OutboxKind } from '@azimuth/records';

import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import type { KeyRange } from '../engine/key-value-store';
import { decodeOutboxRecord, encodeOutboxRecord } from './record-codec';
import type { OutboxRecord } from './record-codec';
import { plainKey, sequenceKey } from './record-keys';

const ID_FORMAT = /^[a-z][0-9a-f]{14}$/;

/**
 * FIFO queues of background work on blobs, such as repair or deletion: see {@link OUTBOX_KINDS}.
 *
 * O1 A blob has at most one entry in each queue except `garbage` (deletion), so that reports of the
 *    same damage do not pile up.
 * O2 An entry gets a new id when more missing shards are added to it. So a worker that acknowledges
 *    the old id does not drop shards that it never saw.
 * O3 A blob that is queued for deletion leaves the other queues.
 */
export class Outbox {
  readonly #records: CheckedStore;
  readonly #counters: Counters;

  constructor(records: CheckedStore, counters: Counters) {
    this.#records = records;
    this.#counters = counters;
  }

  /** Queues a background task, such as a repair, for a whole blob or for some of its shards. */
  add(kind: OutboxKind, blob: BlobRef, nowMs: number, shardIndexes: readonly number[] = []): void {
    const shards = new Set(shardIndexes);
    let createdMs = nowMs;
    const pendingId = this.#pendingId(kind, blob.blobId);
    if (pendingId !== null) {
      const pending = required(this.#read(pendingId), 'pending entry');
      if (shardIndexes.every((index) => pending.shardIndexes.includes(index))) return;
      for (const index of pending.shardIndexes) shards.add(index);
      createdMs = pending.createdMs;
      this.acknowledge(pendingId);
    }
    const sorted = [...shards].sort((a, b) => a - b);
    this.#append(kind, { blob, shardIndexes: sorted, createdMs });
  }

  addRepair(blob: BlobRef, shardIndexes: readonly number[], nowMs: number): void {
    if (shardIndexes.length > 0) this.add('repair', blob, nowMs, shardIndexes);
  }

  addGarbage(blob: BlobRef, nowMs: number): void {
    this.cancel(blob);
    this.add('garbage', blob, nowMs);
  }

  /** Removes the pending repair and re-striping of a blob. */
  cancel(blob: BlobRef): void {
    for (const kind of OUTBOX_KIND_NAMES) {
      const pendingId = this.#pendingId(kind, blob.blobId);
      if (pendingId !== null) this.acknowledge(pendingId);
    }
  }

  /** Removes an entry; an unknown id is ignored. */
  acknowledge(id: string): void {
    const kind = kindOfId(id);
    const record = kind === null ? null : this.#read(id);
    if (kind === null || record === null) return;
    this.#records.delete(entryKey(id));
    if (OUTBOX_KINDS[kind].isOncePerBlob) {
      this.#records.delete(pendingKey(kind, record.blob.blobId));
    }
    this.#count(kind, -1, record.shardIndexes.length);
  }

  #append(kind: OutboxKind, record: OutboxRecord): void {
    this.#counters.outboxSequence += 1;
    const id =
      OUTBOX_KINDS[kind].letter + this.#counters.outboxSequence.toString(16).padStart(14, '0');
    this.#records.put(entryKey(id), encodeOutboxRecord(record));
    if (OUTBOX_KINDS[kind].isOncePerBlob) {
      this.#records.put(pendingKey(kind, record.blob.blobId), Buffer.from(id, 'latin1'));
    }
    this.#count(kind, 1, record.shardIndexes.length);
  }

  #count(kind: OutboxKind, sign: 1 | -1, shards: number): void {
    this.#counters[`${kind}Entries`] += sign;
    if (kind === 'repair') this.#counters.missingShards += sign * shards;
  }

  #read(id: string): OutboxRecord | null {
    const content = this.#records.get(entryKey(id));
    return content === null ? null : decodeOutboxRecord(content);
  }

  #pendingId(kind: OutboxKind, blobId: string): string | null {
    if (!OUTBOX_KINDS[kind].isOncePerBlob) return null;
    return this.#records.get(pendingKey(kind, blobId))?.toString('latin1') ?? null;
  }
}

function kindOfId(id: string): OutboxKind | null {
  if (!ID_FORMAT.test(id)) return null;
  return OUTBOX_KIND_NAMES.find((kind) => OUTBOX_KINDS[kind].letter === id[0]) ?? null;
}

/** The key range of one background work queue (`kind`), strictly after entry `afterId`. */
export function outboxRange(kind: OutboxKind, afterId: string | null): KeyRange {
  const { letter } = OUTBOX_KINDS[kind];
  const after = afterId === null ? 0 : Number.parseInt(afterId.slice(1), 16) + 1;
  return {
    from: sequenceKey('o', letter, after),
    to: Buffer.from(`o${String.fromCharCode(letter.charCodeAt(0) + 1)}`, 'latin1'),
  };
}

export function idOfEntryKey(key: Buffer): string {
  return key.toString('latin1', 1, 2) + key.readBigUInt64BE(2).toString(16).padStart(14, '0');
}

function entryKey(id: string): Buffer {
  return sequenceKey('o', id.slice(0, 1), Number.parseInt(id.slice(1), 16));
}

function pendingKey(kind: OutboxKind, blobId: string): Buffer {
  return plainKey('q', Buffer.from(OUTBOX_KINDS[kind].letter + blobId, 'latin1'));
}
