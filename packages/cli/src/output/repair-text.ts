import { DEFAULT_CONDITIONS } from '@azimuth/admin';
import type { OutageStatus, RepairOutlook, SlotWork } from '@azimuth/admin';
import { counted } from '@azimuth/common';
import type { Verification, RepairRecord, RepairReport } from '@azimuth/records';

import { renderBytes, renderTime } from './table';

/** Age, by the local clock, at which a repair report is stale: its curator may have stopped. */
const REPORT_OLD_MS = 60_000;
const STUCK_SHOWN_MAX = 5;

/** Renders the remaining repair work, its expected duration and shard verification progress. */
export function renderRepair(
  repair: RepairRecord | null,
  outlook: RepairOutlook,
  nowMs: number,
): string[] {
  const report = repair?.report ?? null;
  const waits = outlook.outages.map((outage) => `  ${waitFor(outage, nowMs)}`);
  if (repair === null || report === null) {
    return ['repair: no curator has reported yet', ...waits];
  }
  const ageMs = nowMs - repair.reportedMs;
  const isBusy = report.shardsToDo > 0 || report.groupsUnverified > 0;
  const isOld = isBusy && ageMs > REPORT_OLD_MS;
  const age = isOld ? ` (reported ${renderDuration(ageMs / 1_000)} ago)` : '';
  const work = report.shardsToDo === 0 ? otherWorkOf(outlook) : workOf(report, outlook);
  return [
    `repair: ${work}${age}`,
    ...stuckOf(report, outlook.slots),
    ...waits,
    ...riskOf(report),
    `verification: ${verificationOf(report)}`,
  ];
}

/** Describes the remaining repair work when no individual shard repair is queued. */
function otherWorkOf({ slots, shardsMissing }: RepairOutlook): string {
  const { moving = 0, unreadable = 0 } = slots ?? {};
  const parts = [
    ...(unreadable > 0 ? [`${counted(unreadable, 'slot')} on disks that cannot be read`] : []),
    ...(moving > 0 ? [`${counted(moving, 'slot')} on the way to another disk`] : []),
  ];
  if (parts.length > 0) return parts.join(', ');
  if (shardsMissing === null) return 'unknown';
  return (shardsMissing ?? 0) > 0 ? 'has not begun with the missing shards yet' : 'nothing to do';
}

function stuckOf({ stuckMoves = [] }: RepairReport, slots: SlotWork | undefined): string[] {
  const lines = stuckMoves.slice(0, STUCK_SHOWN_MAX).map(({ pgId, blobs }) => {
    const why =
      blobs > 0 ? `${counted(blobs, 'blob')} cannot be rebuilt` : 'a disk fails or is out';
    return `  the move in placement group ${pgId} is stuck: ${why}; see the log of the curator`;
  });
  const hidden = stuckMoves.length - lines.length;
  if (hidden > 0) lines.push(`  and ${counted(hidden, 'more stuck move')}`);
  const { groupsWithoutSources: count = 0 } = slots ?? {};
  if (count > 0) {
    lines.push(
      `  ${counted(count, 'placement group')} cannot be rebuilt until disks return, or their loss is accepted; see \`azimuth recovery loss list\``,
    );
  }
  return lines;
}

/** Describes the queued shard repairs. The time estimate excludes work that waits for disks. */
function workOf(report: RepairReport, outlook: RepairOutlook): string {
  const [waitingPart, lost] = [outlook.waitingShare ?? 0, outlook.blobsBeyondRepair ?? 0];
  const { shardsToDo, bytesToDo, bytesPerSecond } = report;
  const what = `${counted(shardsToDo, 'shard')} (${renderBytes(bytesToDo)}) to rebuild`;
  if (lost > 0) return `${what}, but too few shards are left for ${counted(lost, 'blob')}`;
  if (waitingPart === 1) return `${what} when their disks are back`;
  const waiting =
    waitingPart === 0
      ? ''
      : `; ${renderBytes(Math.round(waitingPart * bytesToDo))} must wait for disks`;
  if (bytesPerSecond < 1) return `${what}${waiting}`;
  const eta = renderDuration(((1 - waitingPart) * bytesToDo) / bytesPerSecond);
  return `${what}, at ${renderBytes(bytesPerSecond)}/s, about ${eta} left${waiting}`;
}

/** Explains why a zone or node is out, for how long, and what repair does about it. */
function waitFor(outage: OutageStatus, nowMs: number): string {
  const { scope, name, reason, leftMs, downs, bytes } = outage;
  const what = `${scope} ${name}`;
  const left = renderDuration((leftMs ?? 0) / 1_000);
  if (reason === 'hold-down') {
    const until = renderTime(nowMs + (leftMs ?? 0));
    const why = `it went down ${downs ?? 0} times in a short time`;
    return `${what} responds, but stays down until ${until} (${left}): ${why}`;
  }
  const isOut = reason === 'down' ? 'is down' : 'is in maintenance';
  const shards = bytes === null ? 'shards' : renderBytes(bytes);
  if (leftMs === null) {
    const waits = `${what} ${isOut}: repair waits for its return`;
    if (scope === 'node' || reason === 'maintenance') return waits;
    return `${waits}; its ${shards} move to other zones only after \`azimuth zone retire ${name}\``;
  }
  const speed = bytes === null ? '' : `, ${timeFor(bytes)}`;
  const rebuilds = `rebuilds its ${shards} on other disks${speed}`;
  if (leftMs === 0) return `${what} ${isOut}: repair ${rebuilds}`;
  return `${what} ${isOut}: repair waits ${left} for its return, then ${rebuilds}`;
}

/** Estimates a rebuild time at an assumed speed: the measured one covers too little data. */
function timeFor(bytes: number): string {
  const { repairBytesPerSecond } = DEFAULT_CONDITIONS;
  const duration = renderDuration(bytes / repairBytesPerSecond);
  return `about ${duration} at ${renderBytes(repairBytesPerSecond)}/s`;
}

function riskOf({ blobsAtRisk }: RepairReport): string[] {
  const parts = blobsAtRisk.flatMap((blobs, losses) => {
    if (blobs === 0) return [];
    const what = blobs === 1 ? '1 blob is' : `${blobs} blobs are`;
    // `losses` is how many more node failures these blobs survive. 0 includes unreadable blobs.
    if (losses === 0) return [`${what} unreadable now or after 1 more node fails`];
    return [`${what} lost if ${losses + 1} more nodes fail`];
  });
  return parts.length === 0 ? [] : [`at risk: ${parts.join(', ')}`];
}

function verificationOf({ verification, groupsUnverified }: RepairReport): string {
  if (verification !== null && verification.finishedMs === null)
    return runningVerification(verification);
  const last = verification === null ? 'none yet' : lastVerification(verification);
  if (groupsUnverified === 0) return last;
  return `${counted(groupsUnverified, 'placement group')} to verify; last verification: ${last}`;
}

function runningVerification({
  groupsDone,
  groupsTotal,
  blobs,
  shardsMissing,
}: Verification): string {
  const percent = groupsTotal === 0 ? 100 : Math.floor((100 * groupsDone) / groupsTotal);
  const missing = shardsMissing === 0 ? '' : `, ${counted(shardsMissing, 'shard')} missing`;
  const done = `${groupsDone} of ${counted(groupsTotal, 'group')}`;
  return `running, ${percent} %: ${done}, ${counted(blobs, 'blob')}${missing}`;
}

function lastVerification({ shardsMissing, blobs, shards, finishedMs }: Verification): string {
  const at = renderTime(finishedMs ?? 0);
  const missing = `${shardsMissing} of ${counted(shards, 'shard')} missing`;
  return `${missing} (${counted(blobs, 'blob')}), ended at ${at}`;
}

function renderDuration(seconds: number): string {
  if (seconds < 90) return `${Math.max(1, Math.round(seconds))} s`;
  if (seconds < 5_400) return `${Math.round(seconds / 60)} min`;
  return `${(seconds / 3_600).toFixed(1)} h`;
}
