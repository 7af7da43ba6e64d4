import { StoreError } from '@azimuth/common';
import { groupsOfSplit, indexGroupOfSlot, splitsBetween } from '@azimuth/placement';
import type { ChildGroup } from '@azimuth/raft';

import type { CheckedStore } from '../../engine/checked-store';
import { pastRecordsOfKey, slotOfRecord } from './record-slots';

const KEY = Buffer.from('S');

/** The last split that an index group took part in. Parent and child store the same record. */
export interface LastSplit {
  /** The split's number, which is the count of index groups after the split. */
  readonly split: number;
  /** The Raft log index of the split command. */
  readonly index: number;
  readonly incarnations: readonly string[];
  /** Cursor for deleting the records that went to the other half of the split; null when done. */
  readonly sweepFrom: Uint8Array | null;
}

/**
 * The key hash partitions (slots) of an index group. See docs/decisions/0038-groups-that-split.md.
 *
 * S1 A split yields two groups with identical state. A fixed function maps each slot to one.
 * S2 From the split's log entry on, each group refuses requests for the other's slots. Above all,
 *    it never reports the other's blobs as unreferenced, which would get them deleted.
 * S3 Range reads skip the other group's records until a background sweep has deleted them.
 */
export class OwnedSlots {
  readonly #records: CheckedStore;
  readonly #group: string;
  #last: LastSplit | null = null;
  #children: readonly ChildGroup[] = [];

  constructor(records: CheckedStore, group: string) {
    this.#records = records;
    this.#group = group;
  }

  get last(): LastSplit | null {
    return this.#last;
  }

  /** This group's last split, or 0. Splits are numbered by the index group count they result in. */
  get split(): number {
    return this.#last?.split ?? 0;
  }

  /** True if this Raft group was split off from another, and has not itself split since. */
  get isChild(): boolean {
    return this.#last !== null && groupsOfSplit(this.#last.split).child === this.#group;
  }

  get children(): readonly ChildGroup[] {
    return this.#children;
  }

  isParentOf(split: number): boolean {
    return groupsOfSplit(split).parent === this.#group;
  }

  owns(slot: number): boolean {
    return this.#last === null || indexGroupOfSlot(slot, this.#last.split) === this.#group;
  }

  /** False if a split has moved the record to another index group. */
  ownsRecord(key: Buffer, content: Buffer): boolean {
    const slot = slotOfRecord(key, content);
    return slot === null || this.owns(slot);
  }

  /**
   * Checks that this index group owns the key hash partitions (slots) that a request touches (S2).
   * @param slotsOf returns those slots, or null for a request that covers the whole group
   * @param split the group's last split that the sender knows of. A whole-group request must name
   *   the latest, or it would silently miss the keys that have moved.
   * @throws StoreError WRONG_GROUP; for a single slot, `detail.group` names its owner
   */
  check(slotsOf: () => readonly number[] | null, split = 0): void {
    if (this.#last === null && split === 0) return;
    const slots = slotsOf();
    if (slots === null ? split === this.split : slots.every((slot) => this.owns(slot))) return;
    const owner = slots?.length === 1 && { group: indexGroupOfSlot(slots[0] ?? 0, this.split) };
    throw new StoreError('WRONG_GROUP', { reason: `${this.#group} has split`, ...owner });
  }

  store(last: LastSplit): void {
    this.#records.putRecord(KEY, last);
    this.#adopt(last);
    if (last.sweepFrom !== null) this.updateFilter();
  }

  load(): void {
    this.#adopt(this.#records.getRecord(KEY) as LastSplit | null);
    this.updateFilter();
  }

  /** Makes range reads skip records that a split moved away. Call it again once they are gone. */
  updateFilter(): void {
    const isSweeping = this.#last?.sweepFrom != null;
    const passes = (key: Buffer, content: Buffer): boolean => this.ownsRecord(key, content);
    this.#records.filter = isSweeping ? { passes, skipFrom: pastRecordsOfKey } : null;
  }

  #adopt(last: LastSplit | null): void {
    this.#last = last;
    this.#children = splitsBetween(1, last?.split ?? 1)
      .filter((split) => this.isParentOf(split))
      .map((split) => ({
        name: groupsOfSplit(split).child,
        start: split === last?.split ? last : null,
      }));
  }
}
