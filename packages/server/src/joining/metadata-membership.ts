import { createMetadataClient, RootDocuments } from '@azimuth/cluster-client';
import type { MetadataAdministration } from '@azimuth/cluster-client';
import { hasCode } from '@azimuth/common';
import type { HostPort, MetadataPeer } from '@azimuth/common';
import { isIndexHost, RECOVERY, surplusVoter, withLostHistory } from '@azimuth/records';
import type { ClusterMapDelta, ClusterMapDocument, MetadataNodeEntry } from '@azimuth/records';

import { identityOf, tlsOfRole } from '../server-certificates';
import { PORT_OFFSETS } from '../server-config';
import { ownPeer } from '../server-context';
import type { ServerContext } from '../server-context';
import { requiredDisks } from '../server-disks';
import { withoutReplica } from '../server-state';
import { bootstrapWarnings, logWarnings } from '../settings/resolve-settings';
import { startNode } from '../start-node';
import { contactsOf, peerOf } from './first-step';
import { isDisplaced, membershipStep, wantedMember } from './membership-step';
import { requireNoMissedRecovery } from './missed-recovery';
import {
  claimDirectory,
  hasLog,
  hasSupersededReplica,
  metadataDirectory,
  quarantine,
} from './replica-directory';
import type { ServerContacts } from './server-contacts';

const WATCH_MS = 10_000;
const RETRY_MS = 500;
const WAITS_FOR_NODE = 'the start of its metadata node';

/** State carried over from earlier responses of the cluster map watch. */
interface Known {
  indexGroups: number;
  wasDisplaced: boolean;
}

/**
 * Watches the metadata membership until `signal` aborts. Persists the members' addresses for the
 * next startup, and runs a metadata node on this server while the cluster wants one here.
 *
 * @param contacts updated with the servers that are down, and whether the cluster responds
 */
export async function followMembership(
  context: ServerContext,
  contacts: Pick<ServerContacts, 'down' | 'isDisconnected'>,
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
      const response = await client.watch(request, { timeoutMs: 2 * WATCH_MS, signal });
      contacts.isDisconnected = false;
      if (response.kind === 'unchanged') continue;
      noteDown(response.map, contacts.down);
      state.change({ disks: requiredDisks(disksAtStart, state.current.disks, response.map) });
      const { metadataNodes } = response.map;
      if (response.map.settings !== undefined) {
        known.indexGroups = response.map.settings.indexGroups;
        state.change({ applyVersion: response.map.settings.applyVersion });
      }
      if (metadataNodes.length > 0) await follow(context, metadataNodes, known, client);
      if (nodes.waitsFor === WAITS_FOR_NODE) nodes.waitsFor = null;
      await reportLostHistory(context, client);
      if (since === 0) warnOfBootstrapSettings(context, response.map.settings);
      since = response.version;
    } catch (error) {
      contacts.isDisconnected = true;
      // Do not log an unreachable cluster: this server's other services already do.
      if (!hasCode(error, 'CANCELLED', 'UNAVAILABLE', 'TIMEOUT') && String(error) !== lastProblem) {
        logger.warn({ error }, 'cannot join the metadata nodes yet; will retry');
      }
      lastProblem = String(error);
      await clock.sleep(RETRY_MS, signal).catch(() => undefined);
    }
  }
  await client.close();
}

function warnOfBootstrapSettings(context: ServerContext, stored: object | undefined): void {
  const whenAbsent = { canGrow: false, survive: 'zone', lifecycleDaySeconds: 86_400 };
  const cluster = { ...whenAbsent, ...stored, ...context.state.cluster };
  logWarnings(context.logger, bootstrapWarnings(context.settings, cluster));
}

/**
 * Starts the metadata node, on the existing replica or a new one. A replica that predates a
 * disaster recovery is not started, but is kept until a quorum confirms that it is not needed.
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

/** Moves this server's metadata files aside, undeleted. Its metadata node must have stopped. */
export function quarantineReplica(context: ServerContext, membership: 'none' | 'retired'): void {
  const { config, state, clock, random, logger } = context;
  // Save the state first, or a crash could leave it claiming a replica whose files are gone.
  state.change({ ...withoutReplica(state.current, random), membership });
  const folder = quarantine(context.files, metadataDirectory(config.data), clock.wallMs());
  if (folder !== null) logger.warn({ folder }, 'quarantined the metadata replica');
}

/**
 * Reconciles this server's metadata replica with `members`, the current Raft membership. It must
 * come from a quorum that was not restored from an older copy: an outdated list could make this
 * server give up a replica that the cluster needs.
 */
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
      // This server is a Raft member, so report it as not ready until its metadata node starts.
      nodes.waitsFor ??= WAITS_FOR_NODE;
      // After dropping its replica, the metadata node has a new id, and needs a new certificate.
      await context.certificates.refresh();
      return startReplica(context);
    case 'give-up':
      await nodes.stop('metadata');
      await requireNoMissedRecovery(context, client);
      quarantineReplica(context, step.membership);
      return follow(context, members, known, client);
    case 'request':
      // A concurrent request by another server may win. A later cluster map shows which one did.
      await client.intend({ ...step, kind: 'change' }, false);
      return;
    case 'stay':
      return;
  }
}

/**
 * Spreads the root Raft group's voters over the zones. Adds this node as a voter if its zone has
 * lost its voter. Removes it if its zone holds so many votes that losing it would lose the quorum.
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

/** Reports the last Raft entry seen here before a disaster recovery, to show what was lost. */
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

/** Updates `down` with the metadata addresses of the servers that the map reports as down. */
function noteDown(map: ClusterMapDocument | ClusterMapDelta, down: Map<string, HostPort>): void {
  for (const nodeId of 'removedGroups' in map ? map.removedNodes : [...down.keys()]) {
    down.delete(nodeId);
  }
  for (const { nodeId, host, rpcPort, state: condition } of map.nodes) {
    const port = rpcPort - PORT_OFFSETS.storage + PORT_OFFSETS.metadata;
    if (condition === 'down') down.set(nodeId, { host, port });
    else down.delete(nodeId);
  }
}
