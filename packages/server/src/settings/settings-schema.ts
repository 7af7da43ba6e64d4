/** The schema of all settings: the server's at the top level, and a section for each role. */
import { KEY_SERVER_SHAPE } from '@azimuth/cluster-client';
import { NODE_CONFIG_SHAPE, parseConfig } from '@azimuth/common';
import type { ConfigSources, FileSystem } from '@azimuth/common';
import * as z from 'zod';

import type { NodeRole } from '../roles';
import { PORT_OFFSETS, serverConfigSchema } from '../server-config';
import type { ServerConfig } from '../server-config';

export interface SettingDefinition {
  /** The full name, such as `storage.scrubPeriodMs`. */
  readonly name: string;
  /** The role whose section holds the setting; null at the top level. */
  readonly section: NodeRole | null;
  /** The setting's name without its section, such as `scrubPeriodMs`, as release 1.0 names it. */
  readonly key: string;
  readonly field: z.ZodType;
}

/**
 * Maps per-role settings, such as `storage.rpcPort`, to the top-level setting that a server derives
 * them from. An operator can set them directly only for a standalone node (`azimuth ROLE`).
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
} satisfies Record<string, keyof ServerConfig>;

/** Settings that have no effect when an operator sets them. */
const UNUSED = ['metadata.rootKey', 'storage.rootKey', 'storage.diskSharers'];

/** Role settings, such as a gateway's, that a server derives from its own top-level settings. */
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

/** Returns the server-wide setting from which a per-role setting takes its value, if any. */
export function managedBy({ section, key }: SettingDefinition): string | undefined {
  const sources: Partial<Record<string, string>> = MANAGED;
  return section === null ? undefined : sources[key];
}

/** True for a setting that cannot differ by node role, as both ends of a connection must agree. */
export function isUniform({ key }: SettingDefinition): boolean {
  return key === 'bulkMode';
}

export function isUnused({ name }: SettingDefinition): boolean {
  return UNUSED.includes(name);
}

/** True if an operator can set it. A static node is one set up by hand with a fixed `nodeId`. */
export function isSettable(setting: SettingDefinition, isStaticNode: boolean): boolean {
  if (isUnused(setting)) return false;
  return isStaticNode ? setting.section !== null || setting.key === 'roles' : !managedBy(setting);
}

/** True for a setting that has the same meaning for every node role that accepts it. */
export function isShared(key: string): boolean {
  return key in NODE_CONFIG_SHAPE || key in KEY_SERVER_SHAPE;
}

/**
 * Returns the per-service defaults that follow from top-level settings such as `port`. To override
 * one, an operator must write its full name (`gateway.httpPort`). Release 1.0 ignored the short
 * name (`httpPort`), so honoring that now could change a server's port on upgrade.
 */
export function derivedDefaults({ port, profile, disks }: ServerConfig): Record<string, unknown> {
  return {
    'gateway.httpPort': port,
    'gateway.consolePort': port + PORT_OFFSETS.console,
    'metadata.canGrow': true,
    // Assumes three servers with this many disks: 2+1 needs one on each, and 4+2 needs two.
    'metadata.erasureProfile': profile ?? (disks.length < 2 ? { k: 2, m: 1 } : { k: 4, m: 2 }),
  };
}

/** Validates and returns only the `buckets` setting. @throws StoreError INVALID_ARGUMENT */
export async function requireBucketNames(
  files: FileSystem,
  sources: ConfigSources,
): Promise<readonly string[]> {
  const { buckets } = parseConfig(z.object({ buckets: z.unknown().optional() }), sources, files);
  if (buckets === undefined) return [];
  const { gatewayConfigSchema } = await import('@azimuth/gateway');
  return parseConfig(gatewayConfigSchema.pick({ buckets: true }), sources, files).buckets;
}
