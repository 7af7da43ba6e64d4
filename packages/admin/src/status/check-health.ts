import { Documents, NEEDED_HORIZONS } from '@azimuth/cluster-client';
import { isDeletionHeld } from '@azimuth/runtime';

import { listRevocations } from '../access/access-operations';
import { trailFaults } from '../audit/trail-operations';
import { backupStatusOf } from '../backups/backup-operations';
import { admissionFaults } from '../gateways/admission-faults';
import { jobsOf } from '../job-operations';
import { keyringFaults } from '../keys/invalid-keys';
import { rootKeyFaults } from '../keys/root-key-faults';
import type { Call } from '../operation';
import { pendingWindows } from '../rewind/window-operations';
import { collectStatus } from './collect-status';
import { healthOf } from './health';

/** Returns the cluster status, its operational faults, and the overall health verdict. */
export async function checkHealth(call: Call) {
  const collected = await collectStatus(call);
  const overloads = collected.clusterId === null ? [] : await admissionFaults(call);
  const status = {
    ...collected,
    backup: collected.clusterId === null ? null : backupStatusOf(call),
    pausedJobs: jobsOf(call).flatMap((job) => (job.pausedUntilMs === null ? [] : job.name)),
    isDeletionHeld: isDeletionHeld(call.view),
    pendingWindows: pendingWindows(call).all().size,
    suspendedPrincipals: listRevocations(call)
      .filter((each) => each.isSuspended)
      .map(({ name }) => name),
    keyFaults: [...rootKeyFaults(call, call.clock.wallMs()), ...keyringFaults(call)],
    serverFaults: [...call.serverFaults(), ...trailFaults(call), ...overloads],
    replicationFaults: horizonFaults(call),
  };
  return { health: healthOf(status), ...status };
}

function horizonFaults(call: Call): readonly string[] {
  return [...new Documents(call, NEEDED_HORIZONS).all().values()]
    .flat()
    .map(
      ({ bucket, destination, day }) =>
        `another region refuses future-dated versions of ${bucket}; run ` +
        `\`azimuth replication horizon ${destination} ${day}\` in that region`,
    );
}
