import type { MetadataAdministration } from '@azimuth/clients';
import { hasCode } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import { JobRunner } from '@azimuth/jobs';
import type {
  MetadataIntentResult,
  MetadataNodeEntry,
  MetadataStatus,
  SessionRequest,
} from '@azimuth/records';

import type { MetadataDriver } from '../../driver/metadata-driver';
import { APPLY_VERSION } from '../../state-machine/group-state-machine';
import type { RootCommandSet } from '../../state-machine/root/root-commands';
import type { GroupEndpoint } from '../group-endpoint';
import { planIntent } from './metadata-intent';
import { planMetadata } from './metadata-plan';
import type { GroupView, MetadataStep } from './metadata-plan';

const ROUND_MS = 1_000;
const QUIET_ROUND_MS = 6_000;
const STEP_TIMEOUT_MS = 10_000;
const STATUS_TIMEOUT_MS = 1_500;
/** Leaders are evened out only after none has changed for this long. */
const STEADY_MS = 30_000;
/** The steps of one round run at the same time, but at most this many. */
const STEPS_MAX = 16;

export interface MembershipReconcilerOptions {
  readonly root: GroupEndpoint<RootCommandSet>;
  readonly driver: Pick<MetadataDriver, 'alert' | 'isQuiet'>;
  readonly client: MetadataAdministration;
  /** The metadata nodes of a cluster that has no record of them yet. */
  readonly founders: () => readonly MetadataNodeEntry[];
  readonly groupCount: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Part of the root leader. It changes the members and leaders of all groups until they match the
 * record in `root`. It keeps no state of its own, so a new leader continues from the record and
 * from the present configuration.
 */
export class MembershipReconciler {
  readonly #options: MembershipReconcilerOptions;
  readonly #rounds: JobRunner;
  #leaders = '';
  #steadySinceMs = 0;

  constructor(options: MembershipReconcilerOptions) {
    this.#options = options;
    this.#rounds = new JobRunner(
      [{ name: 'membership', intervalMs: ROUND_MS, isDelayed: true, run: () => this.#runRound() }],
      {
        clock: options.clock,
        logger: options.logger,
        beatMs: ROUND_MS,
        quiet: { isQuiet: () => options.driver.isQuiet, intervalMs: QUIET_ROUND_MS },
        onFailure: (error) => this.#report(error),
      },
    );
  }

  start(): void {
    this.#rounds.start();
  }

  close(): Promise<void> {
    return this.#rounds.close();
  }

  /** @throws StoreError NOT_LEADER; INVALID_ARGUMENT (`reason`) */
  async onIntent({
    intent,
    isDryRun,
  }: Extract<SessionRequest, { kind: 'intent' }>): Promise<MetadataIntentResult> {
    const { root, client } = this.#options;
    const statuses = await client.status({ timeoutMs: STATUS_TIMEOUT_MS });
    await root.confirm();
    const { state } = root.commands;
    const nodes = state.metadataNodes();
    const alive = new Set(statuses.map(({ nodeId }) => nodeId));
    const { put, remove, lines } = planIntent(nodes, intent, alive, state.map().settings.zones);
    const isChange = put.length + remove.length > 0;
    if (isChange && !isDryRun) {
      await root.propose('ChangeMetadataNodes', { expected: nodes, put, remove });
    }
    return { lines };
  }

  async #runRound(): Promise<void> {
    const { root, client, clock, founders, groupCount } = this.#options;
    if (!root.isLeader || root.commands.state.settings() === null) {
      this.#leaders = '';
      return;
    }
    const statuses = await client.status({ timeoutMs: STATUS_TIMEOUT_MS });
    await root.confirm();
    const nodes = root.commands.state.metadataNodes();
    if (nodes.length === 0) {
      await root.propose('ChangeMetadataNodes', { expected: [], put: founders(), remove: [] });
      return;
    }
    const applyVersion = commonApplyVersion(nodes, statuses);
    if (
      applyVersion === APPLY_VERSION &&
      applyVersion > (root.commands.state.map().settings.applyVersion ?? 0)
    ) {
      await root.propose('RaiseApplyVersion', { applyVersion });
    }
    const groups = viewsOf(statuses);
    const leaders = groups.map(({ group, leader }) => `${group}=${leader}`).join();
    if (leaders !== this.#leaders) this.#steadySinceMs = clock.monotonicMs();
    this.#leaders = leaders;
    const isSteady = clock.monotonicMs() - this.#steadySinceMs >= STEADY_MS;
    const short = new Set(
      statuses.filter(({ volume }) => volume.room !== 'ample').map(({ nodeId }) => nodeId),
    );
    const steps = planMetadata({ nodes, short, groups, groupCount, isSteady });
    await Promise.all(steps.slice(0, STEPS_MAX).map((step) => this.#take(step, nodes)));
  }

  async #take(step: MetadataStep, nodes: readonly MetadataNodeEntry[]): Promise<void> {
    const { root, driver, client, logger } = this.#options;
    // The next step should follow soon.
    driver.alert();
    logger.info({ step }, 'changing the metadata nodes');
    const options = { timeoutMs: STEP_TIMEOUT_MS };
    try {
      if (step.kind === 'nodes') {
        const { put, remove } = step;
        await root.propose('ChangeMetadataNodes', { expected: nodes, put, remove });
      } else if (step.kind === 'lead') {
        await client.lead(step.group, step.target, options);
      } else {
        const { group, expectedIndex, voters, learners } = step;
        await client.changeMembers({ group, expectedIndex, voters, learners }, options);
      }
    } catch (error) {
      this.#report(error);
    }
  }

  #report(error: unknown): void {
    // The next round, on this or the next leader, sees the result.
    const isNormal = hasCode(error, 'NOT_LEADER', 'OUTCOME_UNKNOWN', 'PRECONDITION_FAILED');
    if (isNormal || this.#rounds.isClosed) return;
    this.#options.logger.warn({ error }, 'cannot change the metadata nodes yet; will retry');
  }
}

/** The lowest version of the nodes. A node that does not answer may have any version. */
export function commonApplyVersion(
  nodes: readonly Pick<MetadataNodeEntry, 'nodeId'>[],
  statuses: readonly MetadataStatus[],
): number {
  const versions = new Map(
    statuses.map(({ nodeId, groups }) => [nodeId, groups[0]?.integrity.applyVersion]),
  );
  return Math.min(...nodes.map(({ nodeId }) => versions.get(nodeId) ?? 0));
}

/** Returns one view for each group, from the leader with the latest term. */
function viewsOf(statuses: readonly MetadataStatus[]): GroupView[] {
  const views = new Map<string, GroupView & { readonly term: number }>();
  for (const { nodeId, groups } of statuses) {
    for (const { group, role, term, commitIndex, membership } of groups) {
      if (role !== 'leader') continue;
      if (term < (views.get(group)?.term ?? 0)) continue;
      views.set(group, { group, leader: nodeId, term, commitIndex, membership });
    }
  }
  return [...views.values()].sort((a, b) => (a.group < b.group ? -1 : 1));
}
