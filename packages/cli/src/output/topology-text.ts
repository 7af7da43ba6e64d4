import type { LeaderMove, ResultOf, TopologyProgress, TopologyStep } from '@azimuth/admin';
import { counted, groupBy, sumOf } from '@azimuth/common';
import type { ForecastMove, TopologyChange } from '@azimuth/placement';

import { renderBytes, renderColumns } from './table';

/** Maximum moves listed individually. Longer lists are summarized by source and target disk. */
const MOVES_SHOWN_MAX = 40;

export function renderForecast(forecast: ResultOf<'PreviewTopologyChange'>): string[] {
  const { change, moves, opened, emptied, lost, meanwhile, problems } = forecast;
  const known = moves.filter(({ sizeBytes }) => sizeBytes !== null);
  const bytes = known.reduce((sum, { sizeBytes }) => sum + (sizeBytes ?? 0), 0);
  const unknown = moves.length - known.length;
  const groups = new Set(moves.map(({ pgId }) => pgId)).size;
  return [
    describeChange(change),
    `to move: ${counted(moves.length, 'slot')} of ${counted(groups, 'placement group')}, ` +
      `about ${renderBytes(bytes)}` +
      (unknown > 0 ? ` and ${counted(unknown, 'slot')} of unknown size` : '') +
      (opened > 0 ? `; to open: ${counted(opened, 'placement group')}` : ''),
    ...(moves.length === 0 ? [] : ['', ...renderMoves(moves)]),
    ...(emptied.length === 0
      ? []
      : [`to copy to other groups: the blobs of ${counted(emptied.length, 'group')} in one zone`]),
    ...(lost.length === 0
      ? []
      : [
          `lost with their disks: all blobs of ${counted(lost.length, 'group')} in one zone ` +
            '(ONEZONE_IA)',
        ]),
    ...(meanwhile.length === 0 ? [] : ['', 'during the move:']),
    ...meanwhile.map(({ text, groups: count }) => `  ${counted(count, 'group')}: ${text}`),
    ...renderWarnings(forecast),
    ...(problems.length === 0
      ? []
      : ['', 'the change is refused:', ...problems.map((each) => `  ${each}`)]),
  ];
}

function renderWarnings({
  warnings = [],
}: {
  readonly warnings?: readonly string[] | undefined;
}): string[] {
  return warnings.map((warning) => `warning: ${warning}`);
}

function renderMoves(moves: readonly ForecastMove[]): string[] {
  if (moves.length <= MOVES_SHOWN_MAX) {
    return renderColumns(moves, {
      GROUP: ({ pgId }) => pgId,
      SLOT: ({ slot }) => slot,
      FROM: ({ from }) => from.slice(0, 8),
      TO: ({ to }) => to.slice(0, 8),
      BYTES: ({ sizeBytes }) => (sizeBytes === null ? '?' : renderBytes(sizeBytes)),
      WHY: ({ reason }) => reason,
    });
  }
  const pairs = groupBy(moves, ({ from, to }) => `${from} ${to}`);
  return renderColumns([...pairs.values()], {
    FROM: ([move]) => move?.from.slice(0, 8) ?? '',
    TO: ([move]) => move?.to.slice(0, 8) ?? '',
    SLOTS: (alike) => alike.length,
    BYTES: (alike) => renderBytes(sumOf(alike.map(({ sizeBytes }) => sizeBytes ?? 0))),
  });
}

/** Renders a progress event of a topology change, such as draining the node or zone `name`. */
export function renderStep(step: TopologyStep, name: string): string | string[] {
  if ('committed' in step) {
    const line = `${describeChange(step.committed)}; ${counted(step.moves, 'slot')} to move`;
    return [line, ...renderWarnings(step)];
  }
  if ('waitsFor' in step) return `waiting for ${step.waitsFor}`;
  if ('openUploads' in step) {
    const unresponsive =
      step.silentNodes > 0 ? `, and a response from ${counted(step.silentNodes, 'node')}` : '';
    const shards = `${counted(step.openUploads, 'shard')} on the way into zone ${name}${unresponsive}`;
    return step.isGivenUp
      ? `no longer waiting for ${shards}; such uploads move to other zones when it stops`
      : `waiting for ${shards}`;
  }
  return 'mayLead' in step ? renderLeaders(step, name) : renderProgress(step);
}

function describeChange({ scope, name, kind }: TopologyChange): string {
  return `${scope} ${name}: ${kind ?? 'return to service'}`;
}

function renderLeaders({ mayLead, refusal, isFreeOfLeaders }: LeaderMove, zone: string): string {
  if (refusal !== null) return `the metadata leaders do not move: ${refusal}`;
  if (mayLead) return `metadata nodes of zone ${zone} may lead again`;
  if (isFreeOfLeaders === false) return `nodes of zone ${zone} still lead metadata groups`;
  return `the metadata leaders ${isFreeOfLeaders === true ? 'have left' : 'are leaving'} zone ${zone}`;
}

function renderProgress(progress: TopologyProgress): string {
  const { slotsLeft, slotsMoving, disksProven, disksToProve, isDone } = progress;
  if (isDone) return 'done';
  const proven =
    disksToProve === 0 ? '' : `, ${disksProven} of ${counted(disksToProve, 'disk')} verified empty`;
  return `${counted(slotsLeft, 'slot')} left, ${slotsMoving} moving${proven}`;
}
