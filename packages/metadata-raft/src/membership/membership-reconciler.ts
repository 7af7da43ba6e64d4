import { APPLY_VERSION } from '@azimuth/catalog';
import { groupAfterSplit } from '@azimuth/cluster-client';
import type { MetadataAdministration } from '@azimuth/cluster-client';
import { hasCode, sumOf } from '@azimuth/common';
import { groupsOfSplit } from '@azimuth/placement';
import type { MetadataDriver } from '@azimuth/raft';
import { isSound, wantsIndexHost } from '@azimuth/records';
import type {
  MetadataIntentResult,
  MetadataNodeEntry,
  MetadataStatus,
  SessionRequest,
} from '@azimuth/records';
import { JobRunner } from '@azimuth/runtime';

import { describeSplits, planSplit } from '../splits/split-plan';
import type { SplitPlanInput } from '../splits/split-plan';
import { sweepGroups } from '../splits/sweep-groups';
import type { SweepOptions } from '../splits/sweep-groups';
import { viewsOf } from './group-view';
import { keepReplicas } from './keep-replicas';
import type { KeepReplicasOptions } from './keep-replicas';
import { planIntent, requireLeaders } from './metadata-intent';
import { planMetadata } from './metadata-plan';
import type { MetadataStep } from './metadata-plan';

const ROUND_MS = 1_000;
const QUIET_ROUND_MS = 6_000;
const STEP_TIMEOUT_MS = 10_000;
const STATUS_TIMEOUT_MS = 1_500;
/** Leaders are evened out only after none has changed for this long. */
const STEADY_MS = 30_000;
/** The steps of one round run at the same time, but at most this many. */
const STEPS_MAX = 16;

export interface MembershipReconcilerOptions extends SweepOptions, KeepReplicasOptions {
  readonly driver: Pick<MetadataDriver, 'alert' | 'isQuiet' | 'openGroup' | 'logs'>;
  readonly client: MetadataAdministration;
  /** The metadata nodes of a cluster that has no record of them yet. */
  readonly founders: () => readonly MetadataNodeEntry[];
  /** An index group with more versions than this splits. */
  readonly indexGroupVersionsMax: number;
  /** After a node has been silent for this long, its index groups move to others. */
  readonly nodeGraceMs: number;
}

/**
 * On the root leader, it splits index groups, and changes the members and leaders of all groups
 * until they match the record in `root`. It keeps no state of its own, so a new leader continues
 * from the record and from the present configuration. On every node, it sweeps after a split, and
 * opens and deletes replicas.
 */
export class MembershipReconciler {
  readonly #options: MembershipReconcilerOptions;
  readonly #rounds: JobRunner;
  #leaders = '';
  #steadySinceMs = 0;
  #splitWaitsFor: string | null = null;
  #silentSinceMs = new Map<string, number>();
  /** On the root leader: the sum of the commit indexes of the groups that it does not hold. */
  commitsElsewhere = 0;

  constructor(options: MembershipReconcilerOptions) {
    this.#options = options;
    this.#rounds = new JobRunner(
      [
        { name: 'membership', intervalMs: ROUND_MS, isDelayed: true, run: () => this.#runRound() },
        { name: 'sweep', intervalMs: ROUND_MS, run: (signal) => sweepGroups(options, signal) },
        { name: 'replicas', intervalMs: ROUND_MS, run: () => keepReplicas(options) },
      ],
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
    if (intent.kind === 'split') {
      const { indexGroups } = intent;
      const lines = describeSplits(this.#stateOf(statuses), indexGroups);
      if (!isDryRun) await root.propose('WantIndexGroups', { indexGroups });
      return { lines };
    }
    const { state } = root.commands;
    const nodes = state.metadataNodes();
    const { zones, indexGroups } = state.map().settings;
    // All servers of a zone offer themselves at the same moment.
    const isOffer = intent.kind === 'change' && intent.hosts === 'if-wanted';
    if (isOffer && !intent.add.every(({ zone }) => wantsIndexHost(nodes, zone, indexGroups)))
      return { lines: [] };
    if (intent.kind === 'change') requireLeaders(nodes, intent.remove, viewsOf(statuses));
    const alive = new Set(statuses.map(({ nodeId }) => nodeId));
    const { put, remove, lines } = planIntent(nodes, intent, alive, zones);
    const isChange = put.length + remove.length > 0;
    if (isChange && !isDryRun) {
      await root.propose('ChangeMetadataNodes', { expected: nodes, put, remove });
    }
    return { lines };
  }

  async #runRound(): Promise<void> {
    const { nodeId, root, client, clock, founders } = this.#options;
    if (!root.isLeader || root.commands.state.settings() === null) {
      this.#leaders = '';
      this.#silentSinceMs.clear();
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
    const state = this.#stateOf(statuses);
    const { groups, settings } = state;
    const elsewhere = groups.filter(({ membership }) => !membership.voters.includes(nodeId));
    this.commitsElsewhere = sumOf(elsewhere.map(({ commitIndex }) => commitIndex));
    if (await this.#split(state)) return;
    const leaders = groups.map(({ group, leader }) => `${group}=${leader}`).join();
    if (leaders !== this.#leaders) this.#steadySinceMs = clock.monotonicMs();
    this.#leaders = leaders;
    const isSteady = clock.monotonicMs() - this.#steadySinceMs >= STEADY_MS;
    const spareBytes = new Map(
      statuses.map(({ nodeId: id, volume }) => [id, volume.freeBytes - volume.neededBytes]),
    );
    // While a whole zone is silent, no grace period runs. Its first node to return would get all
    // groups.
    const zones = new Set(statuses.map(({ zone }) => zone));
    const gone = this.#goneOf(
      state.nodes.filter((node) => !spareBytes.has(node.nodeId) && zones.has(node.zone)),
    );
    const groupCount = 1 + settings.indexGroups;
    const steps = planMetadata({ ...state, spareBytes, gone, groupCount, isSteady });
    await Promise.all(steps.slice(0, STEPS_MAX).map((step) => this.#take(step, state.nodes)));
  }

  /** A new leader of `root` begins the grace period again. */
  #goneOf(silent: readonly MetadataNodeEntry[]): Set<string> {
    const { clock, nodeGraceMs } = this.#options;
    const nowMs = clock.monotonicMs();
    const since = silent.map(
      ({ nodeId }) => [nodeId, this.#silentSinceMs.get(nodeId) ?? nowMs] as const,
    );
    this.#silentSinceMs = new Map(since);
    return new Set(since.filter(([, ms]) => nowMs - ms >= nodeGraceMs).map(([nodeId]) => nodeId));
  }

  #stateOf(statuses: readonly MetadataStatus[]): SplitPlanInput {
    const { root, indexGroupVersionsMax: versionsMax } = this.#options;
    const { state } = root.commands;
    const short = new Set(
      statuses.filter(({ volume }) => volume.room !== 'ample').map(({ nodeId }) => nodeId),
    );
    const unsound = statuses.flatMap(({ nodeId, groups }) =>
      groups.filter(({ integrity }) => !isSound(integrity)).map(({ group }) => ({ nodeId, group })),
    );
    const { settings } = state.map();
    return {
      nodes: state.metadataNodes(),
      groups: viewsOf(statuses),
      short,
      unsound,
      settings,
      versionsMax,
    };
  }

  /** Makes or finishes a split, if one is due. Returns whether it did. */
  async #split(state: SplitPlanInput): Promise<boolean> {
    const { root, client, logger } = this.#options;
    const step = planSplit(state);
    const reason = step?.kind === 'wait' ? step.reason : null;
    if (reason !== null && reason !== this.#splitWaitsFor) logger.info({ reason }, 'a split waits');
    this.#splitWaitsFor = reason;
    if (step === null || step.kind === 'wait') return false;
    const { split } = step;
    const { parent, child } = groupsOfSplit(split);
    const options = { timeoutMs: STEP_TIMEOUT_MS };
    if (step.kind === 'split') {
      logger.info({ parent, child }, 'splitting an index group');
      const incarnations = state.nodes.flatMap(({ incarnation }) => incarnation ?? []);
      await client.index(parent, 'SplitGroup', { split, incarnations }, options);
    }
    // The child answers only when a majority of its replicas has its state. A group that this
    // split has not made refuses this name.
    await client.queryIndex(groupAfterSplit(child, split), 'CountOutbox', {}, options);
    await root.propose('RecordSplit', { split });
    return true;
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
    this.#options.logger.warn({ error }, 'cannot change the metadata groups yet; will retry');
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
