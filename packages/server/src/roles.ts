import type { ConfigSources, Service } from '@azimuth/common';
import type { NodeHost } from '@azimuth/runtime';

/** The node roles in startup order. Each role depends on those before it. */
export const ROLES = ['metadata', 'storage', 'gateway', 'curator', 'replication'] as const;
export type NodeRole = (typeof ROLES)[number];

/** Starts one node. Loads only the packages that its role needs. */
export async function startRole(
  role: NodeRole,
  sources: ConfigSources,
  host: NodeHost,
): Promise<Service> {
  switch (role) {
    case 'metadata':
      return (await import('@azimuth/metadata-raft')).runMetadata(sources, host);
    case 'storage':
      return (await import('@azimuth/storage-node')).runStorage(sources, host);
    case 'gateway':
      return (await import('@azimuth/gateway')).runGateway(sources, host);
    case 'curator':
      return (await import('@azimuth/curator')).runCurator(sources, host);
    case 'replication':
      return (await import('@azimuth/replication-worker')).runReplication(
        sources,
        host,
        (await import('@azimuth/iam')).replicationKeyGuard,
      );
  }
}
