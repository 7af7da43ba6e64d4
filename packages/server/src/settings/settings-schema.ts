/** The schema of all settings: the server's at the top level, and a section for each role. */
import { KEY_SERVER_SHAPE } from '@azimuth/cluster-client';
import { NODE_CONFIG_SHAPE, parseConfig } from '@azimuth/common';
import type { ConfigSources, FileSystem } from '@azimuth/common';
import * as z from 'zod';

import type { NodeRole } from '../roles';
import { PORT_OFFSETS, serverConfigSchema } from '../server-config';
import type { ServerConfig } from '../server-config';

/** One setting of the schema. */
export interface SettingDefinition {
  /** The full name, such as `storage.scrubPeriodMs`. */
  readonly name: string;
  /** The role whose section holds the setting; null at the top level. */
  readonly section: NodeRole | null;
  /** The name within the section, which is also the name in release 1.0. */
  readonly key: string;
  readonly field: z.ZodType;
}

/**
 * The settings of roles that a server manages, each with the top-level setting that it follows.
 * Only a static node takes them from the operator.
 */
const MANAGED = {
  clusterId: 'join',
  metadataPeers: 'join',
  whenEmpty: 'join',
  zones: 'join',
  nodeId: 'name',
  zone: 'zone',
  region: 'region',
  indexGroups: 'indexGroups',
  host: 'host',
  listenHost: 'listenHost',
  adminPort: 'port',
  rpcPort: 'port',
  bulkPort: 'port',
  tlsDirectory: 'clusterSecret',
  rootKey: 'rootKey',
  accessKey: 'accessKey',
  secretKey: 'secretKey',
  dataDirectory: 'data',
  diskPaths: 'disks',
  usedDiskPaths: 'disks',
  diskSharers: 'disks',
} satisfies Record<string, keyof ServerConfig>;

/** The role settings that a server may set itself. Any other would override the operator. */
export type ManagedSettings = Partial<Record<keyof typeof MANAGED, unknown>>;

/** Returns all setting definitions. Imports the role packages lazily, as few commands need them. */
export async function loadSchema(): Promise<SettingDefinition[]> {
  return [
    ...define(null, serverConfigSchema),
    ...define('metadata', (await import('@azimuth/metadata-raft')).metadataConfigSchema),
    ...define('storage', (await import('@azimuth/storage-node')).storageConfigSchema),
    ...define('gateway', (await import('@azimuth/gateway')).gatewayConfigSchema),
    ...define('curator', (await import('@azimuth/curator')).curatorConfigSchema),
    ...define('replication', (await import('@azimuth/replication-worker')).replicationConfigSchema),
  ];
}

function define(section: NodeRole | null, schema: { shape: Record<string, z.ZodType> }) {
  return Object.entries(schema.shape).map(([key, field]) => {
    const name = section === null ? key : `${section}.${key}`;
    return { name, section, key, field };
  });
}

/** For a setting that a server manages, returns the top-level setting that it follows. */
export function managedBy({ section, key }: SettingDefinition): string | undefined {
  const sources: Partial<Record<string, string>> = MANAGED;
  return section === null ? undefined : sources[key];
}

/** True for a key that means the same in every section that has it. */
export function isShared(key: string): boolean {
  return key in NODE_CONFIG_SHAPE || key in KEY_SERVER_SHAPE;
}

/**
 * The defaults that follow from the top level, by full name. Release 1.0 ignored these settings,
 * so only their full names set them: an upgrade must not move a port.
 */
export function derivedDefaults({ port, profile, disks }: ServerConfig): Record<string, unknown> {
  return {
    'gateway.httpPort': port,
    'gateway.consolePort': port + PORT_OFFSETS.console,
    'metadata.canGrow': true,
    // The default profile fits a cluster of three servers with this many disks each.
    'metadata.erasureProfile': profile ?? (disks.length < 2 ? { k: 2, m: 1 } : { k: 4, m: 2 }),
  };
}

/** Returns the setting `buckets`, for a launcher of servers. @throws StoreError INVALID_ARGUMENT */
export async function requireBucketNames(
  files: FileSystem,
  sources: ConfigSources,
): Promise<readonly string[]> {
  const { buckets } = parseConfig(z.object({ buckets: z.unknown().optional() }), sources, files);
  if (buckets === undefined) return [];
  const { gatewayConfigSchema } = await import('@azimuth/gateway');
  return parseConfig(gatewayConfigSchema.pick({ buckets: true }), sources, files).buckets;
}
