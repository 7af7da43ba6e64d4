/** The sequence numbers and statistics that a Raft state machine saves with its applied index. */
export const COUNTER_NAMES = [
  'tombstoneHead',
  'tombstoneTail',
  'outboxSequence',
  'repairEntries',
  'missingShards',
  'garbageEntries',
  'restripeEntries',
  'lastPgId',
  'mapVersion',
  'identityRevision',
  'ledgerPageHead',
  'ledgerPageTail',
  'lockDecisions',
  'earlyDeletes',
  'recoveryEpoch',
  'versions',
] as const;

export type Counters = Record<(typeof COUNTER_NAMES)[number], number>;

export function countersOf(values: readonly number[]): Counters {
  const pairs = COUNTER_NAMES.map((name, position) => [name, values[position] ?? 0]);
  return Object.fromEntries(pairs) as Counters;
}

export function counterValues(counters: Counters): number[] {
  return COUNTER_NAMES.map((name) => counters[name]);
}
