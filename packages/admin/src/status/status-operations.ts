import { indexGroupsOf } from '@azimuth/clients';
import { isDeletionHeld } from '@azimuth/jobs';
import type { RepairRecord } from '@azimuth/records';

import { backupStatusOf } from '../backups/backup-operations';
import { collectLifecycle } from '../buckets/lifecycle-status';
import { ANSWER_TIMEOUT_MS } from '../cluster-access';
import { jobsOf } from '../job-operations';
import { rootKeyFaults } from '../keys/root-key-faults';
import { askMetadataNodes, rootLeaderOf } from '../metadata-answers';
import { flag, reads, timeLimitSeconds, withoutQuorum, writes } from '../operation';
import type { Call } from '../operation';
import { slotWorkOf } from './cluster-status';
import type { SlotWork } from './cluster-status';
import { collectStatus, readRepair } from './collect-status';
import { outagesOf, waitingShare } from './outages';
import type { OutageStatus } from './outages';
import { collectRepairs } from './repair-answers';

const POLL_MS = 1_000;

/** The repair work that must wait, and the reasons. */
export interface RepairOutlook {
  readonly outages: readonly OutageStatus[];
  /** See `waitingShare`. */
  readonly waitingShare: number | null;
  readonly slots?: SlotWork;
  /** Null when a part of the cluster does not answer. Absent when nobody has counted. */
  readonly shardsMissing?: number | null;
}

export const UNKNOWN_OUTLOOK: RepairOutlook = { outages: [], waitingShare: null };

export const STATUS_OPERATIONS = {
  GetStatus: withoutQuorum(
    reads({}, async (call) => {
      const status = await collectStatus(call);
      const nowMs = call.clock.wallMs();
      const lifecycle = await collectLifecycle(call, nowMs).catch(() => null);
      const keyFaults = rootKeyFaults(call, nowMs);
      const pausedJobs = jobsOf(call).flatMap((job) =>
        job.pausedUntilMs === null ? [] : job.name,
      );
      return {
        ...status,
        backup: status.clusterId === null ? null : backupStatusOf(call),
        lifecycle,
        pausedJobs,
        isDeletionHeld: isDeletionHeld(call.view),
        keyFaults,
        serverFaults: call.serverFaults(),
      };
    }),
  ),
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
        if (verification?.finishedMs != null && verification.startedMs >= requestedMs)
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
    slots: slotWorkOf(map),
  };
}
