import type { ClusterMap, PlacementGroup } from '@azimuth/placement';

import type { PlacementFacts, PlannedCommand } from './control-plan';

/** A request to the planner thread. Placement groups are a delta against the previous request. */
export interface PlanRequest {
  readonly map: Omit<ClusterMap, 'groups'>;
  readonly changed: readonly PlacementGroup[];
  readonly removed: readonly number[];
  readonly facts: PlacementFacts;
}

/** A handle to the planner's thread, which serves one request at a time. */
export interface PlannerThread {
  plan(request: PlanRequest): Promise<PlannedCommand[]>;
  close(): void;
}
