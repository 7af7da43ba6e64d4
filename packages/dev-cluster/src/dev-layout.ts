import { invalidArgument, StoreError } from '@azimuth/common';
import type { MetadataPeer } from '@azimuth/common';
import { SHARDS_PER_BLOB_MAX } from '@azimuth/placement';
import type { Role } from '@azimuth/rpc';

/** The roles that run in a development cluster. `admin` is the command line itself. */
export type DevRole = Exclude<Role, 'admin'>;

export const LOOPBACK = '127.0.0.1';
export const ADMIN_NODE_ID = 'admin';
/** As on a server. */
export const CONSOLE_PORT_DISTANCE = 5;
export const ZONES_MAX = 7;
export const STORAGE_PER_ZONE_MAX = 16;
/** Distance between the front door ports of the first and the second region. */
export const REGION_PORT_STEP = 100;

const REGION_NAMES = ['us-east-1', 'us-west-2'] as const;

/**
 * The shape of a region. It cannot change after the first start, because zones and nodes own data.
 */
export interface DevShape {
  readonly zones: number;
  readonly storagePerZone: number;
  readonly indexGroups: number;
}

/** One process of a region. */
export interface DevNode {
  readonly nodeId: string;
  readonly role: DevRole;
  readonly zone: string;
  /** True for a node that `azimuth dev node add` created after the region was founded. */
  readonly isAdded?: boolean;
}

/**
 * Roles that `azimuth dev node add` supports. Gateways are excluded: the front door reads their
 * list only at its start.
 */
export const ADDABLE_ROLES = ['metadata', 'storage'] as const satisfies readonly DevRole[];
export type AddableRole = (typeof ADDABLE_ROLES)[number];

/** The ports of one process, by their names in its configuration. */
export type DevPorts = Readonly<Record<string, number>>;

const PORT_NAMES: Readonly<Record<DevRole | 'server', readonly string[]>> = {
  server: ['adminPort'],
  metadata: ['rpcPort', 'adminPort'],
  storage: ['rpcPort', 'bulkPort', 'adminPort'],
  gateway: ['adminPort'],
  curator: ['adminPort'],
  replication: ['adminPort'],
};

export function regionName(index: number): string {
  const name = REGION_NAMES[index];
  if (name !== undefined) return name;
  throw invalidArgument(`at most ${REGION_NAMES.length} regions are possible`);
}

/** Zones are `a`, `b`, `c`, … */
export function zoneNames(shape: DevShape): string[] {
  return Array.from({ length: shape.zones }, (_, i) => String.fromCharCode('a'.charCodeAt(0) + i));
}

/**
 * Default profiles for one disk per node. With two or more zones, data survives the loss of any one
 * zone, because there are as many parity shards as shards in one zone. Example: three zones with
 * two nodes each use 4+2 and three copies.
 */
export function defaultProfiles({ zones, storagePerZone }: DevShape) {
  if (zones === 1) {
    const parity = Math.min(storagePerZone - 1, 2);
    return {
      erasureProfile: { k: Math.max(1, Math.min(storagePerZone, 6) - parity), m: parity },
      replicaProfile: { k: 1, m: parity },
    };
  }
  const perZone = Math.min(storagePerZone, Math.floor(SHARDS_PER_BLOB_MAX / zones), 4);
  return {
    erasureProfile: { k: (zones - 1) * perZone, m: perZone },
    replicaProfile: { k: 1, m: Math.min(zones, 3) - 1 },
  };
}

/**
 * The processes that found a region. Each zone has one metadata node, its storage nodes, one
 * gateway and one curator.
 */
export function devNodes(shape: DevShape): DevNode[] {
  return zoneNames(shape).flatMap((zone) => [
    devNode(zone, 'metadata'),
    ...Array.from({ length: shape.storagePerZone }, (_, i) => devNode(zone, 'storage', i + 1)),
    devNode(zone, 'gateway'),
    devNode(zone, 'curator'),
  ]);
}

/** @param number counts the nodes of a role in a zone, from 1. */
export function devNode(zone: string, role: DevRole, number = 1): DevNode {
  return { nodeId: `${zone}-${role}-${number}`, role, zone };
}

/** One replication worker in each zone, for a region that has a second one beside it. */
export function replicationNodes(shape: DevShape): DevNode[] {
  return zoneNames(shape).map((zone) => devNode(zone, 'replication'));
}

/** The ports of a region's front doors, by the name of the gateways' port to which each leads. */
export type DoorPorts = Readonly<{
  httpPort: number;
  consolePort: number;
  httpsPort?: number;
  websitePort?: number;
}>;

/** @param doors the names of the ports on which gateways serve clients. */
export function portNames(role: DevRole | 'server', doors = ['httpPort']): readonly string[] {
  return role === 'gateway' ? [...doors, ...PORT_NAMES.gateway] : PORT_NAMES[role];
}

/** Settings of the gateways, by their names in the configuration. Paths are absolute. */
export interface DevGatewaySettings {
  /** PEM files for HTTPS. Without them, the region's own authority issues a certificate. */
  readonly httpsCertificate?: string | undefined;
  readonly httpsKey?: string | undefined;
  readonly consoleUrl?: string;
  readonly publicUrl?: string;
  readonly gameDayUrl?: string;
  readonly identitiesFile?: string | undefined;
  readonly buckets?: readonly string[];
  readonly allowLockWithoutDigest?: boolean;
  readonly minioCompatibility?: boolean;
  readonly allowSignatureV2?: boolean;
  readonly refusePresignedV2?: boolean;
}

/** The input for all configuration files of one region. */
export interface DevRegionPlan {
  readonly name: string;
  /** The other regions of the development cluster. */
  readonly otherRegions: readonly string[];
  readonly clusterId: string;
  readonly shape: DevShape;
  /** All processes of the region. */
  readonly nodes: readonly DevNode[];
  readonly accessKey: string;
  readonly secretKey: string;
  /** See `NODE_CONFIG_SHAPE`. */
  readonly rootKey: string;
  readonly bulkMode: 'crc' | 'secure';
  readonly logLevel: string;
  readonly gateway: DevGatewaySettings;
  readonly ports: ReadonlyMap<string, DevPorts>;
  /**
   * True when the region has been ready once. After that, a metadata node without data has lost its
   * data, and must not vote like a new node (pitfall 17).
   */
  readonly isFormed: boolean;
  /** Settings by role and key. They are applied last. */
  readonly overrides: Readonly<Partial<Record<DevRole, Readonly<Record<string, unknown>>>>>;
  /** The address that a node listens on. */
  readonly hostOf: (nodeId: string) => string;
  /**
   * Other nodes' addresses that a node must replace, because the connection goes through a link.
   */
  readonly addressMapOf: (nodeId: string) => Readonly<Record<string, string>>;
  /** True when every process applies the `faults.json` in its directory. */
  readonly withFaults: boolean;
  /** Directory with all files of a node. */
  readonly nodeDirectory: (nodeId: string) => string;
}

export function metadataPeers(plan: DevRegionPlan): MetadataPeer[] {
  return plan.nodes
    .filter((node) => node.role === 'metadata')
    .map(({ nodeId, zone }) => ({
      nodeId,
      zone,
      host: plan.hostOf(nodeId),
      port: requiredPort(plan, nodeId, 'rpcPort'),
    }));
}

export function requiredPort(plan: DevRegionPlan, nodeId: string, name: string): number {
  const port = plan.ports.get(nodeId)?.[name];
  if (port === undefined) throw new StoreError('INTERNAL', { nodeId, name });
  return port;
}

/** The settings that all processes of a region share. */
export function sharedConfig(
  plan: DevRegionPlan,
  nodeId: string,
  zone: string,
): Record<string, unknown> {
  return {
    clusterId: plan.clusterId,
    nodeId,
    zone,
    host: plan.hostOf(nodeId),
    tlsDirectory: `${plan.nodeDirectory(nodeId)}/tls`,
    metadataPeers: metadataPeers(plan),
    bulkMode: plan.bulkMode,
    logLevel: plan.logLevel,
    region: plan.name,
  };
}

/** The configuration file of one process. */
export function nodeConfig(plan: DevRegionPlan, node: DevNode): Record<string, unknown> {
  return {
    ...sharedConfig(plan, node.nodeId, node.zone),
    addressMap: plan.addressMapOf(node.nodeId),
    ...(plan.withFaults ? { faultsFile: faultsPath(plan, node.nodeId) } : {}),
    ...plan.ports.get(node.nodeId),
    ...roleConfig(plan, node),
    ...plan.overrides[node.role],
  };
}

/** Path of the file with the faults that a node injects, if the region was started with faults. */
export function faultsPath(plan: DevRegionPlan, nodeId: string): string {
  return `${plan.nodeDirectory(nodeId)}/faults.json`;
}

/** Small, because all nodes of a development cluster may share one disk. */
const DEV_RESERVE_BYTES = 64 * 1024 * 1024;

function roleConfig(plan: DevRegionPlan, node: DevNode): Record<string, unknown> {
  const directory = plan.nodeDirectory(node.nodeId);
  switch (node.role) {
    case 'metadata':
      return {
        dataDirectory: `${directory}/data`,
        whenEmpty: meaningOfEmptyLog(plan, node),
        reserveBytes: DEV_RESERVE_BYTES,
        zones: zoneNames(plan.shape),
        indexGroups: plan.shape.indexGroups,
        ...defaultProfiles(plan.shape),
      };
    case 'storage':
      return { dataDirectory: `${directory}/data`, diskPaths: [`${directory}/disk-1`] };
    case 'gateway':
      return {
        accessKey: plan.accessKey,
        secretKey: plan.secretKey,
        rootKey: plan.rootKey,
        adminTlsDirectory: `${plan.nodeDirectory(ADMIN_NODE_ID)}/tls`,
        ...(plan.otherRegions.length === 0 ? {} : { otherRegions: plan.otherRegions }),
        ...(plan.withFaults ? { tellsLogPositions: true } : {}),
        ...plan.gateway,
      };
    case 'replication':
    case 'curator':
      return { rootKey: plan.rootKey };
  }
}

/**
 * The meaning of an empty log at the start of a metadata node. An added node always joins: if it
 * loses its log, it must be replaced by a node with a new name, because one name must never stand
 * for two logs.
 */
function meaningOfEmptyLog({ isFormed }: DevRegionPlan, { isAdded = false }: DevNode): string {
  if (isAdded) return 'join';
  return isFormed ? 'rejoin' : 'bootstrap';
}
