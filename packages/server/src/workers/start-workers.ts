import { startService, throwUncaught } from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';
import type { NodeHost } from '@azimuth/runtime';

import type { NodeIdentity } from '../node-identity';
import type { NodeRole } from '../roles';
import type { ServerContext } from '../server-context';
import { diskPaths } from '../server-disks';
import { openDisksInWorkers } from './disk-workers';
import {
  DISK_LIMITS,
  diskSettingsOfWorker,
  divideLimits,
  GATEWAY_LIMITS,
  splitWorkers,
} from './worker-plan';
import { WorkerPool } from './worker-pool';
import type { WorkerPoolOptions } from './worker-pool';
import type { Launch } from './worker-process';

export interface NodeInWorkers {
  readonly role: NodeRole;
  readonly identity: NodeIdentity;
  /** Returns the settings for a worker that is starting. Throws to prevent the start. */
  readonly sourcesOf: (isReplacement: boolean) => ConfigSources;
  readonly launch: Launch;
}

/** Runs one server role, such as the gateway, in child processes that act as a single service. */
export function startInWorkers(
  context: ServerContext,
  node: NodeInWorkers,
  host: NodeHost,
): Promise<Service> {
  if (node.role === 'storage') return startStorage(context, node, host);
  return startService(async (onClose) => {
    const { count, shares } =
      node.role === 'gateway' ? await planGateways(context, node) : { count: 1, shares: {} };
    const pool = new WorkerPool({
      ...poolOptionsOf(context, node),
      count,
      specOf: (_index, isReplacement) => specOf(node, isReplacement, shares),
    });
    await pool.start();
    const admin = await host.serveAdmin(pool, { ...context.config, adminPort: 0 });
    onClose(() => admin.close());
    onClose(() => pool.close());
    for (const { call } of node.role === 'metadata' ? pool.workers : []) {
      const { metadataId } = context.state.current;
      host.local.metadata.set(metadataId, (body, caller) =>
        call('callMetadata', metadataId, body, caller),
      );
      onClose(() => host.local.metadata.delete(metadataId));
    }
    return { reload: () => pool.reload() };
  });
}

async function planGateways(context: ServerContext, node: NodeInWorkers) {
  const { defaultBodyMemoryBytes, parseGatewayConfig } = await import('@azimuth/gateway');
  const sources = node.sourcesOf(false);
  const settings = parseGatewayConfig(sources, context);
  const count = splitOf(context).gateway;
  // The default is capped per process, so derive it from one worker's share of the memory.
  const defaultShareMin = defaultBodyMemoryBytes(
    context.process.usableMachine().memoryBytes / count,
  );
  const bodyMemoryBytes = { ...GATEWAY_LIMITS.bodyMemoryBytes, defaultShareMin };
  const limits = { ...GATEWAY_LIMITS, bodyMemoryBytes };
  return divideLimits(count, limits, settings, Object.keys(sources.flags ?? {}));
}

/** Starts the storage node in this process, with its disks in worker processes. */
async function startStorage(
  context: ServerContext,
  node: NodeInWorkers,
  host: NodeHost,
): Promise<Service> {
  const { runStorage } = await import('@azimuth/storage-node');
  const sources = node.sourcesOf(false);
  return runStorage(sources, host, (settings, { secret }) => {
    const given = Object.keys(sources.flags ?? {});
    const { count, shares } = divideLimits(splitOf(context).storage, DISK_LIMITS, settings, given);
    const options: WorkerPoolOptions = {
      ...poolOptionsOf(context, node),
      count,
      specOf: (index, isReopened) => ({
        ...specOf(node, isReopened, {
          ...shares,
          ...diskSettingsOfWorker(settings, { index, count, isReopened }),
        }),
        sessionSecret: secret,
      }),
    };
    return openDisksInWorkers(options, settings.bulkPort);
  });
}

function splitOf({ config }: ServerContext): ReturnType<typeof splitWorkers> {
  return splitWorkers(config.workers, diskPaths(config).length, config.roles.includes('gateway'));
}

function poolOptionsOf({ nodes, clock, logger }: ServerContext, { role, launch }: NodeInWorkers) {
  const onFatal = (error: unknown): void =>
    throwUncaught(new Error(`the ${role} node cannot start again: ${String(error)}`));
  return { role, launch, local: nodes.local, onFatal, clock, logger };
}

function specOf({ identity, sourcesOf }: NodeInWorkers, isReplacement: boolean, settings: object) {
  return { identity, sources: { flags: { ...sourcesOf(isReplacement).flags, ...settings } } };
}
