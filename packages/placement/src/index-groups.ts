/**
 * Object keys hash to this many index slots, which linear hashing (Litwin, VLDB 1980) assigns to
 * the Raft groups of the object index. See docs/decisions/0038-groups-that-split.md.
 */
export const INDEX_SLOT_COUNT = 256;
/** Maximum number of index groups. Each page of a listing costs one call to every group. */
export const INDEX_GROUPS_MAX = 64;

export function indexGroupNames(indexGroups: number): string[] {
  return Array.from({ length: indexGroups }, (_, number) => `index-${number}`);
}

/** Names the index group, such as `index-0`, that owns the keys which hash to `slot`. */
export function indexGroupOfSlot(slot: number, indexGroups: number): string {
  const half = highestBit(indexGroups);
  const number = slot % (2 * half);
  return `index-${number < indexGroups ? number : number - half}`;
}

/** Names the index group that splits, and the new one, when the group count grows to `split`. */
export function groupsOfSplit(split: number): { readonly parent: string; readonly child: string } {
  const child = split - 1;
  return { parent: `index-${child - highestBit(child)}`, child: `index-${child}` };
}

/** Lists the splits from `before` to `after` index groups, each as the resulting group count. */
export function splitsBetween(before: number, after: number): number[] {
  return Array.from({ length: after - before }, (_, at) => before + 1 + at);
}

function highestBit(value: number): number {
  return 2 ** (31 - Math.clz32(value));
}
