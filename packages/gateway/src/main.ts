import { createDataPath, watchLeaders } from '@azimuth/cluster-client';
import type { ClusterView, ErasureDataPath, LeaderWatch } from '@azimuth/cluster-client';
import { requireStrongCredentials, StoreError } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import { createCodec } from '@azimuth/erasure';
import { connectCluster, runNode } from '@azimuth/runtime';
import type { NodeHost, NodeRuntime } from '@azimuth/runtime';
import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';

import { openAdminAccess } from './admin-access';
import { CorruptionReporter } from './corruption-reporter';
import { parseGatewayConfig } from './gateway-config';
import type { GatewayConfig } from './gateway-config';
import { startGateway } from './gateway-service';
import type { GatewayParts, GatewayService } from './gateway-service';
import { ErrorBoundary } from './http/error-boundary';
import { transfersMax } from './machine-limits';

const RECOMMENDED_DESCRIPTORS_MIN = 8_192;

/**
 * Runs a gateway until `close`.
 *
 * @throws StoreError INVALID_ARGUMENT when a setting is missing, wrong or a weak secret.
 */
export async function runGateway(
  sources: ConfigSources,
  nodeHost: NodeHost,
): Promise<GatewayService> {
  const config = parseGatewayConfig(sources, nodeHost.host);
  requireStrongCredentials(config.accessKey, config.secretKey);
  if (config.rootKey === undefined) {
    throw new StoreError('INVALID_ARGUMENT', {
      reason: 'the setting rootKey is missing, so secrets cannot be encrypted or decrypted',
      hint: 'see docs/operations/encryption.md',
    });
  }
  return runNode('gateway', config, nodeHost, async (_, runtime) => {
    const gateway = await startGateway(config, openParts(config, runtime), nodeHost);
    runtime.onClose(() => gateway.close());
    return gateway;
  });
}

/** Opens the gateway's cluster clients and data path. They close with the node. */
function openParts(config: GatewayConfig, runtime: NodeRuntime): GatewayParts {
  const { logger, registry, siblings, listen, onClose } = runtime;
  const boundary = new ErrorBoundary(logger, registry);
  const clock = boundary.guardTimers(runtime.clock);
  const clients = connectCluster(config, { ...runtime, clock }, { withIdentities: true });
  const leaders = watchLeaders(clients);
  onClose(() => leaders.close());
  const reporter = new CorruptionReporter(clients);
  onClose(() => reporter.close());
  const descriptors = runtime.process.descriptorLimit();
  if (descriptors < RECOMMENDED_DESCRIPTORS_MIN) {
    const fields = { descriptors, transfersMax: transfersMax(descriptors) };
    logger.warn(fields, 'the descriptor limit allows few parallel transfers; raise it to 65536');
  }
  const dataPath = createDataPath({
    ...clients,
    codec: createCodec({ arenaBytes: config.bodyMemoryBytes }),
    transfersMax: transfersMax(descriptors),
    zone: config.zone,
    onShardDamaged: (blob, shardIndex) => reporter.report(blob, shardIndex),
  });
  // Let deletions of uncommitted blobs finish before the storage clients close.
  onClose(() => dataPath.idle());
  registerGauges(registry, dataPath, { view: clients.view, leaders });
  const admin = openAdminAccess(config, { ...runtime, clock }, clients.view);
  onClose(() => admin?.close());
  return { ...clients, siblings, listen, leaders, dataPath, boundary, admin };
}

function registerGauges(
  registry: Registry,
  dataPath: ErasureDataPath,
  { view, leaders }: { readonly view: ClusterView; readonly leaders: LeaderWatch },
): void {
  new Gauge({
    name: 'azimuth_gateway_body_memory_bytes',
    help: 'Memory used by the bodies of current requests.',
    labelNames: ['direction'],
    registers: [registry],
    collect() {
      const { writing, reading } = dataPath.memoryBytes();
      this.set({ direction: 'write' }, writing);
      this.set({ direction: 'read' }, reading);
    },
  });
  new Gauge({
    name: 'azimuth_gateway_uploads_waiting',
    help: 'Uploads that wait for admission, because memory or descriptors are in use.',
    registers: [registry],
    collect() {
      this.set(dataPath.waitingUploads());
    },
  });
  new Counter({
    name: 'azimuth_gateway_shard_reads_total',
    help: 'Reads of shards: needed, hedged beside slow ones, probes, replacements of failed ones.',
    labelNames: ['kind'],
    registers: [registry],
    collect() {
      this.reset();
      const counts: Record<string, number> = { ...dataPath.readCounts() };
      for (const [kind, count] of Object.entries(counts)) this.inc({ kind }, count);
    },
  });
  new Gauge({
    name: 'azimuth_gateway_cluster_view_age_seconds',
    help: 'Seconds since the root leader last confirmed the cluster map of this gateway.',
    aggregator: 'max',
    registers: [registry],
    collect() {
      this.set(Math.min(view.ageMs(), Number.MAX_SAFE_INTEGER) / 1000);
    },
  });
  new Gauge({
    name: 'azimuth_gateway_leader_silence_seconds',
    help: 'Longest time since a Raft leader responded to this gateway, while others can reach it.',
    aggregator: 'max',
    registers: [registry],
    collect() {
      this.set(leaders.unresponsiveMs() / 1000);
    },
  });
}
