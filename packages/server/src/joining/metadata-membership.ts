import { createMetadataClient, RootDocuments } from '@azimuth/cluster-client';
import type { MetadataAdministration } from '@azimuth/cluster-client';
import { hasCode } from '@azimuth/common';
import type { MetadataPeer } from '@azimuth/common';
import { isIndexHost, RECOVERY, surplusVoter, withLostHistory } from '@azimuth/records';
import type { ClusterMapDelta, ClusterMapDocument, MetadataNodeEntry } from '@azimuth/records';
import type { Address } from '@azimuth/rpc';

import { identityOf, tlsOfRole } from '../server-certificates';
import { PORT_OFFSETS } from '../server-config';
import { ownPeer } from '../server-context';
import type { ServerContext } from '../server-context';
import { requiredDisks } from '../server-disks';
import { withoutReplica } from '../server-state';
import { startNode } from '../start-node';
import { contactsOf, peerOf } from './first-step';
import { isDisplaced, membershipStep, wantedMember } from './membership-step';
import { requireNoMissedRecovery } from './missed-recovery';
import {
  claimDirectory,
  hasLog,
  hasSupersededReplica,
  metadataDirectory,
  setAside,
} from './replica-directory';
import type { ServerContacts } from './server-contacts';

const WATCH_MS = 10_000;
const RETRY_MS = 500;
const WAITS_FOR_NODE = 'the start of its metadata node';

/** What earlier answers of the watch have told. */
interface Known {
  indexGroups: number;
  wasDisplaced: boolean;
}

/**
 * Follows the metadata nodes of the cluster until `signal` aborts. Stores their addresses for the
 * next start, and runs a metadata node on this server while the cluster wants one here.
 *
 * @param contacts learns which servers are down, and whether the cluster answers at all
 */
export async function followMembership(
  context: ServerContext,
  contacts: Pick<ServerContacts, 'down' | 'isOutOfTouch'>,
  signal: AbortSignal,
): Promise<void> {
  const { config, state, nodes, clock, logger } = context;
  const client = createMetadataClient({
    ...context,
    clusterId: state.cluster.clusterId,
    peers: state.cluster.metadataPeers,
    tls: {
      ...tlsOfRole(context.certificates.current, 'admin'),
      addressMap: config.addressMap,
    },
    local: nodes.local.accessFor('admin', identityOf(state, 'admin')),
  });
  const disksAtStart = state.current.disks;
  let since = 0;
  const known: Known = { indexGroups: 1, wasDisplaced: false };
  let lastProblem = '';
  while (!signal.aborted) {
    try {
      const request = { since, waitMs: WATCH_MS, withIdentities: false };
      const answer = await client.watch(request, { timeoutMs: 2 * WATCH_MS, signal });
      contacts.isOutOfTouch = false;
      if (answer.kind === 'unchanged') continue;
      noteDown(answer.map, contacts.down);
      state.change({ disks: requiredDisks(disksAtStart, state.current.disks, answer.map) });
      const { metadataNodes } = answer.map;
      if (answer.map.settings !== undefined) {
        known.indexGroups = answer.map.settings.indexGroups;
        state.change({ applyVersion: answer.map.settings.applyVersion });
      }
      if (metadataNodes.length > 0) await follow(context, metadataNodes, known, client);
      if (nodes.waitsFor === WAITS_FOR_NODE) nodes.waitsFor = null;
      await reportLostHistory(context, client);
      since = answer.version;
    } catch (error) {
      contacts.isOutOfTouch = true;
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

/**
 * Starts the metadata node, on the replica in the directory or on a new one. A replica from before
 * a recovery never starts again. It stays until a quorum confirms that it is not needed.
 */
export async function startReplica(context: ServerContext): Promise<void> {
  const { config, state, nodes, clock, logger } = context;
  const { recoveryEpoch } = nodes.local.seen;
  if (hasSupersededReplica(context.files, config.data, recoveryEpoch)) {
    const hint = 'see "A lost server returns" in docs/operations/recovery.md';
    logger.warn({ recoveryEpoch, hint }, 'metadata is from before a recovery; not starting it');
    return;
  }
  const { clusterId } = state.cluster;
  const owner = { clusterId, metadataId: state.current.metadataId, recoveryEpoch };
  if (!hasLog(context.files, config.data))
    claimDirectory(context.files, config.data, owner, clock.wallMs());
  await startNode(context, 'metadata');
  state.change({ hasReplica: true });
}

/** Sets the replica aside, if there is one. Its node must have stopped. */
export function giveUpReplica(context: ServerContext, membership: 'none' | 'retired'): void {
  const { config, state, clock, random, logger } = context;
  // After a crash between the two steps, the server finds the replica and decides again.
  state.change({ ...withoutReplica(state.current, random), membership });
  const folder = setAside(context.files, metadataDirectory(config.data), clock.wallMs());
  if (folder !== null) logger.warn({ folder }, 'set the replica of the metadata aside');
}

/** `members` is confirmed by a quorum whose history extends that of this server. */
async function follow(
  context: ServerContext,
  members: readonly MetadataNodeEntry[],
  known: Known,
  client: MetadataAdministration,
): Promise<void> {
  const { config, state, nodes } = context;
  const hosts = members.filter(isIndexHost).map(peerOf);
  state.change({
    cluster: { ...state.cluster, metadataPeers: contactsOf(members) },
    indexHosts: hosts.length > 0 ? hosts : undefined,
  });
  const self = ownPeer(context);
  const isSettled = members.some((node) => node.nodeId === self.nodeId && node.state !== 'leaving');
  known.wasDisplaced = !isSettled && (known.wasDisplaced || isDisplaced(members, self));
  const step = membershipStep(
    members,
    self,
    {
      hasLog: hasLog(context.files, config.data),
      isSuperseded: hasSupersededReplica(
        context.files,
        config.data,
        nodes.local.seen.recoveryEpoch,
      ),
      mayJoin: state.current.membership !== 'retired' && config.roles.includes('metadata'),
      wasDisplaced: known.wasDisplaced,
    },
    known.indexGroups,
  );
  switch (step.kind) {
    case 'run':
      state.change({ membership: step.isVoter ? 'voter' : 'joining' });
      if (nodes.names.includes('metadata')) return balanceVotes(members, self, known, client);
      // The cluster counts on this node, so the server is not ready while its start fails.
      nodes.waitsFor ??= WAITS_FOR_NODE;
      // The node may have a new id by now.
      await context.certificates.refresh();
      return startReplica(context);
    case 'give-up':
      await nodes.stop('metadata');
      await requireNoMissedRecovery(context, client);
      giveUpReplica(context, step.membership);
      return follow(context, members, known, client);
    case 'ask':
      // Another server may have been quicker. The next map tells.
      await client.intend({ ...step, kind: 'change' }, false);
      return;
    case 'stay':
      return;
  }
}

/**
 * An index host takes the place of a voter that its zone has lost. A surplus voter resigns: all
 * servers that bootstrap a cluster vote, however they are spread over the zones.
 */
async function balanceVotes(
  members: readonly MetadataNodeEntry[],
  self: MetadataPeer,
  known: Known,
  client: MetadataAdministration,
): Promise<void> {
  if (surplusVoter(members)?.nodeId === self.nodeId) {
    known.wasDisplaced = true;
    await client.intend({ kind: 'change', add: [], remove: [self.nodeId] }, false);
  }
  const isHost = members.some(({ nodeId, state }) => nodeId === self.nodeId && state === 'host');
  const wanted = isHost ? wantedMember(members, self) : null;
  if (wanted !== null) await client.intend({ kind: 'change', add: [self], ...wanted }, false);
}

/** Adds to the report of a recovery how far this server has followed the lost history. */
async function reportLostHistory(
  { state, nodes }: ServerContext,
  client: MetadataAdministration,
): Promise<void> {
  const { seen } = nodes.local;
  if (seen.superseded === null) return;
  const { index, timeMs = 0 } = seen.superseded;
  const lost = { server: state.current.name, index, timeMs };
  const recoveries = new RootDocuments(client, RECOVERY);
  const recovery = await recoveries.update('last', (last) => last && withLostHistory(last, lost));
  if (recovery === null) return;
  seen.superseded = null;
}

/** Notes the servers that are down. */
function noteDown(map: ClusterMapDocument | ClusterMapDelta, down: Map<string, Address>): void {
  for (const nodeId of 'removedGroups' in map ? map.removedNodes : [...down.keys()]) {
    down.delete(nodeId);
  }
  for (const { nodeId, host, rpcPort, state: condition } of map.nodes) {
    const port = rpcPort - PORT_OFFSETS.storage + PORT_OFFSETS.metadata;
    if (condition === 'down') down.set(nodeId, { host, port });
    else down.delete(nodeId);
  }
}
