import type { PlacementGroup, Profile } from './cluster-map';
import type { SlotMove } from './move-draft';
import type { MoveOptions } from './plan-moves';

export interface GroupPlanOptions extends MoveOptions {
  /** Minimum active full-profile placement groups of each kind. Large clusters get more. */
  readonly groupsPerKind: number;
  /** Minimum number of placement groups to open when none is fully writable. */
  readonly groupsPerOutage: number;
  /** Desired one-zone placement groups per kind and zone; 0 for none. Large zones get more. */
  readonly oneZoneGroupsPerKind: number;
  /** Single-zone storage classes. Their dedicated placement groups must include one-zone ones. */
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

/** Most placement groups of one kind that one plan opens. The next plan continues. */
export const OPEN_PER_PLAN_MAX = 400;

/** Most shard slots per disk. Enough to spread a rebuild, and balance disks to a few percent. */
const SLOTS_PER_DISK_MAX = 54;
/** Only clusters with more disks get extra placement groups, as each adds background work. */
const FEW_DISKS = 12;

/** Returns the target number of large-body shard slots per disk in a cluster of `disks` disks. */
export function slotsPerDisk(disks: number): number {
  return Math.max(0, Math.min(SLOTS_PER_DISK_MAX, disks - FEW_DISKS));
}

/** Shard slots for small bodies, relative to those for large ones, which hold most bytes. */
const SMALL_SLOTS_SHARE = 1 / 6;

/** Returns the number of placement groups that gives each disk its target number of slots. */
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

/** The placement groups to open and to seal, collected while a plan is built. */
export interface GroupDraft {
  readonly open: GroupPlan['open'][number][];
  readonly seal: GroupPlan['seal'][number][];
}
