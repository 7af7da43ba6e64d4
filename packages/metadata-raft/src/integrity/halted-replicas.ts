import { StoreError } from '@azimuth/common';
import type { MetadataStatus } from '@azimuth/records';

/** The replicas of one group on the voters that responded, by node. */
export type Replicas = ReadonlyMap<
  string,
  Pick<MetadataStatus['groups'][number], 'lastApplied' | 'failedEntry'>
>;

/**
 * Returns the voters that got past the entry at which a replica has halted, if they are a majority.
 * The fault is then the replica's own, and it must take their state.
 */
export function majorityPast(index: number, replicas: Replicas, voterCount: number): string[] {
  const past = [...replicas].filter(([, { lastApplied }]) => lastApplied >= index);
  return past.length > voterCount / 2 ? past.map(([nodeId]) => nodeId) : [];
}

/**
 * Checks that a majority has halted at an entry, which allows skipping it. Every replica that did
 * apply it must be rebuilt, and a majority cannot be.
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
