import { formatRootKey } from '@azimuth/common';

import { serverFaultsOf } from './admin-settings';
import { metadataDirectory } from './joining/replica-directory';
import type { NodeRole } from './roles';
import { identityOf, tlsOfRole } from './server-certificates';
import { PORT_OFFSETS } from './server-config';
import { ownPeer } from './server-context';
import type { ServerContext } from './server-context';
import { diskPaths } from './server-disks';

/** Starts the node of one role. Settings that the server does not decide come from its sources. */
export function startNode(context: ServerContext, role: NodeRole): Promise<void> {
  const { sources, config, keys, state, nodes } = context;
  const self = ownPeer(context);
  const flags = {
    ...sources.flags,
    ...state.cluster,
    ...identityOf(state, role),
    // This server may have another address than at its last start.
    metadataPeers: state.cluster.metadataPeers.map((peer) =>
      peer.nodeId === self.nodeId ? self : peer,
    ),
    host: config.host,
    listenHost: config.listenHost,
    adminPort: 0,
    rootKey: formatRootKey(keys.rootKey),
    ...roleSettings(context, role),
  };
  const { data } = config;
  const admin = { tls: tlsOfRole(data, keys, 'admin'), serverFaults: () => serverFaultsOf(data) };
  return nodes.start(
    role,
    role,
    { ...sources, flags },
    { tls: tlsOfRole(data, keys, role), admin },
  );
}

function roleSettings({ config, keys, state }: ServerContext, role: NodeRole): object {
  const { data, port, disks } = config;
  switch (role) {
    case 'metadata':
      return {
        rpcPort: port + PORT_OFFSETS.metadata,
        dataDirectory: metadataDirectory(data),
        whenEmpty: state.current.membership === 'founding' ? 'bootstrap' : 'join',
        zones: [...new Set(state.cluster.metadataPeers.map(({ zone }) => zone))],
        canGrow: true,
        // The default fits three servers like this one.
        erasureProfile: config.profile ?? (disks.length < 2 ? { k: 2, m: 1 } : { k: 4, m: 2 }),
      };
    case 'storage':
      return {
        rpcPort: port + PORT_OFFSETS.storage,
        bulkPort: port + PORT_OFFSETS.shards,
        diskPaths: diskPaths(config),
      };
    case 'gateway':
      return {
        httpPort: port,
        consolePort: port + PORT_OFFSETS.console,
        accessKey: keys.accessKey,
        secretKey: keys.secretKey,
      };
    case 'curator':
    case 'replication':
      return {};
  }
}
