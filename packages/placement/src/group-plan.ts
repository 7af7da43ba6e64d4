import type { PlacementGroup, Profile } from './cluster-map';
import type { SlotMove } from './move-draft';
import type { MoveOptions } from './plan-moves';

export interface GroupPlanOptions extends MoveOptions {
  /** The least number of active normal groups of each kind. Many disks get more. */
  readonly groupsPerKind: number;
  /** The least number of groups that are opened when no whole group is left. */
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

/** Limit of the groups of one kind that one plan opens. The next plan continues. */
export const OPEN_PER_PLAN_MAX = 400;

/** As many disks share the rebuild of one. Moves can then even out disks to a few percent. */
const SLOTS_PER_DISK_MAX = 54;
/** Up to this many disks, the least number of groups is enough. Each group costs background work. */
const FEW_DISKS = 12;

/** Returns how many slots for large bodies each of so many disks should have. */
export function slotsPerDisk(disks: number): number {
  return Math.max(0, Math.min(SLOTS_PER_DISK_MAX, disks - FEW_DISKS));
}

/** Small bodies are a small part of all bytes, so they get this share of the slots. */
const SMALL_SLOTS_SHARE = 1 / 6;

/** Returns the number of normal groups that gives each disk its slots for large or small bodies. */
export function groupsToSpread(disks: number, { k, m }: Profile, isSmall: boolean): number {
  const slots = Math.floor(slotsPerDisk(disks) * (isSmall ? SMALL_SLOTS_SHARE : 1));
  return Math.floor((disks * slots) / (k + m));
}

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
