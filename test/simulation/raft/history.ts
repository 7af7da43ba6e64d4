/** One operation of a client, finished or unfinished. Times are virtual milliseconds. */
export interface Operation {
  readonly kind: 'write' | 'read';
  readonly group: string;
  readonly startMs: number;
  /** Infinity when the client does not know the outcome. */
  readonly endMs: number;
  /**
   * The position in the log order: the index at which the write took effect, or the last applied
   * index that the read saw.
   */
  readonly index: number;
}

/**
 * Checks that the operations of each group are linearizable in the order of the log. A write has
 * the position of its index. A read comes directly after the last entry that it saw. The model has
 * already checked that this order explains every response. So this only checks the times: no
 * operation may come before another one that had ended when it began.
 */
export function checkLinearizable(operations: readonly Operation[]): void {
  const byGroup = new Map<string, Operation[]>();
  for (const operation of operations) {
    const list = byGroup.get(operation.group);
    if (list === undefined) byGroup.set(operation.group, [operation]);
    else list.push(operation);
  }
  for (const list of byGroup.values()) checkGroup(list);
}

function position({ kind, index }: Operation): number {
  return kind === 'write' ? index : index + 0.5;
}

function checkGroup(operations: readonly Operation[]): void {
  const byStart = [...operations].sort((a, b) => a.startMs - b.startMs);
  const byEnd = [...operations].sort((a, b) => a.endMs - b.endMs);
  let ended = 0;
  let latest: Operation | null = null;
  for (const operation of byStart) {
    for (;;) {
      const candidate = byEnd[ended];
      if (candidate === undefined || candidate.endMs >= operation.startMs) break;
      if (latest === null || position(candidate) > position(latest)) latest = candidate;
      ended += 1;
    }
    if (latest !== null && position(operation) < position(latest)) {
      throw new Error(
        `not linearizable: ${JSON.stringify(operation)} began after the end of ` +
          JSON.stringify(latest),
      );
    }
  }
}
