import type { PlacementGroup } from './cluster-map';
import type { MoveOptions, SlotMove } from './plan-moves';

export interface GroupPlanOptions extends MoveOptions {
  /** Desired number of active normal groups of each kind. */
  readonly groupsPerKind: number;
  /** Number of groups opened at a time when no whole group is left. */
  readonly groupsPerOutage: number;
  /**
   * Desired number of groups of each kind in each zone. Zones with many disks get more. 0 means
   * none.
   */
  readonly oneZoneGroupsPerKind: number;
  /** The storage classes that need such groups also when they have a placement of their own. */
  readonly oneZoneClasses?: readonly string[];
  /** Sealed groups that were proven to be empty and unreferenced. */
  readonly drainedGroups: ReadonlySet<number>;
}

export const DEFAULT_GROUP_PLAN_OPTIONS = {
  groupsPerKind: 12,
  groupsPerOutage: 4,
  oneZoneGroupsPerKind: 4,
  backfillsMax: 4,
  nodeGraceMs: 15 * 60_000,
} as const;

/** Limit of groups opened by one plan. The next plan continues. */
export const OPEN_PER_PLAN_MAX = 64;

export type NewGroup = Omit<PlacementGroup, 'pgId' | 'backfill' | 'state'>;

/**
 * The changes that the root leader should propose now, each with its reason. All lists are empty
 * when nothing is to be done.
 */
export interface GroupPlan {
  readonly open: readonly { readonly group: NewGroup; readonly reason: string }[];
  readonly seal: readonly {
    readonly pgId: number;
    readonly isSealed: boolean;
    readonly reason: string;
  }[];
  readonly backfill: readonly SlotMove[];
  readonly remove: readonly { readonly pgId: number; readonly reason: string }[];
}

/** The part of a plan that the planners add to. */
export interface GroupDraft {
  readonly open: GroupPlan['open'][number][];
  readonly seal: GroupPlan['seal'][number][];
}
