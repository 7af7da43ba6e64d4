import { indexGroupsOf } from '@azimuth/cluster-client';
import { isFutureDated } from '@azimuth/records';
import type { RepairRecord } from '@azimuth/records';

import { collectLifecycle } from '../buckets/lifecycle-status';
import { ANSWER_TIMEOUT_MS } from '../cluster-access';
import { askMetadataNodes, rootLeaderOf } from '../metadata-answers';
import { flag, reads, timeLimitSeconds, withoutQuorum, writes } from '../operation';
import type { Call } from '../operation';
import { PLACE } from '../topology/topology-operations';
import { checkHealth } from './check-health';
import { slotWorkOf } from './cluster-status';
import type { SlotWork } from './cluster-status';
import { readRepair } from './collect-status';
import { previewLoss } from './loss-preview';
import { blobsBeyondRepair, outagesOf, waitingShare } from './outages';
import type { OutageStatus } from './outages';
import { overviewOf } from './overview';
import { collectRepairs } from './repair-answers';

const POLL_MS = 1_000;

/** The repair work that must wait, and the reasons. */
export interface RepairOutlook {
  readonly outages: readonly OutageStatus[];
  /** See `waitingShare`. */
  readonly waitingShare: number | null;
  readonly blobsBeyondRepair?: number | null;
  readonly slots?: SlotWork;
  /** Null when a part of the cluster does not answer. Absent when nobody has counted. */
  readonly shardsMissing?: number | null;
}

export const UNKNOWN_OUTLOOK: RepairOutlook = { outages: [], waitingShare: null };

export const STATUS_OPERATIONS = {
  GetStatus: withoutQuorum(
    reads({}, async (call) => {
      const status = await checkHealth(call);
      const { clock } = call;
      const lifecycle =
        status.clusterId === null
          ? null
          : await collectLifecycle(call, clock.wallMs()).catch(() => null);
      return { ...status, lifecycle };
    }),
  ),
  /** What the console shows first. Callers share it, so it may be some seconds old. */
  GetOverview: withoutQuorum(reads({}, overviewOf)),
  /** What would be left if a zone, a server or a disk were lost now. */
  PreviewLoss: reads(PLACE, previewLoss),
  GetRepairStatus: withoutQuorum(
    reads({}, async (call) => {
      const [repair, outlook] = await Promise.all([readRepair(call), readOutlook(call)]);
      return { repair, outlook };
    }),
  ),
  /**
   * Lets the curator read every shard. With `wait`, it reports the state of the repair each second.
   * `shardsMissing` is null when it has not waited for the end.
   */
  VerifyAllShards: writes(
    { wait: flag, timeLimitSeconds },
    async (call: Call<{ readonly repair: RepairRecord | null }>, input) => {
      const { requestedMs } = await call.metadata.root('RequestVerification', {});
      const endMs = call.clock.monotonicMs() + 1_000 * input.timeLimitSeconds;
      while (input.wait) {
        const repair = await readRepair(call).catch(() => null);
        await call.report({ repair });
        const verification = repair?.report?.verification;
        const isStale = isFutureDated(verification?.startedMs ?? 0, repair?.reportedMs ?? 0);
        if (verification?.finishedMs != null && !isStale && verification.startedMs >= requestedMs)
          return { shardsMissing: verification.shardsMissing };
        if (call.clock.monotonicMs() > endMs) break;
        await call.clock.sleep(POLL_MS);
      }
      return { shardsMissing: null };
    },
  ),
};

async function readOutlook(call: Call): Promise<RepairOutlook> {
  const nowMs = call.clock.wallMs();
  const [map, { statuses }] = await Promise.all([
    call.map(ANSWER_TIMEOUT_MS),
    askMetadataNodes(call),
  ]);
  if (map === null) return UNKNOWN_OUTLOOK;
  const repairs = await collectRepairs(call, indexGroupsOf(map));
  return {
    outages: outagesOf({ map, leader: rootLeaderOf(statuses), nowMs }),
    waitingShare: waitingShare(map, repairs?.entries),
    blobsBeyondRepair: blobsBeyondRepair(map, repairs?.entries),
    slots: slotWorkOf(map),
  };
}
