import { resolve } from 'node:path';

import { formatRootKey, StoreError } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';

import { hostIdentitiesOf } from './admin-settings';
import { hasLog, metadataDirectory } from './joining/replica-directory';
import { startRole } from './roles';
import type { NodeRole } from './roles';
import { identityOf, tlsOfRole } from './server-certificates';
import { PORT_OFFSETS } from './server-config';
import { ownPeer } from './server-context';
import type { ServerContext } from './server-context';
import { diskPaths, missingDisks } from './server-disks';
import { inputsOf } from './settings/resolve-settings';
import type { ManagedSettings } from './settings/settings-schema';
import { startInWorkers } from './workers/start-workers';

/** Starts the node of one role, in this process or in workers. */
export function startNode(context: ServerContext, role: NodeRole): Promise<void> {
  const { config, nodes, launch } = context;
  const { data } = config;
  const identity = {
    tls: tlsOfRole(context.certificates.current, role),
    adminTls: tlsOfRole(context.certificates.current, 'admin'),
    data,
  };
  const sourcesOf = (isReplacement: boolean): ConfigSources => {
    // A metadata worker restarted without its log could bootstrap a cluster or vote twice.
    if (isReplacement && role === 'metadata' && !hasLog(context.files, data))
      throw new StoreError('UNAVAILABLE', { reason: `the Raft log in ${data} is gone` });
    return settingsOf(context, role);
  };
  return nodes.start(role, role, hostIdentitiesOf(context.files, identity), (host) =>
    launch === null
      ? startRole(role, sourcesOf(false), host)
      : startInWorkers(context, { role, identity, sourcesOf, launch }, host),
  );
}

/** A node's settings: those configured for its role, plus this server's identity and peers. */
function settingsOf(context: ServerContext, role: NodeRole): ConfigSources {
  const { settings, config, keys, state } = context;
  const self = ownPeer(context);
  const managed: ManagedSettings = {
    ...state.cluster,
    ...identityOf(state, role),
    // This server may have another address than at its last startup.
    metadataPeers: state.cluster.metadataPeers.map((peer) =>
      peer.nodeId === self.nodeId ? self : peer,
    ),
    host: config.host,
    listenHost: config.listenHost,
    rootKey: formatRootKey(keys.rootKey),
    ...roleSettings(context, role),
  };
  return { flags: { ...inputsOf(settings, role), ...managed } };
}

function roleSettings(context: ServerContext, role: NodeRole): ManagedSettings {
  const { config, keys, state } = context;
  const { data, port } = config;
  switch (role) {
    case 'metadata':
      return {
        rpcPort: port + PORT_OFFSETS.metadata,
        dataDirectory: metadataDirectory(data),
        whenEmpty: state.current.membership === 'founding' ? 'bootstrap' : 'join',
        zones: [...new Set(state.cluster.metadataPeers.map(({ zone }) => zone))],
      };
    case 'storage':
      return {
        rpcPort: port + PORT_OFFSETS.storage,
        bulkPort: port + PORT_OFFSETS.shards,
        diskPaths: diskPaths(config),
        usedDiskPaths: diskPaths(config).filter((path) => isUsed(context, resolve(path))),
      };
    case 'gateway':
      return { accessKey: keys.accessKey, secretKey: keys.secretKey };
    case 'curator':
    case 'replication':
      return {};
  }
}

function isUsed({ disks: { found, unread }, state }: ServerContext, path: string): boolean {
  // `found` lists the disks as of process startup, so add those that were formatted since.
  const known = [...found, ...missingDisks(state.current.disks, found)];
  return unread.has(path) || known.some((disk) => disk.path === path);
}
