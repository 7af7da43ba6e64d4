import type {
  BlobAtRisk,
  DurabilityStatement,
  GroupAtRisk,
  LossStatement,
  MetadataDurability,
  ProfileDurability,
} from '@azimuth/admin';
import { counted, groupBy } from '@azimuth/common';
import { describeSurvival } from '@azimuth/placement';

import { renderColumns } from './table';

export function renderDurability(statement: DurabilityStatement): string[] {
  const { losses, oneZone, profiles, metadata } = statement;
  return [
    losses.length === 0
      ? 'the cluster cannot serve all data now; the tables show why'
      : `the cluster ${describeSurvival(losses)}`,
    ...(oneZone === null ? [] : [describeOneZone(oneZone)]),
    '',
    ...renderProfiles(profiles),
    '',
    ...renderMetadata(metadata),
    ...renderGroupsAtRisk(statement.groupsAtRisk, statement.groupsAtRiskTotal),
    ...renderBlobsAtRisk(statement),
  ];
}

function describeOneZone({ losses }: LossStatement): string {
  if (losses.length === 0) {
    return 'a zone is out; if it has objects of the class ONEZONE_IA, they cannot be read now';
  }
  const survival = describeSurvival(losses);
  return `objects in one zone (ONEZONE_IA) ${survival}; they are lost with their zone`;
}

export function renderProfiles(profiles: readonly ProfileDurability[]): string[] {
  return renderColumns(profiles, {
    PROFILE: ({ profile, isReduced, isOneZone }) =>
      profile + (isReduced ? ' reduced' : '') + (isOneZone ? ' in one zone' : ''),
    GROUPS: ({ groups }) => groups,
    'SHARDS BY ZONE': ({ slotsByZone }) =>
      Object.entries(slotsByZone)
        .map(([zone, slots]) => `${zone} ${slots}`)
        .join(', '),
    'SURVIVES LOSS OF': ({ losses, survives }) =>
      losses.length === 0 ? 'cannot be read now' : survives,
  });
}

export function renderMetadata(metadata: readonly MetadataDurability[]): string[] {
  return renderColumns(metadata, {
    METADATA: ({ group }) => group,
    'VOTERS BY ZONE': describeVoters,
    'SURVIVES LOSS OF': ({ hasQuorum, survives }) =>
      hasQuorum ? survives : 'no majority: reads and writes fail',
  });
}

export function describeVoters({ votersByZone }: MetadataDurability): string {
  return votersByZone
    .map(({ zone, live, voters }) => `${zone} ${live === voters ? voters : `${live} of ${voters}`}`)
    .join(', ');
}

/** Renders the placement groups at risk. Those with the same description share a line. */
function renderGroupsAtRisk(groups: readonly GroupAtRisk[], total: number): string[] {
  if (total === 0) return [];
  const lines = [...groupBy(groups, describeRisk)];
  return [
    '',
    `${counted(total, 'placement group')} below normal protection${shown(groups.length, total)}:`,
    ...lines.map(([line, alike]) => `  ${groupNames(alike.map(({ pgId }) => pgId))}, ${line}`),
  ];
}

const NAMED_GROUPS_MAX = 3;

/** Names placement groups: `group 7`, `groups 7, 8`, `12 groups from 7 to 18`. */
function groupNames(pgIds: readonly number[]): string {
  if (pgIds.length > NAMED_GROUPS_MAX) {
    return `${pgIds.length} groups from ${pgIds[0] ?? 0} to ${pgIds.at(-1) ?? 0}`;
  }
  return `group${pgIds.length === 1 ? '' : 's'} ${pgIds.join(', ')}`;
}

function renderBlobsAtRisk({
  blobsAtRisk,
  blobsAtRiskTotal,
  blobsInspected,
}: DurabilityStatement): string[] {
  if (blobsAtRisk === null || blobsAtRiskTotal === null) {
    return ['', 'blobs with missing shards: unknown, because an index group does not respond'];
  }
  if (blobsAtRiskTotal === 0) return [];
  const inspected = blobsInspected === blobsAtRiskTotal ? '' : `, ${blobsInspected ?? 0} inspected`;
  const hint = shown(blobsAtRisk.length, blobsAtRiskTotal);
  return [
    '',
    `${counted(blobsAtRiskTotal, 'blob')} with missing shards${inspected}${hint}:`,
    ...blobsAtRisk.map(renderBlobAtRisk),
  ];
}

export function renderBlobAtRisk(blob: BlobAtRisk): string {
  const name =
    blob.object === null ? `blob ${blob.blobId}` : `s3://${blob.object.bucket}/${blob.object.key}`;
  return `  ${name}, ${describeRisk(blob)}`;
}

function describeRisk({ profile, losses, reasons }: GroupAtRisk | BlobAtRisk): string {
  return `${profile}: ${describeSurvival(losses)} (${reasons.join('; ')})`;
}

function shown(part: number, total: number): string {
  return part === total ? '' : `, the ${part} weakest are`;
}
