import type { PlacementGroup, Profile } from './cluster-map';
import type { SlotMove } from './move-draft';
import type { MoveOptions } from './plan-moves';

export interface GroupPlanOptions extends MoveOptions {
  /** Minimum number of full-redundancy placement groups per kind (replicated, erasure-coded). */
  readonly groupsPerKind: number;
  /** Minimum number of placement groups to create when an outage leaves none fully writable. */
  readonly groupsPerOutage: number;
  /** Like `groupsPerKind`, but per zone, for groups confined to one zone. 0 disables them. */
  readonly oneZoneGroupsPerKind: number;
  /** The storage classes for which placement groups within a single zone are also planned. */
  readonly oneZoneClasses?: readonly string[];
  /** Sealed placement groups that were proven to be empty and unreferenced. */
  readonly drainedGroups: ReadonlySet<number>;
}

export const DEFAULT_GROUP_PLAN_OPTIONS = {
  groupsPerKind: 12,
  groupsPerOutage: 4,
  oneZoneGroupsPerKind: 4,
  backfillsMax: 4,
  nodeGraceMs: 15 * 60_000,
} as const;

/** Batch limit for creating placement groups. Later planning rounds create the rest. */
export const OPEN_PER_PLAN_MAX = 400;

/** The most placement groups that we aim for per disk: enough to fill disks almost evenly. */
const SLOTS_PER_DISK_MAX = 54;
/** Up to this many disks, a cluster gets only the minimum number of placement groups. */
const FEW_DISKS = 12;

/** Returns how many placement groups for large objects each of `disks` disks should belong to. */
export function slotsPerDisk(disks: number): number {
  return Math.max(0, Math.min(SLOTS_PER_DISK_MAX, disks - FEW_DISKS));
}

/** A disk is in this many small-object placement groups per large-object one. */
const SMALL_SLOTS_SHARE = 1 / 6;

/** How many placement groups give each disk its target count. `isSmall`: for small objects. */
export function groupsToSpread(disks: number, { k, m }: Profile, isSmall: boolean): number {
  const slots = Math.floor(slotsPerDisk(disks) * (isSmall ? SMALL_SLOTS_SHARE : 1));
  return Math.floor((disks * slots) / (k + m));
}

export type NewGroup = Omit<PlacementGroup, 'pgId' | 'backfill' | 'state'>;

/** The placement group changes that the root Raft leader should propose now, with reasons. */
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

/** The placement groups to create and to close for writes, collected while a plan is built. */
export interface GroupDraft {
  readonly open: GroupPlan['open'][number][];
  readonly seal: GroupPlan['seal'][number][];
}
