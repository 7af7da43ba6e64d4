import type { Logger, MetadataPeer } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import type { ClusterKeys } from './cluster-secret';
import type { NodeSet } from './node-set';
import type { ServerCertificates } from './server-certificates';
import { PORT_OFFSETS } from './server-config';
import type { ServerConfig } from './server-config';
import type { ServerDisks } from './server-disks';
import type { StateFile } from './server-state';
import type { Settings } from './settings/resolve-settings';
import type { Launch } from './workers/worker-process';

export interface ServerContext extends Host {
  readonly settings: Settings;
  readonly config: ServerConfig;
  readonly keys: ClusterKeys;
  readonly state: StateFile;
  readonly certificates: ServerCertificates;
  readonly nodes: NodeSet;
  /** What the server found on its disks before it wrote anything. */
  readonly disks: ServerDisks;
  /** Spawns a worker process. Null for a single-process server. */
  readonly launch: Launch | null;
  readonly logger: Logger;
}

/** The id, zone and address of this server's metadata node, even if it runs none now. */
export function ownPeer({ state, config }: ServerContext): MetadataPeer {
  const { metadataId: nodeId, zone } = state.current;
  return { nodeId, zone, host: config.host, port: config.port + PORT_OFFSETS.metadata };
}
