import type { ClusterStatus, Explanation, ResultOf, StepOf } from '@azimuth/admin';
import type { Clock, Random } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';

/** The options of `azimuth cluster gameday`. */
export interface GameDayPlan {
  /** Directory of the running development cluster. */
  readonly data: string;
  /** The scenario names. Null runs all that the cluster supports, including double faults. */
  readonly scenarios: readonly string[] | null;
  /** Duration of the workload in each phase: before the fault, during it and after the repair. */
  readonly seconds: number;
  readonly clients: number;
  /** Repeat the scenarios until this many operations are checked; without it, they run once. */
  readonly operations?: number;
  /** The seed of all random choices. Default: random. */
  readonly seed?: number;
  /** Directory of the report. Without it, none is written. */
  readonly report?: string;
  /** Runs only the scenarios that have no result in the `report` directory yet. */
  readonly resume: boolean;
}

export interface GameDayContext {
  readonly inspector: ClusterInspector;
  readonly regions: RegionSwitch;
  readonly clock: Clock;
  readonly random: Random;
  /** Prints the document for a script, or the lines for a person. */
  readonly show: (document: object, lines: readonly string[]) => void;
}

/** The admin operations that a game day needs. The CLI implements them. */
export interface ClusterInspector {
  status(): Promise<ClusterStatus>;
  /** Checks an object's shards. @throws StoreError BUCKET_NOT_FOUND, KEY_NOT_FOUND, UNAVAILABLE */
  explain(object: { readonly bucket: string; readonly key: string }): Promise<Explanation>;
  /** Fetches the cluster map; null when no root leader responds in time. */
  map(timeoutMs: number): Promise<ClusterMap | null>;
  /** The verdict of `azimuth status`. */
  health(): Promise<ResultOf<'GetStatus'>['health']>;
  /** Accepts data loss, like `azimuth recovery loss accept --yes`. Returns the lost versions. */
  acceptLoss(): Promise<readonly StepOf<'AcceptLoss'>[]>;
  /** Removes a disk from the cluster, like `azimuth disk remove`. */
  removeDisk(diskId: string): Promise<unknown>;
  /** Splits index groups until there are `to`, like `azimuth metadata split`. */
  split(order: { readonly to: number; readonly wait: boolean }): Promise<unknown>;
}

/** The region failover operations that fault scenarios use. The CLI implements them. */
export interface RegionSwitch {
  /** A bucket that is in both regions. */
  readonly bucket: string;
  /** Versions of region `from` that have not arrived in region `to`. */
  backlog(from: string, to: string): Promise<number>;
  /** Fails over to region `to` at once. Returns the reported number of unreplicated versions. */
  failOver(to: string): Promise<number>;
  /** Moves the writes to region `to` once replication has caught up. */
  failBack(to: string): Promise<void>;
}
