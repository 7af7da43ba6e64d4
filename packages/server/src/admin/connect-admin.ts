import type { AdminCaller } from '@azimuth/admin';
import {
  invalidArgument,
  parseAddress,
  parseConfig,
  required,
  silentLogger,
} from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import type { AdminSettings } from '../admin-settings';
import { adminKeyOf } from '../cluster-secret';
import { DEFAULT_PORT, PORT_OFFSETS, serverConfigSchema } from '../server-config';
import { openSession } from './open-cluster';
import { openTunnel } from './open-tunnel';

/** The scheme of an endpoint that takes the cluster secret instead of an access key. */
export const SERVER_SCHEME = 'azimuth://';

/**
 * Connects to the admin API of one of the `candidates`, preferring a server that is ready. If none
 * accepts an admin session, this process runs the operations itself, with the same auditing.
 */
export async function connectAdmin(
  candidates: readonly AdminSettings[],
  host: Host,
): Promise<AdminCaller> {
  let chosen: AdminCaller | undefined;
  for (const { server, clusterId } of candidates) {
    const tunnel =
      server && (await openTunnel(server.address, server.adminKey, host).catch(() => null));
    // Another server with the same secret may have taken over the address.
    const isExpected = tunnel?.clusterId === clusterId && tunnel.name === server?.name;
    if (!isExpected || tunnel.isFull) {
      await tunnel?.close();
      continue;
    }
    await chosen?.close();
    chosen = tunnel;
    if (tunnel.isReady) break;
  }
  return (
    chosen ??
    openSession(required(candidates[0], 'admin settings'), { ...host, logger: silentLogger })
  );
}

/**
 * Connects to the admin API at `azimuth://HOST[:PORT]`, where PORT is the S3 port of the server.
 *
 * @throws StoreError INVALID_ARGUMENT without a cluster secret in `sources`; as `openTunnel`
 */
export function connectServer(
  url: string,
  sources: ConfigSources,
  host: Host,
): Promise<AdminCaller> {
  const server = parseAddress(url.slice(SERVER_SCHEME.length), DEFAULT_PORT);
  if (server === null) throw invalidArgument(`${url} is not ${SERVER_SCHEME}HOST[:PORT]`);
  const { clusterSecret } = parseConfig(
    serverConfigSchema.pick({ clusterSecret: true }),
    sources,
    host.files,
  );
  if (clusterSecret.length === 0)
    throw invalidArgument(`${url} needs the cluster secret`, 'set AZIMUTH_CLUSTER_SECRET');
  const address = { host: server.host, port: server.port + PORT_OFFSETS.admin };
  return openTunnel(address, adminKeyOf(clusterSecret), host);
}
