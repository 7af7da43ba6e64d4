import type { LayoutPlan, OneZoneForecast } from '@azimuth/admin';
import { counted } from '@azimuth/common';
import type { LayoutForecast, LayoutProblem } from '@azimuth/placement';

import { renderBytes, renderColumns } from './table';
import type { Columns } from './table';

const DURABILITY: Columns<LayoutForecast> = {
  PROFILE: nameOf,
  'SHARDS BY ZONE': ({ shardsPerZone }) => shardsPerZone.join(' '),
  'SURVIVES LOSS OF': ({ survives }) => survives,
  NINES: ({ durability }) => durability.nines.toFixed(1),
  'NINES WITHOUT ZONE LOSS': ({ durability }) => durability.ninesWithoutZoneLoss.toFixed(1),
  'ANY LOSS': ({ durability }) => durability.anyLossPerYear.toExponential(1),
  'MAIN CAUSE': ({ durability }) =>
    `${durability.dominatingCause ?? 'nothing'} (${percent(durability.dominatingShare)})`,
};

const SERVICE: Columns<LayoutForecast> = {
  PROFILE: nameOf,
  OVERHEAD: ({ overhead }) => `${overhead.toFixed(2)}x`,
  'USABLE SPACE': ({ usableBytes }) => renderBytes(usableBytes),
  READS: ({ availability }) => available(availability.readsDown),
  WRITES: ({ availability }) => available(availability.writesDown),
  'STRICT WRITES': ({ availability }) => available(availability.strictWritesDown),
};

const REPAIR: Columns<LayoutForecast> = {
  PROFILE: nameOf,
  DISK: ({ repairHours, isSelfHealing }) =>
    `${hours(repairHours.disk)}${isSelfHealing ? '' : ' *'}`,
  NODE: ({ repairHours }) => hours(repairHours.node),
  ZONE: ({ repairHours }) => (repairHours.zone === null ? 'never' : hours(repairHours.zone)),
  WRITE: ({ crossZone }) => crossZone.write.toFixed(2),
  READ: ({ crossZone }) => crossZone.read.toFixed(2),
  REBUILD: ({ crossZone }) => crossZone.rebuild,
  'PARTIAL SUMS': ({ crossZone }) => crossZone.rebuildWithPartialSums,
  'REPAIR A YEAR': ({ crossZone }) => renderBytes(crossZone.rebuildBytesPerYear),
};

/** Renders the output of `azimuth cluster plan`. */
export function renderPlan(plan: LayoutPlan): string[] {
  const { hardware, conditions, repairSpeedFrom, oneZone, refused } = plan;
  const layouts = [...plan.layouts, ...oneZone];
  const { zones, nodesPerZone, disksPerNode, diskBytes, fill, voters } = hardware;
  return [
    `${counted(zones, 'zone')} with ${counted(nodesPerZone, 'node')} each, ` +
      `${counted(disksPerNode, 'disk')} of ${renderBytes(diskBytes)} in each node, ` +
      `${percent(fill)} full, ${counted(voters, 'metadata voter')}`,
    `assumed for a year: ${percent(conditions.diskAfr)} of the disks fail; a zone is lost ` +
      `${conditions.zoneLossesPerYear} times and unavailable ${conditions.zoneOutagesPerYear} ` +
      'times',
    `repair speed: ${renderBytes(conditions.repairBytesPerSecond)}/s (${repairSpeedFrom}); ` +
      `a scrub of all disks takes ${counted(conditions.scrubDays, 'day')}`,
    '',
    'durability of one object in a year; ANY LOSS is the probability that any object is lost',
    ...renderColumns(layouts, DURABILITY),
    '',
    'availability of reads and writes; STRICT WRITES are for buckets with the outage policy strict',
    ...renderColumns(layouts, SERVICE),
    '',
    'DISK, NODE, ZONE: time to rebuild one (* needs a new disk)',
    'WRITE to PARTIAL SUMS: bytes between zones for each byte written, read or rebuilt',
    'REPAIR A YEAR: bytes between zones for all repairs of a year',
    ...renderColumns(layouts, REPAIR),
    ...oneZone.map(describeOneZone),
    ...(oneZone.length > 0 || zones < 2 || plan.layouts.length === 0
      ? []
      : [
          'ONEZONE_IA objects are spread over all zones, because no zone has enough nodes or disks',
        ]),
    ...refused.map(({ profile, problem }) => `${profile}: ${describeProblem(problem)}`),
    '',
    'These figures come from a model. See docs/durability-model.md for its limits.',
  ];
}

function nameOf({ profile, isOneZone }: LayoutForecast): string {
  return profile + (isOneZone ? ' in one zone' : '');
}

function describeOneZone(forecast: OneZoneForecast): string {
  return (
    `${nameOf(forecast)}: for ONEZONE_IA objects in a cluster with ` +
    `${forecast.beside.join(', ')}; they are lost with their zone`
  );
}

function describeProblem(problem: LayoutProblem): string {
  switch (problem.kind) {
    case 'too-few-disks':
      return (
        `it needs ${counted(problem.needed, 'disk')}, spread evenly over the zones; ` +
        `there are ${problem.disks}`
      );
    case 'too-many-in-zone':
      return (
        `it puts ${counted(problem.shards, 'shard')} into one zone, ` +
        `but only ${problem.parity} may be lost`
      );
  }
}

function percent(part: number): string {
  return `${Number((part * 100).toPrecision(3))} %`;
}

/** Renders a downtime fraction as availability, cut after the first non-9 digit: `99.9997 %`. */
function available(down: number): string {
  const digits = Math.min(12, Math.max(0, Math.ceil(-Math.log10(down)) - 1));
  const scale = 10 ** digits;
  return `${(Math.floor((1 - down) * 100 * scale) / scale).toFixed(digits)} %`;
}

function hours(value: number): string {
  return value < 48 ? `${value.toFixed(1)} h` : `${(value / 24).toFixed(1)} d`;
}
