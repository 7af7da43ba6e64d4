import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import {
  invalidArgument,
  requireStrongCredentials,
  ROOT_KEY_BYTES,
  StoreError,
} from '@azimuth/common';
import type { ConfigSources, Random } from '@azimuth/common';

import { readClusterDocument, writeJsonAtomically } from './cluster-document';
import { devNode, devNodes } from './dev-layout';
import type { AddableRole, DevNode, DevShape } from './dev-layout';
import { generateCredentials } from './root-credentials';
import type { RootCredentials } from './root-credentials';
import { readServerState } from './server-directory';

const PRIVATE_FILE = 0o600;
const PRIVATE_DIRECTORY = 0o700;
const SHAPE_DEFAULT = { zones: 3, storagePerZone: 2 };
/** From this many storage nodes on, create an index group per zone, to avoid a bottleneck. */
const STORAGE_NODES_OF_MANY_GROUPS = 9;

/** The state of a region that persists between starts, in `DIR/<region>/region.json`. */
export interface RegionState extends RootCredentials {
  /** Stored by release 1.0. If set, the region's directories still need upgrading. */
  readonly clusterId?: string | undefined;
  readonly clusterSecret: string;
  /** The key that encrypts the secrets in the metadata, in base64. */
  readonly rootKey: string;
  readonly shape: DevShape;
  /** True when each storage node is its own server, rather than a disk of its zone's server. */
  readonly hasStorageServers: boolean;
  /** True once the region has completed its first startup. */
  readonly isFormed: boolean;
  /** Processes added after the region was created, oldest first. */
  readonly added: readonly DevNode[];
  /** Names of removed processes. They are never reused. */
  readonly removed: readonly string[];
}

/**
 * Reads the state of a region, or creates it. New credentials replace the stored ones.
 *
 * @throws StoreError INVALID_ARGUMENT for weak credentials, or an attempt to change the topology
 */
export function openRegionState(
  directory: string,
  requested: {
    readonly shape: Partial<DevShape>;
    readonly credentials: Partial<RootCredentials>;
    readonly separatesRoles: boolean;
  },
  random: Random,
): RegionState {
  mkdirSync(directory, { recursive: true, mode: PRIVATE_DIRECTORY });
  const kept = existsSync(statePath(directory)) ? readState(directory) : undefined;
  if (kept !== undefined) refuseOtherShape(kept.shape, requested.shape);
  const shape = defaultShape(requested.shape);
  const before: RegionState = {
    ...generateCredentials(random),
    clusterSecret: random.bytes(32).toString('hex'),
    rootKey: random.bytes(ROOT_KEY_BYTES).toString('base64'),
    shape,
    // If the saved state (`kept`) lacks this flag, it defaults to true: that state is from release
    // 1.0, which always ran one server per storage node.
    hasStorageServers: kept !== undefined || requested.separatesRoles || needsStorageServers(shape),
    isFormed: false,
    added: [],
    removed: [],
    ...kept,
  };
  const { accessKey = before.accessKey, secretKey = before.secretKey } = requested.credentials;
  const state = { ...before, accessKey, secretKey };
  requireStrongCredentials(state.accessKey, state.secretKey);
  writeState(directory, state);
  return state;
}

export function nodesOf({ shape, added, removed }: RegionState): readonly DevNode[] {
  return [...devNodes(shape), ...added].filter(({ nodeId }) => !removed.includes(nodeId));
}

/**
 * Adds a node to the region's state, under a name that was never used.
 *
 * @throws StoreError UNAVAILABLE until the region has completed its first startup
 */
export function addRegionNode(
  directory: string,
  { role, zone }: { readonly role: AddableRole; readonly zone: string },
): DevNode {
  const state = readState(directory);
  if (!state.isFormed)
    throw new StoreError('UNAVAILABLE', {
      reason: 'the cluster has never been ready',
      hint: 'try again when `azimuth dev` has printed the S3 endpoint',
    });
  const taken = new Set([...devNodes(state.shape), ...state.added].map(({ nodeId }) => nodeId));
  for (const nodeId of state.removed) taken.add(nodeId);
  let number = 1;
  while (taken.has(devNode(zone, role, number).nodeId)) number += 1;
  const node = { ...devNode(zone, role, number), isAdded: true };
  const next = { ...state, added: [...state.added, node] };
  writeState(directory, next);
  return node;
}

export function removeRegionNode(directory: string, nodeId: string): void {
  const state = readState(directory);
  const added = state.added.filter((node) => node.nodeId !== nodeId);
  writeState(directory, { ...state, added, removed: [...state.removed, nodeId] });
}

/** Records that the region has completed its first startup. */
export function markRegionFormed(directory: string): void {
  writeState(directory, { ...readState(directory), isFormed: true, clusterId: undefined });
}

function defaultShape(requested: Partial<DevShape>): DevShape {
  const { zones, storagePerZone } = { ...SHAPE_DEFAULT, ...requested };
  const isMany = zones * storagePerZone >= STORAGE_NODES_OF_MANY_GROUPS;
  return { zones, storagePerZone, indexGroups: requested.indexGroups ?? (isMany ? zones : 1) };
}

/** True if each storage node needs its own server process, to be failed or drained alone. */
function needsStorageServers({ zones, storagePerZone }: DevShape): boolean {
  return storagePerZone > (zones === 1 ? 1 : 2);
}

function statePath(directory: string): string {
  return join(directory, 'region.json');
}

function readState(directory: string): RegionState {
  return JSON.parse(readFileSync(statePath(directory), 'utf8')) as RegionState;
}

function writeState(directory: string, state: RegionState): void {
  writeJsonAtomically(statePath(directory), state, PRIVATE_FILE);
}

function refuseOtherShape(kept: DevShape, requested: Partial<DevShape>): void {
  for (const name of ['zones', 'storagePerZone', 'indexGroups'] as const) {
    const wanted = requested[name];
    if (wanted !== undefined && wanted !== kept[name]) {
      throw invalidArgument(
        `the cluster was created with ${name} ${kept[name]}, not ${wanted}`,
        'omit the option, or choose another directory with --data',
      );
    }
  }
}

/** Path of the CLI settings file that release 1.0 kept in a development region's `directory`. */
export function legacyAdminFile(directory: string): string {
  return join(directory, 'admin', 'config.json');
}

/**
 * The settings of each server of a region, for the command line. Running servers come first.
 * Without a region name, it is the first region.
 *
 * @throws StoreError NOT_FOUND
 */
export function serverSourcesOf(directory: string, region?: string): ConfigSources[] {
  const { regions } = readClusterDocument(directory);
  const name = region ?? regions[0]?.name ?? '';
  const running = regions
    .find((each) => each.name === name)
    ?.processes.filter(({ state }) => state === 'running')
    .map(({ data }) => data);
  if (running === undefined) throw new StoreError('NOT_FOUND', { region: name });
  const home = join(directory, name);
  const all = readdirSync(home).map((each) => join(home, each));
  const joined = [...new Set([...running, ...all])].filter(
    (data) => readServerState(data)?.cluster != null,
  );
  if (joined.length > 0) return joined.map((data) => ({ file: join(data, 'config.json') }));
  // Fall back to the admin settings of a cluster that still runs release 1.0.
  if (existsSync(legacyAdminFile(home))) return [{ file: legacyAdminFile(home) }];
  throw new StoreError('NOT_FOUND', { reason: `no server of ${name} has joined a cluster yet` });
}
