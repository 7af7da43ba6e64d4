import { indexGroupsOf } from '@azimuth/cluster-client';
import { isFutureDated } from '@azimuth/records';
import type { RepairRecord } from '@azimuth/records';

import { collectLifecycle } from '../buckets/lifecycle-status';
import { RESPONSE_TIMEOUT_MS } from '../cluster-access';
import { queryMetadataNodes, rootLeaderOf } from '../metadata-status';
import { flag, reads, timeLimitSeconds, withoutQuorum, writes } from '../operation';
import type { Call } from '../operation';
import { FAILURE_DOMAIN } from '../topology/topology-operations';
import { checkHealth } from './check-health';
import { slotWorkOf } from './cluster-status';
import type { SlotWork } from './cluster-status';
import { collectRepairs } from './collect-repairs';
import { readRepair } from './collect-status';
import { previewLoss } from './loss-preview';
import { blobsBeyondRepair, outagesOf, waitingShare } from './outages';
import type { OutageStatus } from './outages';
import { overviewOf } from './overview';

const POLL_MS = 1_000;

/** The repair work that must wait, and the reasons. */
export interface RepairOutlook {
  readonly outages: readonly OutageStatus[];
  /** Fraction of the repair bytes that are blocked by unavailable disks; null if unknown. */
  readonly waitingShare: number | null;
  readonly blobsBeyondRepair?: number | null;
  readonly slots?: SlotWork;
  /** Number of missing shards. Null if part of the cluster is unresponsive; absent if uncounted. */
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
  /** The console's overview page. It is cached, so it may be some seconds old. */
  GetOverview: withoutQuorum(reads({}, overviewOf)),
  /** What would be left if a zone, a server or a disk were lost now. */
  PreviewLoss: reads(FAILURE_DOMAIN, previewLoss),
  GetRepairStatus: withoutQuorum(
    reads({}, async (call) => {
      const [repair, outlook] = await Promise.all([readRepair(call), readOutlook(call)]);
      return { repair, outlook };
    }),
  ),
  /**
   * Starts a background check of every shard. With `wait`, streams repair progress each second.
   * Returns the number of missing shards, or null if the call ends before the check does.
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
    call.map(RESPONSE_TIMEOUT_MS),
    queryMetadataNodes(call),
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
