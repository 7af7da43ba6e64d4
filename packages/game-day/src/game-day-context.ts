import type { ClusterStatus, Explanation, ResultOf, StepOf } from '@azimuth/admin';
import type { Clock, Random } from '@azimuth/common';
import type { ClusterMap } from '@azimuth/placement';

/** What to run, by the names of the options of `azimuth cluster gameday`. */
export interface GameDayPlan {
  /** Directory of the running development cluster. */
  readonly data: string;
  /** Null runs every scenario and pair that the cluster supports. */
  readonly scenarios: readonly string[] | null;
  /** Duration of the workload in each phase: before the fault, during it and after the repair. */
  readonly seconds: number;
  readonly clients: number;
  /** Repeat the scenarios until this many operations are checked; without it, they run once. */
  readonly operations?: number;
  /** Default: random. */
  readonly seed?: number;
  /** Directory of the report. Without it, none is written. */
  readonly report?: string;
  /** Continue the report: run only the scenarios that it lacks. */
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

/** The questions of a game day to the cluster. The command line answers them. */
export interface ClusterInspector {
  status(): Promise<ClusterStatus>;
  /** @throws StoreError BUCKET_NOT_FOUND, KEY_NOT_FOUND, UNAVAILABLE */
  explain(object: { readonly bucket: string; readonly key: string }): Promise<Explanation>;
  /** Returns null when no root leader answers in time. */
  map(timeoutMs: number): Promise<ClusterMap | null>;
  /** The verdict of `azimuth status`. */
  health(): Promise<ResultOf<'GetStatus'>['health']>;
  /** As `azimuth recovery loss accept --yes`. Returns the versions that it lists. */
  acceptLoss(): Promise<readonly StepOf<'AcceptLoss'>[]>;
  /** As `azimuth disk remove`. */
  removeDisk(diskId: string): Promise<unknown>;
  /** As `azimuth metadata split`. */
  split(order: { readonly to: number; readonly wait: boolean }): Promise<unknown>;
}

/** What an operator does with two regions. The command line does it. */
export interface RegionSwitch {
  /** A bucket that is in both regions. */
  readonly bucket: string;
  /** Versions of region `from` that have not arrived in region `to`. */
  backlog(from: string, to: string): Promise<number>;
  /** Moves the writes at once. Returns the number of versions that it reports as not arrived. */
  failOver(to: string): Promise<number>;
  /** Moves the writes when everything has arrived. */
  failBack(to: string): Promise<void>;
}
