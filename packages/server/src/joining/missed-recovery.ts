import { RootDocuments } from '@azimuth/cluster-client';
import type { MetadataClient } from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import { RECOVERY } from '@azimuth/records';

import type { ServerContext } from '../server-context';
import { readReplicaOwner } from './replica-directory';

/**
 * Call before discarding this server's metadata replica in favor of the other servers'. If both
 * sides ran a disaster recovery independently and ours was the later one, discarding would silently
 * undo it. This server then stays unready until the operator chooses which side to keep.
 *
 * @param others a client of the quorum that would replace the replica
 * @throws StoreError PRECONDITION_FAILED in that case; the errors of the query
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
