/**
 * Runs `task` for each item, at most `limit` at a time, and returns the results in order. After a
 * failure it begins no further task, and throws the first error when the running ones have ended.
 * So no task runs into the caller's cleanup or its next attempt.
 */
export async function mapLimited<T, R>(
  items: readonly T[],
  limit: number,
  task: (item: T, index: number) => Promise<R>,
): Promise<R[]> {
  const results = new Array<R>(items.length);
  const failures: unknown[] = [];
  let next = 0;
  const runTasks = async (): Promise<void> => {
    while (next < items.length && failures.length === 0) {
      const index = next;
      next += 1;
      try {
        results[index] = await task(items[index] as T, index);
      } catch (error) {
        failures.push(error);
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(limit, items.length) }, runTasks));
  if (failures.length > 0) throw failures[0];
  return results;
}

/** As {@link mapLimited}, but a failure stops no other task. The first error is thrown at the end. */
export async function tryAll<T>(
  items: readonly T[],
  limit: number,
  task: (item: T, index: number) => Promise<unknown>,
): Promise<void> {
  const failures: unknown[] = [];
  await mapLimited(items, limit, (item, index) =>
    task(item, index).catch((error: unknown) => failures.push(error)),
  );
  if (failures.length > 0) throw failures[0];
}
