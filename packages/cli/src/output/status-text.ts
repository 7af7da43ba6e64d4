import { downtimeNotice } from '@azimuth/admin';
import type { BackupStatus, ClusterStatus, LifecycleStatus, ResultOf } from '@azimuth/admin';
import { counted } from '@azimuth/common';
import { OUTBOX_KIND_NAMES, OUTBOX_KINDS } from '@azimuth/records';

import { renderBackupStatus } from './backup-text';
import { renderDurability } from './durability-text';
import { renderLifecycle, renderMassExpiries } from './lifecycle-text';
import { HOLD_LINE } from './recovery-text';
import { renderRepair } from './repair-text';
import { renderScrub } from './scrub-text';
import { renderBytes, renderColumns, renderTime } from './table';

/**
 * Renders the output of `azimuth status`. Scripts may rely on the first word, and on the last line:
 * `<N> shards missing`.
 */
export function renderSummary(
  status: ResultOf<'GetStatus'>,
  nowMs: number,
  isVerbose: boolean,
): string[] {
  const { health, backup } = status;
  const { level, summary, reason, advice, problems } = health;
  const lifecycle = status.lifecycle ?? [];
  const why = level === 'healthy' && advice === 'nothing to do' ? '' : ` (${reason})`;
  const head = [
    `${level}: ${summary}${why}; ${advice}`,
    ...problems.slice(1).map((problem) => `also: ${problem.reason}; ${problem.advice}`),
    ...(status.isDeletionHeld ? [HOLD_LINE] : []),
    ...downtimeNotice(status.clock),
    ...(status.pendingWindows > 0
      ? [
          `${counted(status.pendingWindows, 'recovery window')} will be shortened; see \`azimuth bucket recovery-window list\``,
        ]
      : []),
    ...suspensionNotice(status.suspendedPrincipals),
    ...status.pausedJobs.map((name) => `the job ${name} is paused; see \`azimuth jobs\``),
  ];
  if (isVerbose) return [...head, '', ...renderStatus(status, nowMs, lifecycle, backup)];
  return [
    ...head,
    ...renderMassExpiries(lifecycle),
    ...renderFindings(status),
    ...(backup === null ? [] : renderBackupStatus(backup, nowMs)),
    ...renderEnd(status, nowMs),
  ];
}

/** The tables of `azimuth status --verbose`. */
export function renderStatus(
  status: ClusterStatus,
  nowMs: number,
  lifecycle: readonly LifecycleStatus[] = [],
  backup: BackupStatus | null = null,
): string[] {
  const { whole, degraded, reduced } = status.placementGroups;
  return [
    `cluster ${status.clusterId ?? 'unknown'}, region ${status.region ?? 'unknown'}`,
    '',
    ...renderColumns(status.zones, {
      ZONE: ({ zone }) => zone,
      STATE: ({ state, intent }) => (intent === null ? state : `${state}, ${intent}`),
      'STORAGE NODES UP': (zone) =>
        status.clusterId === null ? '?' : `${zone.storageNodesUp} of ${zone.storageNodes}`,
      'METADATA NODES UP': (zone) => `${zone.metadataNodesUp} of ${zone.metadataNodes}`,
    }),
    '',
    ...renderColumns(status.metadata, {
      'METADATA NODE': ({ nodeId }) => nodeId,
      ZONE: ({ zone }) => zone,
      STATE: ({ state, isReachable }) => (isReachable ? state : `${state}, unreachable`),
      FREE: ({ volume }) => (volume === null ? '?' : renderBytes(volume.freeBytes)),
      CAPACITY: ({ volume }) => (volume === null ? '?' : renderBytes(volume.capacityBytes)),
      'MAY LEAD': ({ mayLead }) => (mayLead ? 'yes' : 'no'),
      LEADS: ({ leads }) => leads.join(' ') || '-',
    }),
    '',
    ...renderColumns(status.raftGroups, {
      'RAFT GROUP': ({ group }) => group,
      LEADER: ({ leader }) => leader ?? 'none',
      TERM: ({ term }) => term,
      COMMITTED: ({ commitIndex }) => commitIndex,
      'APPLY LAG': ({ applyLag }) => applyLag,
    }),
    '',
    ...renderDisks(status),
    '',
    ...(status.durability === null ? [] : [...renderDurability(status.durability), '']),
    ...renderLifecycle(lifecycle),
    ...renderScrub(status.scrub),
    ...(backup === null ? [] : [...renderBackupStatus(backup, nowMs), '']),
    ...renderFindings(status),
    ...renderVolumes(status),
    `placement groups: ${whole} whole, ${degraded} degraded, ${reduced} reduced`,
    renderBacklog(status.backlog),
    ...renderEnd(status, nowMs),
  ];
}

function renderEnd(status: ClusterStatus, nowMs: number): string[] {
  const { backlog, outages, slots, shardsMissing } = status;
  const { waitingShare, blobsBeyondRepair } = backlog;
  const outlook = { outages, slots, shardsMissing, waitingShare, blobsBeyondRepair };
  return [
    ...(status.clusterId === null ? [] : renderRepair(status.repair, outlook, nowMs)),
    shardsMissing === null
      ? 'shards missing: unknown, because a part of the cluster does not respond'
      : `${shardsMissing} shards missing`,
  ];
}

function renderDisks({ storage }: ClusterStatus): string[] {
  const disks = storage.flatMap((node) => node.disks.map((disk) => ({ ...disk, node })));
  return renderColumns(disks, {
    NODE: ({ node }) => node.nodeId,
    ZONE: ({ node }) => node.zone,
    STATE: ({ node }) => node.state,
    DISK: ({ diskId }) => diskId.slice(0, 8),
    'DISK STATE': ({ state, intent }) => (intent === null ? state : `${state}, ${intent}`),
    USED: ({ usedBytes }) => (usedBytes === null ? '?' : renderBytes(usedBytes)),
    CAPACITY: ({ capacityBytes }) => renderBytes(capacityBytes),
    SHARDS: ({ shardCount }) => shardCount ?? '?',
  });
}

function renderBacklog(backlog: ClusterStatus['backlog']): string {
  const parts = OUTBOX_KIND_NAMES.map(
    (kind) => `${backlog[`${kind}Entries`]} ${OUTBOX_KINDS[kind].todo}`,
  );
  return `backlog in blobs: ${parts.join(', ')}`;
}

/**
 * Warns about metadata volumes that are nearly full. The cluster rejects writes when a majority of
 * the metadata nodes lacks free space.
 */
function renderVolumes({ metadata }: ClusterStatus): string[] {
  const lines = metadata.flatMap(({ nodeId, volume }) => {
    if (volume === null || volume.room === 'ample') return [];
    const { freeBytes, neededBytes } = volume;
    return [`  ${nodeId}: ${renderBytes(freeBytes)} free, ${renderBytes(neededBytes)} needed`];
  });
  if (lines.length === 0) return [];
  return [
    'metadata volumes with too little free space:',
    ...lines,
    '  delete objects or enlarge these volumes; writes fail while most volumes are too full',
    '',
  ];
}

const FINDINGS_SHOWN_MAX = 5;
const REMEDIES = { local: 'from its own disk', peers: 'from its peers' } as const;

function renderFindings({ findings, damagedReplicas, haltedGroups }: ClusterStatus): string[] {
  const lines = [
    ...haltedGroups.flatMap(renderHalt),
    ...damagedReplicas.map(
      ({ nodeId, group }) => `${nodeId} rebuilds its replica of ${group} and cannot vote yet`,
    ),
    ...findings.slice(-FINDINGS_SHOWN_MAX).map(renderFinding),
  ];
  const hidden = findings.length - FINDINGS_SHOWN_MAX;
  if (hidden > 0) lines.push(`and ${counted(hidden, 'earlier finding')}`);
  return lines.length === 0 ? [] : ['metadata findings:', ...lines.map((line) => `  ${line}`), ''];
}

function renderHalt(halt: ClusterStatus['haltedGroups'][number]): string[] {
  const { group, index, command, error, nodeIds, isLeaderHalted } = halt;
  return [
    `${group} has halted at entry ${index} on ${nodeIds.join(', ')}`,
    `  ${command}: ${error}`,
    isLeaderHalted
      ? `  to go on without this entry, run: azimuth metadata skip ${group} ${index}`
      : '  a replica that a majority has left behind is rebuilt by itself',
  ];
}

function renderFinding(finding: ClusterStatus['findings'][number]): string {
  const { nodeId, group, problem, remedy, foundMs, isPrecaution } = finding;
  const what = group === null ? problem : `${problem} of ${group}`;
  const text =
    isPrecaution === true
      ? `rebuilt ${what} as a precaution, because the node stopped twice soon after its start`
      : `found a corrupt ${what} and rebuilt it ${REMEDIES[remedy]}`;
  return `${renderTime(foundMs)} ${nodeId}: ${text}`;
}

/** Renders the notice about suspended IAM principals. Release 1.0 gateways omit `arns`. */
function suspensionNotice(arns: readonly string[] = []): string[] {
  if (arns.length === 0) return [];
  const roots = arns.filter((arn) => /^arn:aws:iam::\d+:root$/.test(arn));
  const including = roots.length === 0 ? '' : `, including ${roots.join(', ')}`;
  return [
    `${counted(arns.length, 'principal')} suspended${including}; see \`azimuth access list\``,
  ];
}
