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
const QUIESCED_ROUND_MS = 6_000;
const STEP_TIMEOUT_MS = 10_000;
const STATUS_TIMEOUT_MS = 1_500;
/** Raft leaders are rebalanced across nodes only after this long without a leader change. */
const STEADY_MS = 30_000;
/** Maximum membership changes and leadership transfers that are started concurrently. */
const STEPS_MAX = 16;

export interface MembershipReconcilerOptions extends SweepOptions, KeepReplicasOptions {
  readonly driver: Pick<MetadataDriver, 'unquiesce' | 'isQuiesced' | 'openGroup' | 'logs'>;
  readonly client: MetadataAdministration;
  /** The metadata nodes to record as members when the cluster bootstraps. */
  readonly initialMembers: () => readonly MetadataNodeEntry[];
  /** An index group with more versions than this splits. */
  readonly indexGroupVersionsMax: number;
  /** After a node has been unresponsive for this long, its index groups move to others. */
  readonly nodeGraceMs: number;
}

/**
 * Drives all Raft groups towards the desired layout, which the root Raft group stores. On that
 * group's leader, it splits object index groups and changes members and leaders. It keeps no
 * durable state of its own, so a new leader simply continues. On every node, it cleans up after
 * splits, and opens and deletes replicas.
 */
export class MembershipReconciler {
  readonly #options: MembershipReconcilerOptions;
  readonly #rounds: JobRunner;
  #leaders = '';
  #steadySinceMs = 0;
  #splitWaitsFor: string | null = null;
  #unresponsiveSinceMs = new Map<string, number>();
  /** Sums the commit indexes of Raft groups not on this node. Updated only on the root leader. */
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
        quiescence: { isQuiesced: () => options.driver.isQuiesced, intervalMs: QUIESCED_ROUND_MS },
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

  /** Handles a Raft membership or split request. @throws StoreError NOT_LEADER, INVALID_ARGUMENT */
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
    // `if-wanted`: a server volunteers to host index groups. Decline if its zone has enough hosts.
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
    const { nodeId, root, client, clock, initialMembers } = this.#options;
    if (!root.isLeader || root.commands.state.settings() === null) {
      this.#leaders = '';
      this.#unresponsiveSinceMs.clear();
      return;
    }
    const statuses = await client.status({ timeoutMs: STATUS_TIMEOUT_MS });
    await root.confirm();
    const nodes = root.commands.state.metadataNodes();
    if (nodes.length === 0) {
      await root.propose('ChangeMetadataNodes', {
        expected: [],
        put: initialMembers(),
        remove: [],
      });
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
    // Nodes that stay down count as `gone`, and their replicas are reassigned. Nodes of a zone that
    // is entirely down do not count, or the first to return would get all of the zone's replicas.
    const zones = new Set(statuses.map(({ zone }) => zone));
    const gone = this.#goneOf(
      state.nodes.filter((node) => !spareBytes.has(node.nodeId) && zones.has(node.zone)),
    );
    const groupCount = 1 + settings.indexGroups;
    const steps = planMetadata({ ...state, spareBytes, gone, groupCount, isSteady });
    await Promise.all(steps.slice(0, STEPS_MAX).map((step) => this.#take(step, state.nodes)));
  }

  /** Returns the nodes seen unresponsive for `nodeGraceMs` since this node became root leader. */
  #goneOf(unresponsive: readonly MetadataNodeEntry[]): Set<string> {
    const { clock, nodeGraceMs } = this.#options;
    const nowMs = clock.monotonicMs();
    const since = unresponsive.map(
      ({ nodeId }) => [nodeId, this.#unresponsiveSinceMs.get(nodeId) ?? nowMs] as const,
    );
    this.#unresponsiveSinceMs = new Map(since);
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

  /** Starts or finishes the split of an index group, if one is due. Returns whether it did. */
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
    // Record the split only once the new index group serves a read, which proves that a majority
    // has its state. The read names the split, so an unrelated group of that name rejects it.
    await client.queryIndex(groupAfterSplit(child, split), 'CountOutbox', {}, options);
    await root.propose('RecordSplit', { split });
    return true;
  }

  async #take(step: MetadataStep, nodes: readonly MetadataNodeEntry[]): Promise<void> {
    const { root, driver, client, logger } = this.#options;
    // Leave the quiesced state, so that the next step follows soon.
    driver.unquiesce();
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
    // These errors are routine: the next round, on any leader, sees the actual state.
    const isNormal = hasCode(error, 'NOT_LEADER', 'OUTCOME_UNKNOWN', 'PRECONDITION_FAILED');
    if (isNormal || this.#rounds.isClosed) return;
    this.#options.logger.warn({ error }, 'cannot change the metadata groups yet; will retry');
  }
}

/** Returns the lowest state machine version among `nodes`; 0 if one of them did not respond. */
export function commonApplyVersion(
  nodes: readonly Pick<MetadataNodeEntry, 'nodeId'>[],
  statuses: readonly MetadataStatus[],
): number {
  const versions = new Map(
    statuses.map(({ nodeId, groups }) => [nodeId, groups[0]?.integrity.applyVersion]),
  );
  return Math.min(...nodes.map(({ nodeId }) => versions.get(nodeId) ?? 0));
}
