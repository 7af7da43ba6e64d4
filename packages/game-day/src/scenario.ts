import type { Outage } from './outage';
import type { ClusterUnderTest } from './cluster-under-test';
import type { RunOptions, ScenarioResult } from './scenario-result';

/** An option that the development cluster needs for a scenario. */
export type ScenarioNeed = 'links' | 'delays' | 'faults' | 'regions' | 'storageServers';

/** A fault, and its repair. */
export interface Scenario<Cluster = ClusterUnderTest> {
  readonly name: string;
  /** Describes the fault in one sentence for the report. */
  readonly story: string;
  /**
   * The longest outages that the availability guarantee (P3) allows, in ms. Null when the fault
   * affects more than one zone. Service may then stop until `heal`, but no data may be lost.
   */
  readonly outageMsMax: Outage | null;
  readonly needs: readonly ScenarioNeed[];
  /** True for a scenario that fills or destroys disks. It runs only by name, not with `--all`. */
  readonly isOptIn?: boolean;
  /** Roles whose nodes must each move into their own server before the scenario begins. */
  readonly separates?: readonly string[];
  inject(cluster: Cluster): Promise<void>;
  heal(cluster: Cluster): Promise<void>;
  /** Replaces the default sequence: start a workload, `inject`, `heal`, and check the results. */
  run?(options: RunOptions<Cluster>): Promise<ScenarioResult>;
}

/** P3: after the loss of a zone, reads work again within 5 s and writes within 10 s. */
export const ZONE_LOSS = { read: 5_000, write: 10_000 };
