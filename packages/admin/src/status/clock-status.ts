/** Skew and jumps of the wall clocks, from the responses of the metadata nodes. Pure. */
import { counted } from '@azimuth/common';
import { CLOCK_TOLERANCE_MS } from '@azimuth/records';
import type { ClockJump, MetadataStatus } from '@azimuth/records';

import { rootLeaderOf } from '../metadata-status';

type ClockSummary = ReturnType<typeof summarizeClocks>;

export function summarizeClocks(statuses: readonly MetadataStatus[]) {
  // Ask only the leader: a lagging follower mistakes the old times in its log for a clock jump.
  const jump = rootLeaderOf(statuses)?.clock?.jump ?? null;
  const isDowntime = statuses.every(({ clock }) => clock?.jump?.isDowntime !== false);
  return {
    jump: jump && { ...jump, isDowntime },
    /** The nodes whose wall clock disagrees with the majority. */
    skewed: statuses
      .map(({ nodeId, clock }) => ({ nodeId, skewMs: clock?.skewMs ?? 0 }))
      .filter(({ skewMs }) => Math.abs(skewMs) > CLOCK_TOLERANCE_MS),
  };
}

/** Lists clock skews and jumps. Omits a jump that is only the time the cluster was powered off. */
export function clockProblems({ jump, skewed }: ClockSummary) {
  const skews = skewed.map(({ nodeId, skewMs }) => ({
    reason: `the clock of ${nodeId} is ${durationOf(skewMs)} ${skewMs > 0 ? 'ahead of' : 'behind'} the others`,
    advice: 'check the time synchronization of the servers',
  }));
  if (jump === null || jump.isDowntime) return skews;
  const direction = jump.offsetMs > 0 ? 'forwards' : 'backwards';
  const reason = `the clock jumped ${direction} by ${durationOf(jump.offsetMs)}, so expiry is delayed`;
  return [{ reason, advice: adviceFor(jump) }, ...skews];
}

/**
 * Warns that expiry is delayed because the clock advanced while the cluster was down, and the new
 * time is not trusted yet. Servers of release 1.0 send no `summary`.
 */
export function downtimeNotice(summary: ClockSummary | undefined): string[] {
  const jump = summary?.jump;
  if (jump?.isDowntime !== true) return [];
  const gap = `the clock advanced by ${durationOf(jump.offsetMs)} while the cluster was down`;
  return [`${gap}, so expiry is delayed; ${adviceFor(jump)}`];
}

function adviceFor({ acceptedInMs }: ClockJump): string {
  const wait = acceptedInMs === null ? '' : `wait ${durationOf(acceptedInMs)} or `;
  return `correct it if it is wrong, otherwise ${wait}run \`azimuth cluster clock accept --yes\` (accepting a wrong time ends retention early)`;
}

function durationOf(signedMs: number): string {
  const minutes = Math.max(1, Math.round(Math.abs(signedMs) / 60_000));
  if (minutes < 120) return counted(minutes, 'minute');
  const hours = Math.round(minutes / 60);
  return hours < 48 ? counted(hours, 'hour') : counted(Math.round(hours / 24), 'day');
}
