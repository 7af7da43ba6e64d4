import { createMetadataClient } from '@azimuth/clients';
import type { MetadataAdministration } from '@azimuth/clients';
import { hasCode } from '@azimuth/common';
import type { MetadataNodeEntry } from '@azimuth/proto';

import { peerOf } from './first-step';
import { identityOf, tlsOfRole } from './server-certificates';
import { ownPeer } from './server-context';
import type { ServerContext } from './server-context';
import { startNode } from './start-node';
import { wantedSeat } from './wanted-seat';

const WATCH_MS = 10_000;
const RETRY_MS = 500;
const WAITS_FOR_NODE = 'the start of its metadata node';

/**
 * Follows the metadata nodes of the cluster until `signal` aborts. Stores their addresses for the
 * next start, and runs a metadata node on this server while the cluster wants one here.
 */
export async function keepSeat(context: ServerContext, signal: AbortSignal): Promise<void> {
  const { config, state, nodes, clock, logger } = context;
  const client = createMetadataClient({
    ...context,
    clusterId: state.cluster.clusterId,
    peers: state.cluster.metadataPeers,
    tls: tlsOfRole(config.data, context.keys, 'admin'),
    local: nodes.local.accessFor('admin', identityOf(state, 'admin')),
  });
  let since = 0;
  let lastProblem = '';
  while (!signal.aborted) {
    try {
      const request = { since, waitMs: WATCH_MS, withIdentities: false };
      const answer = await client.watch(request, { timeoutMs: 2 * WATCH_MS, signal });
      if (answer.kind === 'unchanged') continue;
      const { metadataNodes = [] } = answer.map;
      if (metadataNodes.length > 0) await follow(context, metadataNodes, client);
      if (nodes.waitsFor === WAITS_FOR_NODE) nodes.waitsFor = null;
      since = answer.version;
    } catch (error) {
      // The roles report a cluster that they cannot reach.
      if (!hasCode(error, 'CANCELLED', 'UNAVAILABLE', 'TIMEOUT') && String(error) !== lastProblem) {
        logger.warn({ error }, 'cannot join the metadata nodes yet; will retry');
      }
      lastProblem = String(error);
      await clock.sleep(RETRY_MS, signal).catch(() => undefined);
    }
  }
  await client.close();
}

async function follow(
  context: ServerContext,
  members: readonly MetadataNodeEntry[],
  client: MetadataAdministration,
): Promise<void> {
  const { config, state, nodes, logger } = context;
  const self = ownPeer(context);
  const { seat } = state.current;
  const entry = members.find(({ nodeId }) => nodeId === self.nodeId);
  state.change({
    cluster: { ...state.cluster, metadataPeers: members.map(peerOf) },
    seat: entry?.state === 'voter' ? 'taken' : entry?.state === 'joining' ? 'joining' : seat,
  });
  if (entry !== undefined) {
    if (nodes.names.includes('metadata')) return;
    // The cluster counts on this node, so the server is not ready while its start fails.
    nodes.waitsFor ??= WAITS_FOR_NODE;
    await startNode(context, 'metadata');
    return;
  }
  if (nodes.names.includes('metadata')) {
    state.change({ seat: 'retired' });
    await nodes.stop('metadata');
    logger.info({}, 'this server no longer runs a metadata node');
    return;
  }
  const wanted =
    seat === 'none' && config.roles.includes('metadata') ? wantedSeat(members, self) : null;
  if (wanted !== null) await client.intend({ kind: 'change', add: [self], ...wanted }, false);
}
