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
  /** Log index of the split entry. */
  readonly index: number;
  readonly incarnations: readonly string[];
  /** Key at which to resume deleting the records that the other group now owns; null when done. */
  readonly sweepFrom: Uint8Array | null;
}

/**
 * The index slots (key hash partitions) that an index group owns. See
 * docs/decisions/0038-groups-that-split.md.
 *
 * S1 A split clones the parent's state. Only a group's name says which half of the slots it owns.
 * S2 From the split's log entry on, each group refuses requests for the other's slots. Above all,
 *    it never says that a blob of the other group is unreferenced.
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

  /** The cluster's index group count right after this group's last split; 0 if it had none. */
  get split(): number {
    return this.#last?.split ?? 0;
  }

  /** True when the last split made this group. */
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

  /** False if the record's index slot has moved away. Records without a slot always stay. */
  ownsRecord(key: Buffer, content: Buffer): boolean {
    const slot = slotOfRecord(key, content);
    return slot === null || this.owns(slot);
  }

  /**
   * Checks that this index group owns a request's index slots (S2). If `slotsOf` returns null, the
   * request covers the whole group, and `split` must be the group's latest split.
   *
   * @throws StoreError WRONG_GROUP; `detail.group` is where to send a request for one slot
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

  /** Makes range reads skip records that a split moved away (S3). Call again once they are gone. */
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
