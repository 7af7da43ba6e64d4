import type { ClusterMap, PlacementGroup } from '@azimuth/placement';

import type { PlacementFacts, PlannedCommand } from './control-plan';

/** A map for the thread. It has the groups of the last request, and gets only their changes. */
export interface PlanRequest {
  readonly map: Omit<ClusterMap, 'groups'>;
  readonly changed: readonly PlacementGroup[];
  readonly removed: readonly number[];
  readonly facts: PlacementFacts;
}

/** Answers one request at a time. */
export interface PlannerThread {
  plan(request: PlanRequest): Promise<PlannedCommand[]>;
  close(): void;
}
