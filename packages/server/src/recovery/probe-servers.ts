/** Network checks that precede an offline command on a stopped server's files. */
import { StorageStubs } from '@azimuth/cluster-client';
import { formatAddress, hasCode, isPortFree, mapLimited, StoreError } from '@azimuth/common';
import type { HostPort } from '@azimuth/common';
import { fetchIdentity } from '@azimuth/rpc';
import type { PeerIdentity, RpcAccess } from '@azimuth/rpc';
import type { Host } from '@azimuth/runtime';

import { requireKeys } from '../cluster-secret';
import { openIssuer } from '../server-certificates';
import { PORT_OFFSETS } from '../server-config';
import type { ServerConfig } from '../server-config';
import { knownMetadataNodes } from '../server-state';
import type { ClusterMember, ServerState } from '../server-state';

const SERVERS_IN_PARALLEL = 16;
const HEALTH_TIMEOUT_MS = 5_000;

export interface ServerProbe {
  /** The S3 addresses that were probed, as HOST:PORT. */
  readonly asked: readonly string[];
  /** The metadata nodes that still run, including hung ones, each as "NODE at ADDRESS". */
  readonly metadataNodes: readonly string[];
  /** The highest recovery epoch (raised by each disaster recovery) seen by a storage node. */
  readonly recoveryEpoch: number;
}

/** Checks that the server is not running on this machine. @throws StoreError UNAVAILABLE */
export async function requireStopped(
  state: Pick<ServerState, 'address'> | null,
  { network }: Host,
): Promise<void> {
  const { host, port } = state?.address ?? {};
  if (host === undefined || port === undefined) return;
  // Binding port 0 tests that the address is local; binding the admin port, that it is unused.
  if (
    !(await isPortFree(network, host, 0)) ||
    (await isPortFree(network, host, port + PORT_OFFSETS.admin))
  )
    return;
  throw new StoreError('UNAVAILABLE', { reason: 'the server is running', hint: 'stop it first' });
}

/**
 * Probes the known metadata servers and those of `--join`. Returns the metadata nodes that still
 * run, and the highest recovery epoch (raised by each disaster recovery) that the servers report.
 *
 * @throws StoreError UNAUTHENTICATED if one has another cluster secret, as it may still be healthy
 */
export async function probeServers(
  config: ServerConfig,
  state: ClusterMember,
  host: Host,
): Promise<ServerProbe> {
  const { name, zone, address } = state;
  const { clusterId } = state.cluster;
  const issue = await openIssuer(requireKeys(host.files, config), host);
  const tls = await issue({ clusterId, zone, role: 'admin', nodeId: name });
  const caller = { rpc: host.rpc, tls, clusterId };
  const known = [
    ...knownMetadataNodes(state).map(({ host, port }) => ({
      host,
      port: port - PORT_OFFSETS.metadata,
    })),
    ...config.join,
    ...(address === null ? [] : [address]),
  ];
  const servers = new Map(known.map((server) => [formatAddress(server), server]));
  const responses = await mapLimited([...servers], SERVERS_IN_PARALLEL, async ([label, server]) => {
    const [metadata, recoveryEpoch] = await Promise.all([
      identityAt(server, PORT_OFFSETS.metadata, caller),
      recoveryEpochAt(server, caller),
    ]);
    const node = metadata === 'frozen' ? 'a frozen process' : metadata?.nodeId;
    return { nodes: node === undefined ? [] : [`${node} at ${label}`], recoveryEpoch };
  });
  return {
    asked: [...servers.keys()],
    metadataNodes: responses.flatMap(({ nodes }) => nodes),
    recoveryEpoch: Math.max(0, ...responses.map(({ recoveryEpoch }) => recoveryEpoch)),
  };
}

/** Asks who listens at `port + offset`. Null if no node of our cluster, `frozen` if it hangs. */
async function identityAt(
  { host, port }: HostPort,
  offset: number,
  caller: RpcAccess,
): Promise<PeerIdentity | 'frozen' | null> {
  try {
    const identity = await fetchIdentity({ host, port: port + offset }, caller);
    return identity.clusterId === caller.clusterId ? identity : null;
  } catch (error) {
    if (hasCode(error, 'UNAVAILABLE')) return error.detail['isFrozen'] === true ? 'frozen' : null;
    const reason = `the server at ${formatAddress({ host, port })} has another cluster secret`;
    const hint = 'check AZIMUTH_CLUSTER_SECRET, or stop that server';
    throw new StoreError('UNAUTHENTICATED', { reason, hint }, error);
  }
}

async function recoveryEpochAt(server: HostPort, caller: RpcAccess): Promise<number> {
  // Ignore TLS errors: `azimuth backup serve`, which uses another CA, may be on the storage port.
  const identity = await identityAt(server, PORT_OFFSETS.storage, caller).catch(() => null);
  if (identity === null || identity === 'frozen') return 0;
  const rpcPort = server.port + PORT_OFFSETS.storage;
  const stubs = new StorageStubs(caller);
  const stub = stubs.of({ nodeId: identity.nodeId, incarnation: '', host: server.host, rpcPort });
  const health = await stub
    .call('GetHealth', {}, { timeoutMs: HEALTH_TIMEOUT_MS })
    .finally(() => stubs.close());
  return health.recoveryEpoch;
}
