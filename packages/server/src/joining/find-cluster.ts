import { createMetadataClient } from '@azimuth/cluster-client';
import { formatAddress, hasCode, invalidArgument, StoreError } from '@azimuth/common';
import type { HostPort, MetadataPeer } from '@azimuth/common';
import type { ClusterMapDocument } from '@azimuth/records';
import { fetchIdentity, probePort, startRpcServer } from '@azimuth/rpc';
import type { RpcAccess } from '@azimuth/rpc';

import { openIssuer } from '../server-certificates';
import type { Issue } from '../server-certificates';
import { PORT_OFFSETS } from '../server-config';
import { ownPeer } from '../server-context';
import type { ServerContext } from '../server-context';
import { contactsOf, firstStep, NO_CLUSTER } from './first-step';
import type { FirstStep, Handshake } from './first-step';

const RETRY_MS = 500;
/** For this many join attempts, retry as soon as the unreachable servers open their ports. */
const PROBING_ROUNDS = 20;
const PROBE_INTERVAL_MS = 50;
/** How long to keep answering handshakes after bootstrap, so slower servers can finish too. */
const LINGER_MS = 4 * PROBE_INTERVAL_MS;
const ROUNDS_PER_WARNING = 20;

/**
 * Bootstraps or joins a cluster at the first startup, and records it in the server state. Waits
 * indefinitely for the servers of the `join` list.
 *
 * @throws StoreError UNAUTHENTICATED for a wrong secret; INVALID_ARGUMENT when the cluster refuses
 */
export async function findCluster(context: ServerContext): Promise<void> {
  const { config, keys, state, nodes, clock, random, rpc, logger } = context;
  const self = ownPeer(context);
  if (config.join.length === 0) {
    bootstrap(context, random.bytes(16).toString('hex'), [self]);
    return;
  }
  const issue = await openIssuer(keys, context);
  const tls = await issue({ ...self, clusterId: NO_CLUSTER, role: 'metadata' });
  const access = { rpc, tls, clusterId: NO_CLUSTER };
  // Serve only TLS handshakes for now: starting peers learn our identity from our certificate.
  const listen = { host: config.listenHost, port: self.port };
  const listener = await startRpcServer({ ...listen, ...access, logger }, []);
  try {
    let unresponsive: readonly HostPort[] = [];
    for (let round = 0; state.current.cluster === null; round += 1) {
      if (round > 0) await pause(context, round < PROBING_ROUNDS ? unresponsive : []);
      const handshakes = await Promise.all(
        config.join.map((address) => handshakeWith(address, access)),
      );
      const step = firstStep(self.nodeId, handshakes);
      nodes.waitsFor = step.kind === 'wait' ? step.waitsFor : 'a leader of the metadata';
      unresponsive = config.join.filter((_, index) => handshakes[index] === null);
      if (round % ROUNDS_PER_WARNING === 2) {
        logger.warn({ waitsFor: nodes.waitsFor, unresponsive }, 'cannot join the cluster yet');
      }
      if (step.kind === 'bootstrap') bootstrap(context, step.clusterId, step.peers);
      if (step.kind === 'join') await tryToJoin(context, step, issue);
    }
    // Servers that bootstrap together with us may still need our handshake, so linger briefly.
    const isAwaited = state.current.membership === 'founding' && config.join.length > 1;
    if (isAwaited) await Promise.all([context.certificates.refresh(), clock.sleep(LINGER_MS)]);
  } finally {
    await listener.close();
  }
}

/** Waits for the next join round. Returns early once all unreachable servers open their ports. */
async function pause(context: ServerContext, unresponsive: readonly HostPort[]): Promise<void> {
  const { clock } = context;
  const endMs = clock.monotonicMs() + RETRY_MS;
  while (clock.monotonicMs() < endMs) {
    await clock.sleep(PROBE_INTERVAL_MS);
    const states = await Promise.all(
      unresponsive.map(({ host, port }) =>
        probePort({ host, port: port + PORT_OFFSETS.metadata }, RETRY_MS, context),
      ),
    );
    if (states.length > 0 && states.every((state) => state === 'responds')) return;
  }
}

async function handshakeWith(server: HostPort, access: RpcAccess): Promise<Handshake | null> {
  const address = { host: server.host, port: server.port + PORT_OFFSETS.metadata };
  try {
    return { ...(await fetchIdentity(address, access)), ...address };
  } catch (error) {
    if (hasCode(error, 'UNAVAILABLE')) return null;
    const reason = `the server at ${formatAddress(server)} has another cluster secret`;
    throw new StoreError('UNAUTHENTICATED', { reason }, error);
  }
}

function bootstrap(
  { config, state, logger }: ServerContext,
  clusterId: string,
  metadataPeers: MetadataPeer[],
): void {
  const { region, indexGroups, roles } = config;
  if (!roles.includes('metadata')) {
    throw invalidArgument(
      'a server without the metadata role cannot bootstrap a cluster',
      'name other servers with --join',
    );
  }
  state.change({
    membership: 'founding',
    cluster: { clusterId, region, indexGroups, metadataPeers },
  });
  logger.info({ clusterId }, 'bootstrapped a new cluster');
}

/** Tries to join an existing cluster. Changes nothing if that cluster is unavailable. */
async function tryToJoin(
  context: ServerContext,
  { clusterId, peers }: Exclude<FirstStep, { kind: 'wait' }>,
  issue: Issue,
): Promise<void> {
  const { config, state, logger } = context;
  const { name, zone, metadataId } = state.current;
  const tls = await issue({ clusterId, zone, role: 'admin', nodeId: name });
  const client = createMetadataClient({ ...context, peers, tls, clusterId });
  try {
    const response = await client.watch(
      { since: 0, waitMs: 0, withIdentities: false },
      { timeoutMs: 2_000 },
    );
    if (response.kind !== 'full') return;
    const { settings, nodes, metadataNodes } = response.map;
    if (metadataNodes.length === 0) return;
    requireFreeName(context, nodes);
    if (config.roles.some((role) => role === 'storage' || role === 'metadata')) {
      await client.root('AddZone', { zone });
    }
    // Store the index group count at bootstrap, not the current one: restoring an older backup can
    // lower the count again.
    const { region, foundedIndexGroups: indexGroups = settings.indexGroups } = settings;
    state.change({
      membership: metadataNodes.some(({ nodeId }) => nodeId === metadataId) ? 'founding' : 'none',
      cluster: { clusterId, region, indexGroups, metadataPeers: contactsOf(metadataNodes) },
    });
    logger.info({ clusterId }, 'joined the cluster');
  } catch (error) {
    if (!hasCode(error, 'UNAVAILABLE', 'TIMEOUT', 'OUTCOME_UNKNOWN', 'OVERLOADED')) throw error;
  } finally {
    await client.close();
  }
}

/** Throws if another server has our name: the two would declare each other's disks lost. */
function requireFreeName(
  { config, state }: ServerContext,
  nodes: ClusterMapDocument['nodes'],
): void {
  const { name, zone } = state.current;
  const namesake = nodes.find(({ nodeId }) => nodeId === name);
  if (namesake === undefined) return;
  const isHere =
    namesake.host === config.host && namesake.rpcPort === config.port + PORT_OFFSETS.storage;
  if (namesake.zone === zone && (isHere || namesake.state === 'down')) return;
  throw invalidArgument(
    `the server at ${namesake.host} in zone ${namesake.zone} has the name ${name}`,
    'choose another name with --name',
  );
}
