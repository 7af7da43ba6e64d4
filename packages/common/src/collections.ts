/** Groups the items by key. Keys and items keep their order. Node 20 has no `Map.groupBy`. */
export function groupBy<Item, Key>(
  items: Iterable<Item>,
  keyOf: (item: Item) => Key,
): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) getOrAdd(groups, keyOf(item), () => []).push(item);
  return groups;
}

/** The value under `key`. If there is none yet, stores the result of `create` there. */
export function getOrAdd<Key, Value>(
  map: { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown },
  key: Key,
  create: () => NoInfer<Value>,
): Value {
  let value = map.get(key);
  if (value === undefined) map.set(key, (value = create()));
  return value;
}

/** Adds `amount` to the number under `key`, which starts at 0. */
export function addTo<Key>(totals: Map<Key, number>, key: Key, amount = 1): void {
  totals.set(key, (totals.get(key) ?? 0) + amount);
}

/** Counts how often each key occurs. */
export function countEach<Key>(keys: Iterable<Key>): Map<Key, number> {
  const counts = new Map<Key, number>();
  for (const key of keys) addTo(counts, key);
  return counts;
}

export function sumOf(values: Iterable<number>): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}

/** The index of the first of the ascending `names` that is not below `name`. */
export function lowerBound<Name extends string | number>(
  names: readonly Name[],
  name: Name,
): number {
  let low = 0;
  let high = names.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((names[middle] as Name) < name) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Splits the items, in their order, into lists of at most `sizeMax`. No list is empty. */
export function* inBatches<Item>(items: readonly Item[], sizeMax: number): Generator<Item[]> {
  for (let at = 0; at < items.length; at += sizeMax) yield items.slice(at, at + sizeMax);
}
