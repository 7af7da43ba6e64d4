/** Skew and jumps of the wall clocks, from the responses of the metadata nodes. Pure. */
import { counted } from '@azimuth/common';
import { CLOCK_TOLERANCE_MS } from '@azimuth/records';
import type { ClockJump, MetadataStatus } from '@azimuth/records';

import { rootLeaderOf } from '../metadata-status';

type ClockSummary = ReturnType<typeof summarizeClocks>;

export function summarizeClocks(statuses: readonly MetadataStatus[]) {
  // Use only the leader's report: a follower that is catching up mistakes its lag for a clock jump.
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

/** The clock skews and jumps that make a cluster `degraded`. A jump due to downtime does not. */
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
 * A notice that expiry is delayed because the clock advanced while the cluster was down, and the
 * new time is not trusted yet. `summary` is undefined from a server of release 1.0.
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
