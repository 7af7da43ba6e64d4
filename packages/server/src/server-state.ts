import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import {
  encodeStateRecord,
  invalidArgument,
  NODE_CONFIG_SHAPE,
  readStateRecord,
  required,
  requireFormat,
  splitRootKey,
  writeDurably,
} from '@azimuth/common';
import type { FileSystem, MetadataPeer, Random } from '@azimuth/common';
import { METADATA_ID_SUFFIX_BYTES } from '@azimuth/records';
import * as z from 'zod';

import type { ServerConfig } from './server-config';

const clusterSchema = z.object({
  clusterId: NODE_CONFIG_SHAPE.clusterId,
  region: z.string(),
  /** The number of Raft groups over which object metadata was partitioned at bootstrap. */
  indexGroups: z.number(),
  /** The metadata nodes, as this server last saw them. */
  metadataPeers: NODE_CONFIG_SHAPE.metadataPeers,
});

const stateSchema = z.object({
  name: z.string(),
  zone: z.string(),
  /** The metadata node id: the server name plus a random suffix that is new for each Raft log. */
  metadataId: z.string(),
  /**
   * This server's metadata membership. `founding` (an initial member) and `joining` become `voter`
   * once the cluster records it as one. A server that was replaced stays `retired`.
   */
  membership: z.enum(['none', 'founding', 'joining', 'voter', 'retired']),
  /** The metadata nodes that host index groups, but do not vote in the root Raft group. */
  indexHosts: NODE_CONFIG_SHAPE.metadataPeers.optional(),
  /** True if this server's metadata node has run before, and its Raft data was not discarded. */
  hasReplica: z.boolean(),
  /** The cluster's Raft state machine version. A build too old to support it refuses to start. */
  applyVersion: z.number().optional(),
  /** The server's disks at its last startup. */
  disks: z.array(z.object({ path: z.string(), diskId: z.string() })),
  /** The server's S3 address at its last startup. */
  address: z.object({ host: z.string(), port: z.number() }).nullable(),
  /** The server's cluster; null until it has bootstrapped or joined one. */
  cluster: clusterSchema.nullable(),
  /** Comma-separated hashes of the root keys last in use. Startup requires one of those keys. */
  rootKeyHash: z.string(),
  /** Evidence that this server created a new cluster though it belongs to one. Blocks startup. */
  secondCluster: z.string().optional(),
  /** True if all disks of a one-server cluster were rolled back, and so lack recent shards. */
  hasOldDisks: z.boolean().optional(),
  /** True while an offline disaster recovery rewrites this server's Raft data. Blocks startup. */
  isRecovering: z.boolean().optional(),
});

export type KnownCluster = Readonly<z.infer<typeof clusterSchema>>;
export type ServerState = Readonly<z.infer<typeof stateSchema>>;
export type ClusterMember = ServerState & { readonly cluster: KnownCluster };
type NameAndZone = Pick<ServerState, 'name' | 'zone'>;

const FORMAT = 2;
export const STATE_FILE_NAME = 'server.json';
/** Marker file that confirms an empty data directory as lost, rather than unmounted. */
export const LOST_MARK = 'declared-lost';
export const SECOND_CLUSTER = 'this server has bootstrapped a second cluster';

export function secondClusterHint(data: string): string {
  return (
    `if ${data} is a missing mount, mount it; if it was wiped, stop the server, run ` +
    `\`azimuth server declare-lost ${data} --data ${data}\`, and start with the cluster secret ` +
    'and --join; to keep this cluster, stop the other one and declare `history` lost'
  );
}

/** The metadata nodes of all Raft groups, as this server last saw them. */
export function knownMetadataNodes({ cluster, indexHosts = [] }: ServerState): MetadataPeer[] {
  return [...(cluster?.metadataPeers ?? []), ...indexHosts];
}

export function hashOfRootKey(rootKey: Buffer): string {
  return splitRootKey(rootKey)
    .map((key) => createHash('sha256').update(key).digest('hex'))
    .join();
}

/** Returns the server's state after it drops its metadata replica, with a new Raft node id. */
export function withoutReplica(state: ServerState, random: Random): ServerState {
  const metadataId = newMetadataId(state.name, random);
  return { ...state, metadataId, membership: 'none', hasReplica: false, isRecovering: undefined };
}

/** The state of a server that is in no cluster yet. `known` is its earlier name and zone. */
export function freshState(
  config: ServerConfig,
  known: NameAndZone | null,
  rootKey: Buffer,
  random: Random,
): ServerState {
  const { name, zone } = nameAndZoneOf(config, known);
  const metadataId = newMetadataId(name, random);
  const empty = { hasReplica: false, disks: [], address: null, cluster: null };
  const rootKeyHash = hashOfRootKey(rootKey);
  return { name, zone, metadataId, membership: 'none', ...empty, rootKeyHash };
}

/** A server's name and zone: as configured, else its earlier ones (`known`), else defaults. */
export function nameAndZoneOf(config: ServerConfig, known: NameAndZone | null): NameAndZone {
  const zone = config.zone ?? known?.zone ?? 'a';
  return { name: config.name ?? known?.name ?? defaultName(zone, config), zone };
}

/** Reads `server.json`; null before the first startup. @throws StoreError INVALID_ARGUMENT */
export function readState(files: FileSystem, data: string): ServerState | null {
  const file = join(data, STATE_FILE_NAME);
  if (!files.existsSync(file)) return null;
  const state = decodeState(files, file);
  if (state !== null) return state;
  throw invalidArgument(
    `${file} is corrupt`,
    'restore that file; if the other servers have a quorum, you can instead run ' +
      `\`azimuth server declare-lost ${data} --data ${data}\`; ` +
      'see "A state file is corrupt" in docs/operations/server.md',
  );
}

/** True when `server.json` exists and can be read, but holds no state. */
export function isStateCorrupt(files: FileSystem, data: string): boolean {
  const file = join(data, STATE_FILE_NAME);
  return files.existsSync(file) && decodeState(files, file) === null;
}

/** Decodes `server.json`; null if corrupt. Throws for an I/O error or an unknown format. */
function decodeState(files: FileSystem, file: string): ServerState | null {
  const fields = readStateRecord(files, file, { isChecksumOptional: true });
  if (fields === null) return null;
  requireFormat(file, fields['format'], FORMAT);
  return stateSchema.safeParse(fields).data ?? null;
}

export function writeState(files: FileSystem, data: string, state: ServerState): void {
  const record = encodeStateRecord({ format: FORMAT, ...state }, { indent: 2 });
  writeDurably(files, join(data, STATE_FILE_NAME), record);
}

/** Throws INVALID_ARGUMENT for a missing directory, with a hint to mount it or declare it lost. */
export function refuseMissing(data: string, directory: string, reason: string): never {
  const command = `azimuth server declare-lost ${directory} --data ${data}`;
  throw invalidArgument(
    reason,
    `mount or restore ${directory}; if it is permanently lost, run \`${command}\``,
  );
}

/** A server's persistent state, cached in memory and written through to `server.json`. */
export class StateFile {
  readonly #files: FileSystem;
  readonly #data: string;
  #state: ServerState;

  /** @param stored what `server.json` in `data` holds now */
  constructor(files: FileSystem, data: string, stored: ServerState) {
    this.#files = files;
    this.#data = data;
    this.#state = stored;
  }

  get current(): ServerState {
    return this.#state;
  }

  get cluster(): KnownCluster {
    return required(this.#state.cluster, 'cluster');
  }

  change(change: Partial<ServerState>): void {
    const state = { ...this.#state, ...change };
    if (!isDeepStrictEqual(state, this.#state)) writeState(this.#files, this.#data, state);
    this.#state = state;
  }
}

function newMetadataId(name: string, random: Random): string {
  return `${name}-${random.bytes(METADATA_ID_SUFFIX_BYTES).toString('hex')}`;
}

/**
 * Derives a server name from zone and address. A wiped machine thus rejoins under its former name,
 * and the cluster rebuilds its data at once.
 */
function defaultName(zone: string, { host, port }: ServerConfig): string {
  return `${zone}-${createHash('sha256').update(`${host}:${port}`).digest('hex').slice(0, 6)}`;
}
