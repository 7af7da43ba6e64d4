import {
  formatAddress,
  isPortFree,
  loadSources,
  startAdminServer,
  startService,
  StoreError,
} from '@azimuth/common';
import type { ConfigSources, Network, Service } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import { adminIdentityOf } from './admin-settings';
import { AdminTunnels } from './admin/admin-tunnels';
import { openSession } from './admin/open-cluster';
import { adoptRootKey } from './adopt-root-key';
import { checkProcessor } from './check-processor';
import { createSecret, hasStoredSecret, refuseExposedSecret, requireKeys } from './cluster-secret';
import { findCluster } from './joining/find-cluster';
import { formerClusterRoute } from './joining/former-cluster';
import { NodeSet } from './node-set';
import { openState, readDirectories } from './open-state';
import { ServerCertificates } from './server-certificates';
import { parseServerConfig, PORT_OFFSETS } from './server-config';
import type { ServerConfig } from './server-config';
import type { ServerContext } from './server-context';
import { diskPaths, readDisks, requireOwnDisks } from './server-disks';
import { ServerRoles } from './server-roles';
import { checkSettings } from './settings/check-settings';
import { inputsOf, logWarnings, resolveSettings } from './settings/resolve-settings';
import type { Settings } from './settings/resolve-settings';
import { planStartup } from './startup-plan';
import type { StartupPlan } from './startup-plan';
import { isStaticNode, startStaticNodes } from './static-node';
import { launcherOf } from './workers/worker-process';
import type { WorkerCommand } from './workers/worker-process';

export interface RunningServer extends Service {
  /** The S3 URL. This and the next three fields are empty for a node run by `azimuth ROLE`. */
  readonly endpoint: string;
  readonly region: string;
  readonly accessKey: string;
  readonly secretKey: string;
  /** Returns what the server waits for; null when it is ready. */
  whyNotReady(): string | null;
}

/**
 * Runs all that one machine needs. Resolves when its ports are open. An empty data directory
 * bootstraps a cluster, or joins the one that the setting `join` names.
 *
 * @param workerCommand how to start worker processes. Without it, everything runs in this process.
 * @throws StoreError INVALID_ARGUMENT for wrong settings, or a directory that is missing or another
 *   server's; UNAUTHENTICATED for a wrong cluster secret; UNAVAILABLE for a port that is in use;
 *   ALREADY_EXISTS when this server is running at another address.
 */
export async function runServer(
  configSources: ConfigSources,
  host: Host,
  workerCommand?: WorkerCommand,
): Promise<RunningServer> {
  const { files } = host;
  const sources = loadSources(configSources, files);
  if (isStaticNode(sources, host)) return startStaticNodes(sources, host);
  const config = parseServerConfig(sources, host);
  const launch =
    workerCommand && config.workers > 1 ? launcherOf(workerCommand, sources.env) : null;
  const settings = await resolveSettings(sources, files, config.roles, config);
  await checkSettings(config, settings, files);
  const ports = portsOf(config, settings);
  await requireFreePorts(host.network, config, Object.values(ports));
  const found = readDirectories(files, config, await readDisks(diskPaths(config), host));
  // Refuse a build too old for the stored metadata now, before a replica replays part of its log.
  const { requireApplyVersion } = await import('@azimuth/catalog');
  requireApplyVersion(found.state?.applyVersion);
  const plan = planStartup(config, found);
  const { disks } = found;
  const isNewSecret = config.clusterSecret.length === 0 && !hasStoredSecret(files, config.data);
  const context = { ...openContext(config, host, plan), settings, launch, disks };
  const { keys, state, nodes, logger } = context;
  checkProcessor(logger);
  logWarnings(logger, settings.warnings);
  const endpoints = nodes.endpoints();
  const conditions = { ...endpoints.conditions, ...(isNewSecret && formerClusterRoute(context)) };
  const listen = { host: config.listenHost, port: ports.admin };
  return startService(async (onClose) => {
    const tunnels = adminTunnelsOf(context);
    const admin = await startAdminServer(
      { ...endpoints, conditions, onConnect: tunnels.accept },
      listen,
      host,
    );
    onClose(() => admin.close());
    let started: ServerRoles | null = null;
    onClose(() => started?.stop() ?? nodes.close());
    onClose(() => tunnels.close());
    if (state.current.cluster === null) await findCluster(context);
    await context.certificates.refresh();
    // Check the disks again: the server may have joined a cluster that they do not belong to.
    requireOwnDisks(config, state.current, disks.found, disks.unread);
    const roles = new ServerRoles(context);
    await roles.start(isNewSecret);
    started = roles;
    const stopped = new AbortController();
    const running = Promise.all([
      roles.supervise(stopped.signal),
      adoptRootKey(context, stopped.signal),
    ]);
    running.catch((error: unknown) => {
      if (stopped.signal.aborted) return;
      context.logger.error({ error }, 'the supervision of the roles has failed; exiting');
      host.process.exit(1);
    });
    onClose(() => {
      stopped.abort();
      return running;
    });
    return {
      endpoint: `http://${formatAddress({ host: config.host, port: ports.s3 })}`,
      region: state.cluster.region,
      accessKey: keys.accessKey,
      secretKey: keys.secretKey,
      whyNotReady: () => nodes.whyNotReady(),
      reload: () => nodes.reload(),
    };
  });
}

function openContext(
  config: ServerConfig,
  host: Host,
  plan: StartupPlan,
): Omit<ServerContext, 'settings' | 'launch' | 'disks'> {
  const { files, random } = host;
  refuseExposedSecret(files, config);
  files.mkdirSync(config.data, { recursive: true, mode: 0o700 });
  if (config.join.length === 0 && plan.kind === 'initialize') createSecret(files, config, random);
  const keys = requireKeys(files, config);
  const state = openState(host, config, plan, keys.rootKey);
  const { name: nodeId, zone } = state.current;
  const logger = host.process.createLogger(config.logLevel, { role: 'server', nodeId, zone });
  const certificates = new ServerCertificates({ ...host, config, keys, state });
  return { ...host, config, keys, state, certificates, nodes: new NodeSet(host), logger };
}

function adminTunnelsOf(context: ServerContext): AdminTunnels {
  const { config, keys, state, nodes } = context;
  return new AdminTunnels({
    ...context,
    adminKey: keys.adminKey,
    identity() {
      const { cluster, name } = state.current;
      return (
        cluster && { clusterId: cluster.clusterId, name, isReady: nodes.whyNotReady() === null }
      );
    },
    openSession: async (sourceIp) =>
      openSession(
        adminIdentityOf(context.certificates.current, config.data, state.cluster, keys),
        context,
        sourceIp,
      ),
  });
}

/** A server's ports. Peers derive them from `port`, so only S3 and console can be overridden. */
function portsOf({ port }: ServerConfig, settings: Settings) {
  const gateway = inputsOf(settings, 'gateway');
  return {
    s3: Number(gateway['httpPort']),
    metadata: port + PORT_OFFSETS.metadata,
    storage: port + PORT_OFFSETS.storage,
    shards: port + PORT_OFFSETS.shards,
    admin: port + PORT_OFFSETS.admin,
    console: Number(gateway['consolePort']),
  };
}

/** Checks all ports before anything is written, also those that the server needs only later. */
async function requireFreePorts(
  network: Network,
  { listenHost, port }: ServerConfig,
  ports: readonly number[],
): Promise<void> {
  for (const each of ports) {
    if (await isPortFree(network, listenHost, each)) continue;
    throw new StoreError('UNAVAILABLE', {
      reason: `cannot listen on ${formatAddress({ host: listenHost, port: each })}`,
      hint: `a server needs the ports ${port} to ${port + PORT_OFFSETS.console}; see --port and --host`,
    });
  }
}
