import { StoreError } from '@azimuth/common';
import type { MetadataStatus } from '@azimuth/records';

/** The replicas of one group on the voters that responded, by node. */
export type Replicas = ReadonlyMap<
  string,
  Pick<MetadataStatus['groups'][number], 'lastApplied' | 'failedEntry'>
>;

/**
 * Returns the voters that have applied log entry `index` if they are a majority, else none. Such a
 * majority proves that a replica which hit an error on this entry is faulty, and must be rebuilt.
 */
export function majorityPast(index: number, replicas: Replicas, voterCount: number): string[] {
  const past = [...replicas].filter(([, { lastApplied }]) => lastApplied >= index);
  return past.length > voterCount / 2 ? past.map(([nodeId]) => nodeId) : [];
}

/**
 * Allows skipping a log entry only if a majority of voters failed to apply it. Replicas that did
 * apply it must then be rebuilt, which is possible only for a minority.
 *
 * @throws StoreError PRECONDITION_FAILED
 */
export function requireMajorityHalted(index: number, replicas: Replicas, voterCount: number): void {
  const halted = [...replicas.values()].filter(({ failedEntry }) => failedEntry?.index === index);
  if (halted.length > voterCount / 2) return;
  throw new StoreError('PRECONDITION_FAILED', {
    reason: `only ${halted.length} of ${voterCount} voters have halted at entry ${index}`,
    hint: 'start the metadata nodes that are down; `azimuth status` names the entries that failed',
  });
}
