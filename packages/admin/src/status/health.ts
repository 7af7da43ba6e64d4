/** The verdict on a cluster in a few words: its state, what it survives, and what to do. Pure. */
import { counted } from '@azimuth/common';
import { isIndexHost, surplusVoter } from '@azimuth/records';
import { describeSurvival } from '@azimuth/placement';

import type { BackupStatus } from '../backups/backup-operations';
import { clockProblems } from './clock-status';
import type { ClusterStatus } from './cluster-status';
import type { DurabilityStatement } from './durability-statement';
import type { OutageStatus } from './outages';

export interface Health {
  /** `unavailable`: some requests fail. `degraded`: all work, but something is wrong. */
  readonly level: 'healthy' | 'degraded' | 'unavailable';
  /** Says which failures the cluster can still tolerate or, if unavailable, what is failing. */
  readonly summary: string;
  /** The worst problem or, in a healthy cluster, what limits its fault tolerance. */
  readonly reason: string;
  readonly advice: string;
  /** The problems, worst first. `reason` and `advice` repeat the first. */
  readonly problems: readonly Problem[];
}

interface Problem {
  readonly reason: string;
  readonly advice: string;
}

export interface CheckedStatus extends ClusterStatus {
  readonly backup: Pick<BackupStatus, 'failure'> | null;
  readonly isDeletionHeld: boolean;
  readonly pausedJobs: readonly string[];
  readonly keyFaults: readonly string[];
  readonly serverFaults: readonly string[];
  readonly replicationFaults?: readonly string[];
}

const PROBLEMS_MAX = 10;
const RECOVERY = 'see docs/operations/recovery.md';
const IF_REFUSED = 'and read what it prints if it refuses';

export function healthOf(status: CheckedStatus): Health {
  const { durability } = status;
  const stops = stopsOf(status);
  const outages = outagesOf(status).filter(({ reason }) => reason !== stops[0]?.reason);
  const causes = [...stops, ...lossesOf(status), ...outages];
  // During an outage or loss, report only that cause, not the repairs that follow from it.
  const work = causes.length === 0 ? [...crowdedZoneOf(status), ...workOf(status)] : [];
  const problems = [...causes, ...faultsOf(status), ...work];
  const shown = problems.slice(0, PROBLEMS_MAX);
  if (stops.length > 0 || durability === null || durability.losses.length === 0) {
    const summary = stops.length > 0 ? 'reads and writes fail' : 'some data cannot be read now';
    const [first = { reason: 'too many shards are missing', advice: RECOVERY }] = problems;
    return { level: 'unavailable', summary, ...first, problems: shown };
  }
  return {
    level: problems.length > 0 ? 'degraded' : 'healthy',
    summary: `the cluster ${describeSurvival(durability.losses)}`,
    ...(problems[0] ?? limitOf(status, durability)),
    problems: shown,
  };
}

/** The problems that stop a Raft group. */
function stopsOf({ metadata, haltedGroups, clusterId, raftGroups }: CheckedStatus): Problem[] {
  const voters = metadata.filter((node) => node.state !== 'joining' && !isIndexHost(node));
  const responding = voters.filter(({ isReachable }) => isReachable).length;
  const [only] = voters;
  if (only !== undefined && voters.length === 1 && responding === 0)
    return [unresponsiveNode(only)];
  if (2 * responding <= voters.length) {
    const reason = `no quorum: ${responding} of ${counted(voters.length, 'metadata node')} respond`;
    const advice = `start each missing server, ${IF_REFUSED}; if they are permanently lost, ${RECOVERY}`;
    return [{ reason, advice }];
  }
  const old = metadata.find(({ isOlderThanDisks }) => isOlderThanDisks);
  if (old !== undefined) {
    const advice =
      'restore the newer metadata, or read "A rolled-back server" in ' +
      'docs/operations/server.md before you run `azimuth server declare-lost history`';
    return [{ reason: `the metadata of ${old.nodeId} is older than its disks`, advice }];
  }
  const halts = haltedGroups
    .filter(({ isLeaderHalted }) => isLeaderHalted)
    .map(({ group, index }) => ({
      reason: `${group} has halted at entry ${index}`,
      advice: 'see "A halted group" in docs/operations/metadata-nodes.md',
    }));
  const leaderless = clusterId === null ? 'root' : raftGroups.find(({ leader }) => !leader)?.group;
  if (halts.length > 0 || leaderless === undefined) return halts;
  const { voters: hosts = [] } = raftGroups.find(({ group }) => group === leaderless) ?? {};
  const unresponsive = hosts.filter((id) =>
    metadata.some((node) => node.nodeId === id && !node.isReachable),
  );
  if (2 * unresponsive.length >= Math.max(1, hosts.length)) {
    const reason = `${leaderless} has no quorum without ${unresponsive.join(' and ')}`;
    return [{ reason, advice: `start them, or ${RECOVERY}` }];
  }
  return [
    {
      reason: `${leaderless} has no leader`,
      advice: `if that lasts, read the servers' logs and ${RECOVERY}`,
    },
  ];
}

function outagesOf(status: CheckedStatus): Problem[] {
  const { outages, metadata, storage, damagedReplicas, raftGroups } = status;
  const isZoneOut = (zone: string): boolean =>
    outages.some(({ scope, name }) => scope === 'zone' && name === zone);
  const disks = storage.flatMap(({ nodeId, disks: own }) =>
    own.map((disk) => ({ ...disk, nodeId })),
  );
  return [
    ...outages.map(outageProblem),
    ...metadata
      .filter(({ isReachable, zone }) => !isReachable && !isZoneOut(zone))
      .map(unresponsiveNode),
    ...damagedReplicas.map(({ nodeId, group }) => ({
      reason: `${nodeId} rebuilds its replica of ${group}`,
      advice: raftGroups.some((each) => each.group === group && each.leader)
        ? 'wait'
        : `that needs a leader; if the other nodes elect none, ${RECOVERY}`,
    })),
    ...disks
      .filter(({ state }) => state !== 'online')
      .map(({ diskId, nodeId, state }) => ({
        reason: `disk ${diskId.slice(0, 8)} of ${nodeId} is ${state}`,
        advice:
          state === 'down'
            ? downDiskAdvice(nodeId, storage)
            : diskAdvice(diskId.slice(0, 8), state),
      })),
  ];
}

function diskAdvice(id: string, state: string): string {
  if (state === 'full')
    return 'add disks, or delete objects: their space is free after the grace period, 10 minutes by default';
  const remove = `and then run \`azimuth disk remove ${id}\``;
  // Drain a fenced disk before pulling it: it is still readable, and may hold a shard's only copy.
  return state === 'fenced'
    ? `add a disk to that server, run \`azimuth disk replace ${id} --wait\`, restart the server without the old disk, ${remove}`
    : `replace it, wait for the rebuild, ${remove}`;
}

function downDiskAdvice(nodeId: string, storage: CheckedStatus['storage']): string {
  const paths = storage.find((node) => node.nodeId === nodeId)?.downPaths ?? [];
  const mount = paths.length === 0 ? 'its mount' : `the mount of ${paths.join(', ')}`;
  const command = `azimuth server declare-lost ${paths.length === 1 ? paths.join() : 'PATH'}`;
  return (
    `it hangs or does not open: see the log of ${nodeId}, and check ${mount}; if it is dead, ` +
    `stop that server, run \`${command}\` there, and start it with a new disk or without that path`
  );
}

function unresponsiveNode({ nodeId, state }: CheckedStatus['metadata'][number]): Problem {
  const giveUp = state === 'host' ? `run \`azimuth metadata remove ${nodeId}\`` : RECOVERY;
  return {
    reason: `the metadata node ${nodeId} does not respond`,
    advice: `start its server, ${IF_REFUSED}; if it is permanently lost, ${giveUp}`,
  };
}

function outageProblem({ scope, name, reason }: OutageStatus): Problem {
  const what = `${scope} ${name}`;
  if (reason === 'hold-down') return { reason: `${what} has just returned`, advice: 'wait' };
  if (reason === 'maintenance')
    return { reason: `${what} is off for maintenance`, advice: 'start it when the work is done' };
  const giveUp =
    scope === 'zone'
      ? `run \`azimuth zone retire ${name}\``
      : `add a server to its zone, run \`azimuth node replace ${name} --wait\`, and then \`azimuth node remove ${name}\``;
  const advice = `start it again, ${IF_REFUSED}; if it is permanently lost, ${giveUp}`;
  return { reason: `${what} is down`, advice };
}

function lossesOf({ backlog, groupsBeyondParity: groups }: CheckedStatus): Problem[] {
  const blobs = backlog.blobsBeyondRepair ?? 0;
  const accept =
    'otherwise run `azimuth recovery loss list`, and then `azimuth recovery loss accept --yes`';
  return [
    ...when(
      groups > 0,
      `${counted(groups, 'placement group')} lost more disks than the parity covers`,
      `if one of the disks still works, put it back; ${accept}`,
    ),
    ...when(
      blobs > 0 && groups === 0,
      `too few shards are left to repair ${counted(blobs, 'blob')}`,
      `if disks were replaced by older copies, put the newer ones back; ${accept}`,
    ),
  ];
}

function faultsOf(status: CheckedStatus): Problem[] {
  const { keyFaults, serverFaults, metadata, backup, isDeletionHeld, pausedJobs } = status;
  const failure = backup?.failure?.reason;
  return [
    ...clockProblems(status.clock),
    ...[...keyFaults, ...serverFaults, ...(status.replicationFaults ?? [])].map((fault) => {
      const [reason = '', advice = ''] = fault.split(/; (.*)/);
      return { reason, advice };
    }),
    ...metadata
      .filter(({ volume }) => volume !== null && volume.room !== 'ample')
      .map(({ nodeId }) => ({
        reason: `the metadata volume of ${nodeId} is nearly full`,
        advice: 'enlarge it, or delete objects',
      })),
    ...when(
      isDeletionHeld,
      'deletion is on hold after a recovery',
      'read `azimuth recovery report`',
    ),
    ...when(pausedJobs.includes('repair'), 'repair is paused', 'run `azimuth jobs resume repair`'),
    ...when(failure !== undefined, 'the last backup had an error', 'see `azimuth backup list`'),
  ];
}

/** Reports a zone with so many Raft voters that losing it would lose the quorum. */
function crowdedZoneOf({ metadata }: CheckedStatus): Problem[] {
  const spare = surplusVoter(metadata);
  if (spare === undefined) return [];
  const reason = `the metadata has no quorum without zone ${spare.zone}`;
  return [{ reason, advice: `run \`azimuth metadata remove ${spare.nodeId}\`` }];
}

/** The problems that the cluster heals by itself. */
function workOf(status: CheckedStatus): Problem[] {
  const { shardsMissing, backlog, placementGroups, zones } = status;
  const [wait, missing] = ['wait for the repair', shardsMissing ?? 0];
  const blobs = counted(backlog.restripeEntries, 'blob');
  return [
    ...when(
      shardsMissing === null,
      'a part of the cluster does not respond',
      'see `azimuth status --verbose`',
    ),
    ...when(missing > 0, `${counted(missing, 'shard')} missing`, wait),
    // With two zones, waiting does not restore these blobs' redundancy: that needs a third zone.
    ...when(
      backlog.restripeEntries > 0 && zones.length !== 2,
      `${blobs} to re-stripe after an outage`,
      `${wait}; if that lasts, add disks, because the profile does not fit`,
    ),
    ...when(placementGroups.degraded > 0, 'some placement groups are degraded', wait),
  ];
}

function when(isSo: boolean, reason: string, advice: string): Problem[] {
  return isSo ? [{ reason, advice }] : [];
}

/** Explains what limits a healthy cluster's fault tolerance: zones, parity or metadata quorum. */
function limitOf({ zones, metadata }: CheckedStatus, durability: DurabilityStatement): Problem {
  if (zones.length < 3) {
    const reason = `it has only ${counted(zones.length, 'zone')}`;
    return { reason, advice: 'to survive the loss of a zone, run servers in three zones' };
  }
  const advice = 'nothing to do';
  const weakest = durability.profiles.find(
    ({ survives, isOneZone }) => !isOneZone && survives === durability.survives,
  );
  if (
    weakest !== undefined &&
    durability.metadata.every((each) => each.survives !== weakest.survives)
  )
    return { reason: `the profile ${weakest.profile} has no more parity`, advice };
  const voters = metadata.filter((node) => !isIndexHost(node)).length;
  const what = voters === metadata.length ? 'the metadata' : 'each group of the metadata';
  return { reason: `${what} needs ${Math.floor(voters / 2) + 1} of its ${voters} nodes`, advice };
}
