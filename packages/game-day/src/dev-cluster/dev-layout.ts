import { join } from 'node:path';

import { invalidArgument } from '@azimuth/common';
import { SHARDS_PER_BLOB_MAX } from '@azimuth/placement';
import type { Role } from '@azimuth/rpc';

import type { RootCredentials } from './root-credentials';

/** The roles that run in a development cluster. `admin` is the command line itself. */
export type DevRole = Exclude<Role, 'admin'>;

export const LOOPBACK = '127.0.0.1';
/** Port offsets from a server's first port. The first six are those of `azimuth server`. */
export const PORT_OFFSETS = {
  httpPort: 0,
  metadata: 1,
  storage: 2,
  shards: 3,
  admin: 4,
  consolePort: 5,
  httpsPort: 6,
  websitePort: 7,
} as const;
export const ZONES_MAX = 7;
export const STORAGE_PER_ZONE_MAX = 16;
/** Offset between the load balancer ports of the first and the second region. */
export const REGION_PORT_STEP = 100;

const REGION_NAMES = ['us-east-1', 'us-west-2'] as const;

/** A region's topology. Fixed at the first startup, because zones and nodes own data. */
export interface DevShape {
  readonly zones: number;
  readonly storagePerZone: number;
  readonly indexGroups: number;
}

/** One role or one disk of a server. The `azimuth dev` commands address it by `nodeId`. */
export interface DevNode {
  readonly nodeId: string;
  readonly role: DevRole;
  readonly zone: string;
  /** True for a node that `azimuth dev node add` created after the region's bootstrap. */
  readonly isAdded?: boolean;
}

/** Roles for `azimuth dev node add`. Not gateways: the load balancer's target list is fixed. */
export const ADDABLE_ROLES = ['metadata', 'storage'] as const satisfies readonly DevRole[];
export type AddableRole = (typeof ADDABLE_ROLES)[number];

export interface DevServer {
  /** The server's name in the cluster, which also names its data directory. */
  readonly name: string;
  readonly zone: string;
  /** The id of the node whose address and ports this server process listens on. */
  readonly owner: string;
  readonly nodes: readonly DevNode[];
}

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

/** A region's initial nodes: per zone a metadata node, storage nodes, a gateway and a curator. */
export function devNodes(shape: DevShape): DevNode[] {
  return zoneNames(shape).flatMap((zone) => [
    devNode(zone, 'metadata'),
    ...Array.from({ length: shape.storagePerZone }, (_, i) => devNode(zone, 'storage', i + 1)),
    devNode(zone, 'gateway'),
    devNode(zone, 'curator'),
  ]);
}

/** Creates the node `ZONE-ROLE-NUMBER`. Numbers count from 1 per role and zone. */
export function devNode(zone: string, role: DevRole, number = 1): DevNode {
  return { nodeId: `${zone}-${role}-${number}`, role, zone };
}

/** One replication worker per zone, for a development cluster with two regions. */
export function replicationNodes(shape: DevShape): DevNode[] {
  return zoneNames(shape).map((zone) => devNode(zone, 'replication'));
}

/** A region's load balancer ports, keyed by the gateway port setting that each forwards to. */
export type EndpointPorts = Readonly<{
  httpPort: number;
  consolePort: number;
  httpsPort?: number;
  websitePort?: number;
}>;

/** Settings of the gateways, by their names in the configuration. Paths are absolute. */
export interface DevGatewaySettings {
  /** Path of the PEM certificate for HTTPS. If absent, the region's own CA issues one. */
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

export interface DevRegionPlan extends RootCredentials {
  readonly name: string;
  readonly otherRegions: readonly string[];
  /** The region's directory, with a subdirectory for each server and each disk. */
  readonly directory: string;
  readonly clusterSecret: string;
  readonly shape: DevShape;
  readonly nodes: readonly DevNode[];
  /** The key that encrypts the secrets in the metadata, in base64. */
  readonly rootKey: string;
  readonly bulkMode: 'crc' | 'secure';
  readonly logLevel: string;
  /** Returns each server's worker process count when `serverCount` servers share the machine. */
  readonly workersOf: (serverCount: number) => number;
  readonly gateway: DevGatewaySettings;
  readonly endpointPorts: EndpointPorts;
  /**
   * True if each disk gets its own server process, false if a zone's disks share one. This is fixed
   * at the first startup, because a disk cannot move to another server.
   */
  readonly hasStorageServers: boolean;
  /** Ids of gateways and other stateless nodes that run in their own process, not their zone's. */
  readonly separated: readonly string[];
  /** The first of the ports that are reserved for a node. */
  readonly portOf: (nodeId: string) => number;
  /** Settings by role and key. They are applied last. */
  readonly overrides: Readonly<Partial<Record<DevRole, Readonly<Record<string, unknown>>>>>;
  readonly hostOf: (nodeId: string) => string;
  /** Maps peer addresses to the link proxies that a node must dial instead. */
  readonly addressMapOf: (nodeId: string) => Readonly<Record<string, string>>;
  /** True when nodes inject the faults listed in their `faultsPath` file. */
  readonly withFaults: boolean;
}

type Placement = Pick<DevRegionPlan, 'nodes' | 'hasStorageServers' | 'separated'>;

/** True for the roles that keep no data, and so can move between servers. */
export function isStateless({ role }: DevNode): boolean {
  return role !== 'metadata' && role !== 'storage';
}

export function serverOf(plan: Placement, node: DevNode): DevServer {
  const { zone } = node;
  const owner = ownerOf(plan, node);
  const hasZoneDisks = !plan.hasStorageServers && owner === devNode(zone, 'metadata').nodeId;
  const nodes = plan.nodes.filter((each) => ownerOf(plan, each) === owner);
  return { name: hasZoneDisks ? `${zone}-server` : owner, zone, owner, nodes };
}

/** The servers that run these nodes, each once. */
export function serversOf(plan: Placement, nodes = plan.nodes): DevServer[] {
  const byOwner = new Map(nodes.map((node) => [ownerOf(plan, node), node]));
  return [...byOwner.values()].map((node) => serverOf(plan, node));
}

function ownerOf({ hasStorageServers, separated }: Placement, node: DevNode): string {
  const isAlone = node.role === 'storage' ? hasStorageServers : separated.includes(node.nodeId);
  return isAlone || node.isAdded === true ? node.nodeId : devNode(node.zone, 'metadata').nodeId;
}

/** `HOST:PORT` of one port of a server. */
export function addressOf(
  plan: DevRegionPlan,
  { owner }: Pick<DevServer, 'owner'>,
  port: keyof typeof PORT_OFFSETS,
): string {
  return `${plan.hostOf(owner)}:${plan.portOf(owner) + PORT_OFFSETS[port]}`;
}

/** The settings file of a server. */
export function serverConfig(plan: DevRegionPlan, server: DevServer) {
  const { name, zone, owner, nodes } = server;
  const metadata = serversOf(
    plan,
    plan.nodes.filter(({ role }) => role === 'metadata'),
  );
  const settingsOf = (node: DevNode): Record<string, unknown> => ({
    ...(isStateless(node) && { addressMap: plan.addressMapOf(node.nodeId) }),
    ...(plan.withFaults && { faultsFile: faultsPath(plan, node) }),
    ...roleSettings(plan, node),
    ...plan.overrides[node.role],
  });
  const sections: DevRegionPlan['overrides'] = Object.fromEntries(
    nodes.map((node) => [node.role, settingsOf(node)]),
  );
  return {
    data: join(plan.directory, name),
    name,
    zone,
    host: plan.hostOf(owner),
    port: plan.portOf(owner),
    join: metadata.map((each) => addressOf(plan, each, 'httpPort')),
    roles: [...new Set(nodes.map(({ role }) => role))],
    disks: nodes
      .filter(({ role }) => role === 'storage')
      .map(({ nodeId }) => join(plan.directory, nodeId, 'disk-1')),
    region: plan.name,
    indexGroups: plan.shape.indexGroups,
    clusterSecret: plan.clusterSecret,
    rootKey: plan.rootKey,
    accessKey: plan.accessKey,
    secretKey: plan.secretKey,
    workers: plan.workersOf(serversOf(plan).length * (1 + plan.otherRegions.length)),
    bulkMode: plan.bulkMode,
    logLevel: plan.logLevel,
    addressMap: plan.addressMapOf(owner),
    ...sections,
  };
}

/** Path of the file with the faults that a node injects. The disks of one server share it. */
export function faultsPath(plan: DevRegionPlan, node: DevNode): string {
  const name = isStateless(node) ? node.nodeId : serverOf(plan, node).name;
  return join(plan.directory, 'faults', `${name}.${node.role}.json`);
}

/** Disk space that a metadata node reserves. Small, as all development nodes may share a disk. */
const DEV_RESERVE_BYTES = 64 * 1024 * 1024;

function roleSettings(plan: DevRegionPlan, { role, nodeId }: DevNode): object {
  const { shape, endpointPorts, otherRegions } = plan;
  if (role === 'metadata')
    return { reserveBytes: DEV_RESERVE_BYTES, canGrow: shape.zones > 1, ...defaultProfiles(shape) };
  if (role !== 'gateway') return {};
  const portNames = Object.keys(endpointPorts) as (keyof EndpointPorts)[];
  return {
    // Ports depend only on the node id, so a gateway keeps its URL whichever process hosts it.
    ...Object.fromEntries(
      portNames.map((name) => [name, plan.portOf(nodeId) + PORT_OFFSETS[name]]),
    ),
    ...(otherRegions.length > 0 && { otherRegions }),
    ...(plan.withFaults && { tellsLogPositions: true }),
    ...plan.gateway,
  };
}
