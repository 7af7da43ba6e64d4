import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import {
  invalidArgument,
  requireStrongCredentials,
  ROOT_KEY_BYTES,
  StoreError,
} from '@azimuth/common';
import type { Clock, Random } from '@azimuth/common';
import { createAuthority, issueCertificate } from '@azimuth/rpc';
import type { AuthorityMaterial, Role } from '@azimuth/rpc';

import { readClusterDocument, writeAtomically, writeJsonAtomically } from './cluster-document';
import { ADMIN_NODE_ID, devNode, devNodes, LOOPBACK, replicationNodes } from './dev-layout';
import type { AddableRole, DevNode, DevShape } from './dev-layout';
import { generateCredentials } from './root-credentials';
import type { RootCredentials } from './root-credentials';

const PRIVATE_FILE = 0o600;
const PRIVATE_DIRECTORY = 0o700;
const SHAPE_DEFAULT = { zones: 3, storagePerZone: 2 };
/**
 * With this many storage nodes, a single index group would be the bottleneck, so each zone gets
 * one.
 */
const STORAGE_NODES_OF_MANY_GROUPS = 9;

/** The state of a region that persists between starts, in `DIR/<region>/region.json`. */
export interface RegionState extends RootCredentials {
  readonly clusterId: string;
  /** See `NODE_CONFIG_SHAPE`. */
  readonly rootKey: string;
  readonly shape: DevShape;
  /** See `DevRegionPlan`. */
  readonly isFormed: boolean;
  /** Processes that were added later, oldest first. */
  readonly added: readonly DevNode[];
  /** Names of removed processes. They are never reused. */
  readonly removed: readonly string[];
}

/**
 * Reads the state of a region, or creates it: cluster id, credentials, a certificate authority and
 * one certificate per node. New credentials replace the stored ones.
 *
 * @throws StoreError INVALID_ARGUMENT for credentials that are easy to guess, or for a shape that
 *   differs from the stored one.
 */
export async function openRegionState(
  directory: string,
  requested: { readonly shape: Partial<DevShape>; readonly credentials: Partial<RootCredentials> },
  sources: { readonly clock: Clock; readonly random: Random },
): Promise<RegionState> {
  mkdirSync(directory, { recursive: true, mode: PRIVATE_DIRECTORY });
  const kept = existsSync(statePath(directory)) ? readState(directory) : undefined;
  if (kept !== undefined) refuseOtherShape(kept.shape, requested.shape);
  const before: RegionState = kept ?? {
    ...generateCredentials(sources.random),
    clusterId: sources.random.bytes(16).toString('hex'),
    rootKey: sources.random.bytes(ROOT_KEY_BYTES).toString('base64'),
    shape: defaultShape(requested.shape),
    isFormed: false,
    added: [],
    removed: [],
  };
  const { accessKey = before.accessKey, secretKey = before.secretKey } = requested.credentials;
  const state = { ...before, accessKey, secretKey };
  requireStrongCredentials(state.accessKey, state.secretKey);
  // Store the cluster id before we issue certificates that contain it. A start that fails in
  // between can then be repeated.
  writeState(directory, state);
  await ensureIdentities(directory, state, sources.clock);
  return state;
}

/** All processes of a region. */
export function nodesOf({ shape, added, removed }: RegionState): readonly DevNode[] {
  return [...devNodes(shape), ...added].filter(({ nodeId }) => !removed.includes(nodeId));
}

/**
 * Adds a process to the state of the region, under a name that was never used, and issues its
 * certificate.
 *
 * @throws StoreError UNAVAILABLE before the region has been ready once, because until then every
 *   node is a founder.
 */
export async function addRegionNode(
  directory: string,
  { role, zone }: { readonly role: AddableRole; readonly zone: string },
  clock: Clock,
): Promise<DevNode> {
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
  await ensureIdentities(directory, next, clock);
  return node;
}

/** Records that a process was removed from the region. */
export function removeRegionNode(directory: string, nodeId: string): void {
  const state = readState(directory);
  const added = state.added.filter((node) => node.nodeId !== nodeId);
  writeState(directory, { ...state, added, removed: [...state.removed, nodeId] });
}

/** Records that the region has been ready once. */
export function markRegionFormed(directory: string): void {
  writeState(directory, { ...readState(directory), isFormed: true });
}

function defaultShape(requested: Partial<DevShape>): DevShape {
  const { zones, storagePerZone } = { ...SHAPE_DEFAULT, ...requested };
  const isMany = zones * storagePerZone >= STORAGE_NODES_OF_MANY_GROUPS;
  return { zones, storagePerZone, indexGroups: requested.indexGroups ?? (isMany ? zones : 1) };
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

async function ensureIdentities(
  directory: string,
  state: RegionState,
  clock: Clock,
): Promise<void> {
  const authority = await ensureAuthority(join(directory, 'authority'), state.clusterId, clock);
  const nodes: { nodeId: string; role: Role; zone: string }[] = [
    ...nodesOf(state),
    ...replicationNodes(state.shape),
    { nodeId: ADMIN_NODE_ID, role: 'admin', zone: 'none' },
  ];
  for (const { nodeId, role, zone } of nodes) {
    const tlsDirectory = join(directory, nodeId, 'tls');
    if (existsSync(join(tlsDirectory, 'node-key.pem'))) continue;
    mkdirSync(tlsDirectory, { recursive: true, mode: PRIVATE_DIRECTORY });
    const identity = { clusterId: state.clusterId, nodeId, role, zone };
    const tls = await issueCertificate(authority, { identity, addresses: [LOOPBACK] }, clock);
    writeFileSync(join(tlsDirectory, 'ca.pem'), tls.caPem);
    writeFileSync(join(tlsDirectory, 'node.pem'), tls.certPem);
    // Write the key last: its presence means that the identity is complete.
    writeAtomically(join(tlsDirectory, 'node-key.pem'), tls.keyPem, PRIVATE_FILE);
  }
}

async function ensureAuthority(
  directory: string,
  clusterId: string,
  clock: Clock,
): Promise<AuthorityMaterial> {
  const keyPath = join(directory, 'ca-key.pem');
  if (existsSync(keyPath)) return readAuthority(directory);
  mkdirSync(directory, { recursive: true, mode: PRIVATE_DIRECTORY });
  const authority = await createAuthority(clusterId, clock);
  writeFileSync(join(directory, 'ca.pem'), authority.certPem);
  writeAtomically(keyPath, authority.keyPem, PRIVATE_FILE);
  return authority;
}

export function readAuthority(directory: string): AuthorityMaterial {
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  return { certPem: read('ca.pem'), keyPem: read('ca-key.pem') };
}

/**
 * Path of the settings with which the command line opens a running cluster as an administrator.
 * Without a region name, it is the first region.
 *
 * @throws StoreError NOT_FOUND
 */
export function adminConfigPath(directory: string, region?: string): string {
  const { regions } = readClusterDocument(directory);
  const name = region ?? regions[0]?.name ?? '';
  const path = join(directory, name, ADMIN_NODE_ID, 'config.json');
  if (!existsSync(path)) throw new StoreError('NOT_FOUND', { region: name, path });
  return path;
}
