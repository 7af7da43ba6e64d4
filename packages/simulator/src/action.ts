import type { Clock, Random } from '@azimuth/common';

import type { Deployment, Topology } from './deployment';
import type { Disruptions } from './disruptions';

/** What a run checks (docs/simulation.md). `honesty` means that status reports are true. */
export type Property = 'safety' | 'availability' | 'liveness' | 'honesty';

/** What the actions and checkers of one seed share. */
export interface Run<Target extends Deployment = Deployment> {
  readonly deployment: Target;
  readonly topology: Topology;
  /** The clock of the clients. All times of a run are its `monotonicMs`. */
  readonly clock: Clock;
  readonly disruptions: Disruptions;
  /** Signals the end of the schedule: injected faults must heal, and clients stop sending. */
  readonly ending: AbortSignal;
  /** True when the final checks may wait for hours, as garbage collection needs. */
  readonly canWaitHours: boolean;
  /** Adds a line to the timeline. It must not contain anything that differs between replays. */
  note(actor: string, text: string): void;
  /** Increments a coverage counter, to record that a rare path was reached. */
  cover(counter: string): void;
  /** Fails the run. `rule` must be constant text: it identifies the same failure in reruns. */
  violate(property: Property, rule: string, detail: string): void;
  /** Returns the one instance of a class for this run, such as the model. */
  shared<State>(type: new (run: Run) => State): State;
}

/** Something that a client, an operator or the environment does. Actions may overlap in time. */
export interface Action<Target extends Deployment = Deployment> {
  readonly name: string;
  /** The action's base frequency, relative to the other actions of its `Participant`. */
  readonly weight: number;
  /** The mutating admin operations that the action calls. */
  readonly operations?: readonly string[];
  /** Whether the action applies to this topology. If not, the run never schedules it. */
  fits?(topology: Topology): boolean;
  /**
   * Performs the action; a rejection fails the run. It must take all choices from `random` and the
   * current state, and do nothing if impossible now, as shrinking a schedule removes earlier steps.
   */
  run(run: Run<Target>, random: Random): Promise<void>;
}

/** The clients, the operator or the fault injector. All finish a phase before the next begins. */
export interface Participant<Target extends Deployment = Deployment> {
  readonly actions: readonly Action<Target>[];
  /** The mean time between this participant's actions, not counting the run's idle periods. */
  readonly meanGapMs: number;
  /** Prepares the run before the first step, once all servers are ready. */
  setUp?(run: Run<Target>, random: Random): Promise<void>;
  /** After the last step has ended: brings the cluster back to health. */
  recover?(run: Run<Target>): Promise<void>;
  /** Checks the cluster's final state, and then deletes the data that this participant stored. */
  verify?(run: Run<Target>): Promise<void>;
  /** Checks for leaked data, after the `verify` phase has deleted everything that was stored. */
  audit?(run: Run<Target>): Promise<void>;
}

export interface Step {
  /** When the step begins, relative to the end of the setup. */
  readonly atMs: number;
  readonly action: string;
  readonly seed: number;
}
