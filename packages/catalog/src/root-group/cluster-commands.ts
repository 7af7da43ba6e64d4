import { isDeepStrictEqual } from 'node:util';

import { lookUp, StoreError } from '@azimuth/common';
import {
  classProblem,
  groupsOfSplit,
  INDEX_GROUPS_MAX,
  profileChangeProblem,
  profileProblem,
  promisedNodes,
  regionStateOf,
  SHARDS_PER_BLOB_MAX,
} from '@azimuth/placement';
import type { ClusterSettings } from '@azimuth/placement';
import { rootIndexOf } from '@azimuth/records';
import type { RepairRecord } from '@azimuth/records';

import { needsUpgrade, refused } from '../command-context';
import { APPLY_VERSION } from '../group-state-machine';
import { verifyAll } from './group-checks';
import { documentCharge, SYSTEM } from './root-quotas';
import type { RootHandlers } from './root-state';

const NO_REPAIR: RepairRecord = { reportedMs: 0, report: null, verificationRequestedMs: 0 };

/** The commands for the settings, the metadata nodes and other records of the whole cluster. */
export const CLUSTER_COMMANDS = {
  InitializeCluster(state, { settings }) {
    const existing = state.settings();
    if (existing !== null) {
      if (isDeepStrictEqual(existing, settings)) return;
      throw new StoreError('ALREADY_EXISTS', { clusterId: existing.clusterId });
    }
    if ((settings.applyVersion ?? 0) > APPLY_VERSION) throw needsUpgrade();
    checkSettings(settings);
    state.put('settings', '', settings);
  },

  RaiseApplyVersion(state, { applyVersion }) {
    if (applyVersion > APPLY_VERSION) throw needsUpgrade();
    const { settings } = state.map();
    if (applyVersion > (settings.applyVersion ?? 0))
      state.put('settings', '', { ...settings, applyVersion });
  },

  WantIndexGroups(state, { indexGroups }) {
    state.put('settings', '', { ...state.map().settings, wantedIndexGroups: indexGroups });
  },

  RecordSplit(state, { split }) {
    const { settings } = state.map();
    const { indexGroups, foundedIndexGroups = indexGroups } = settings;
    if (split !== indexGroups + 1) return;
    state.put('settings', '', { ...settings, indexGroups: split, foundedIndexGroups });
    const { parent, child } = groupsOfSplit(split);
    for (const { groups, ...node } of state.metadataNodes()) {
      if (groups?.includes(parent) === true)
        state.put('metadata', node.nodeId, { ...node, groups: [...groups, child] });
    }
  },

  SetStorageClass(state, { storageClass, placement, restoreSeconds }) {
    const map = state.map();
    const old = lookUp(map.settings.classes, storageClass);
    const chosen = {
      placement: placement ?? old?.placement,
      restoreSeconds: { ...old?.restoreSeconds, ...restoreSeconds },
    };
    const settings = {
      ...map.settings,
      classes: { ...map.settings.classes, [storageClass]: chosen },
    };
    const problem =
      placement === undefined ? null : classProblem({ ...map, settings }, storageClass);
    if (problem !== null) throw refused(problem);
    state.put('settings', '', settings);
  },

  SetErasureProfile(state, { profile: erasureProfile }) {
    const map = state.map();
    if (isDeepStrictEqual(map.settings.erasureProfile, erasureProfile)) return;
    const problem = profileChangeProblem(map, erasureProfile);
    if (problem !== null) throw refused(problem);
    state.put('settings', '', { ...map.settings, erasureProfile });
  },

  SetRegionMode(state, { mode, expectedEpoch }, { nowMs }) {
    const current = regionStateOf({ regionState: state.get('region', '') });
    if (current.mode === mode) return current;
    if (current.epoch !== expectedEpoch) {
      throw new StoreError('PRECONDITION_FAILED', {
        reason: 'somebody else has changed the region meanwhile',
        epoch: current.epoch,
      });
    }
    const changed = { mode, epoch: current.epoch + 1, changedMs: nowMs };
    state.put('region', '', changed);
    return changed;
  },

  AcquireLease(state, args, context) {
    const { name, holder, ttlMs } = args;
    const current = state.get('lease', name);
    const isHeldByOther =
      current !== null && current.holder !== holder && current.expiresMs > context.nowMs;
    if (isHeldByOther) return current;
    const lease = {
      name,
      holder,
      epoch: current?.holder === holder ? current.epoch : (current?.epoch ?? 0) + 1,
      expiresMs: context.nowMs + ttlMs,
    };
    state.put('lease', name, lease);
    const { trustedMs, elapsedMs, nowMs } = context;
    return {
      ...lease,
      ...(trustedMs < nowMs && { trustedMs }),
      ...(elapsedMs !== nowMs && { elapsedMs }),
    };
  },

  SetDocument(state, { name, document, expected, account }) {
    const existing = state.get('document', name);
    if ((existing?.[1] ?? null) !== expected)
      throw new StoreError('PRECONDITION_FAILED', { document: name });
    if (document === null) {
      state.delete('document', name);
      return;
    }
    const record = [name, document, account ?? existing?.[2] ?? SYSTEM] as const;
    state.quotas.require(
      existing === null ? [] : [documentCharge(existing)],
      [documentCharge(record)],
      account === undefined ? 'reserve' : 'share',
    );
    state.put('document', name, record);
  },

  /** Atomically adds and removes metadata nodes, if the current list equals `expected`. */
  ChangeMetadataNodes(state, { expected, put, remove }) {
    const nodes = state.metadataNodes();
    if (!isDeepStrictEqual(nodes, expected)) {
      throw new StoreError('PRECONDITION_FAILED', { reason: 'the metadata nodes have changed' });
    }
    for (const nodeId of remove) state.delete('metadata', nodeId);
    for (const node of put) state.put('metadata', node.nodeId, node);
  },

  /**
   * Records a metadata node's address and the id of its Raft log (`incarnation`). A new id means
   * that the node lost its votes and entries and could vote twice, so it is refused without
   * `isRejoining` (docs/raft-pitfalls.md, pitfall 17).
   */
  RegisterMetadataNode(state, args) {
    const { nodeId, zone, host, port, incarnation, isRejoining } = args;
    const known = state.get('metadata', nodeId);
    if (known === null) throw new StoreError('NOT_FOUND', { nodeId });
    if (known.zone !== zone) {
      throw refused('the node was in another zone', { nodeId });
    }
    const isOther = known.incarnation !== null && known.incarnation !== incarnation;
    if (isOther && !isRejoining) {
      throw new StoreError('ALREADY_EXISTS', { reason: 'the node had another log', nodeId });
    }
    const entry = { ...known, host, port, incarnation };
    if (!isDeepStrictEqual(known, entry)) state.put('metadata', nodeId, entry);
  },

  ReportRepair(state, { report }, { nowMs }) {
    const before = state.get('repair', '') ?? NO_REPAIR;
    state.put('repair', '', { ...before, reportedMs: nowMs, report });
  },

  RequestVerification(state, _args, { nowMs }) {
    const before = state.get('repair', '') ?? NO_REPAIR;
    state.put('repair', '', { ...before, verificationRequestedMs: nowMs });
    verifyAll(state);
    return { requestedMs: nowMs };
  },

  /** A no-op, proposed after a wall clock jump to get the leader's new time into the log. */
  AcceptClock: () => undefined,

  MarkHistory(state, _args, { index }) {
    state.markIndex = rootIndexOf(index);
  },
} satisfies Partial<RootHandlers>;

/** Validates the settings of a new cluster. @throws StoreError INVALID_ARGUMENT */
function checkSettings(settings: ClusterSettings): void {
  const { zones, indexGroups, erasureProfile, replicaProfile } = settings;
  const isPromiseKept = [erasureProfile, replicaProfile].every(
    (profile) => profileProblem(profile, zones.length, promisedNodes({ settings })) === null,
  );
  const problems = [
    new Set(zones).size !== zones.length || zones.length === 0 ? 'zones' : null,
    indexGroups < 1 || indexGroups > INDEX_GROUPS_MAX ? 'indexGroups' : null,
    erasureProfile.k + erasureProfile.m > SHARDS_PER_BLOB_MAX ? 'erasureProfile' : null,
    replicaProfile.k !== 1 || replicaProfile.m + 1 > SHARDS_PER_BLOB_MAX ? 'replicaProfile' : null,
    settings.survive === 'zone+1' && !isPromiseKept ? 'survive' : null,
  ].filter((problem) => problem !== null);
  if (problems.length > 0) {
    throw new StoreError('INVALID_ARGUMENT', { settings: problems.join(', ') });
  }
}
