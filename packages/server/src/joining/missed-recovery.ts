import { RootDocuments } from '@azimuth/cluster-client';
import type { MetadataClient } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import { RECOVERY } from '@azimuth/records';

import type { ServerContext } from '../server-context';
import { readReplicaOwner } from './replica-directory';

/**
 * Refuses to discard a replica from the most recent of two independent disaster recoveries. The
 * other servers' earlier recovery can have an equal or higher epoch, and would then replace it.
 * Instead, this server stays unready until the operator chooses between the two.
 *
 * @param others a client of the quorum that would replace the replica
 * @throws StoreError PRECONDITION_FAILED for such a replica; the errors of the query
 */
export async function requireNoMissedRecovery(
  { config, nodes, files, logger }: Pick<ServerContext, 'files' | 'config' | 'nodes' | 'logger'>,
  others: Pick<MetadataClient, 'root' | 'queryRoot'>,
): Promise<void> {
  const { recoveredMs, recoveryEpoch = 0 } = readReplicaOwner(files, config.data) ?? {};
  if (recoveredMs === undefined) return;
  const theirs = await new RootDocuments(others, RECOVERY).read('last');
  if (theirs === null || theirs.epoch < recoveryEpoch || theirs.recoveredMs >= recoveredMs) return;
  const reason = `its recovery has missed the one on ${theirs.server}, in epoch ${theirs.epoch}`;
  const hint = `stop all servers, and run \`azimuth metadata recover --above-epoch ${theirs.epoch}\` on the one whose metadata is to go on`;
  const waitsFor = `an operator: ${reason}; ${hint}`;
  // Log only once, because the callers retry.
  if (nodes.waitsFor !== waitsFor) logger.error({ reason, hint }, 'two recoveries compete');
  nodes.waitsFor = waitsFor;
  throw new StoreError('PRECONDITION_FAILED', { reason, hint });
}
