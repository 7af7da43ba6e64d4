/**
 * Removes as many items as it can while `stillFails` holds: first halves, then ever smaller chunks.
 *
 * @param hasBudget false ends the search with the smallest list so far
 * @see Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002
 */
export async function shrink<Item>(
  items: readonly Item[],
  stillFails: (candidate: readonly Item[]) => Promise<boolean>,
  hasBudget: () => boolean,
): Promise<readonly Item[]> {
  let kept = items;
  for (let size = Math.ceil(items.length / 2); size >= 1; size = Math.floor(size / 2)) {
    // Remove the last items first, because the simulation up to them then replays unchanged.
    for (let end = kept.length; end > 0 && hasBudget(); end -= size) {
      const candidate = [...kept.slice(0, Math.max(0, end - size)), ...kept.slice(end)];
      if (await stillFails(candidate)) kept = candidate;
    }
  }
  return kept;
}
