import { join } from 'node:path';

import { SettingsPrecedence } from '@azimuth/cluster-client';
import {
  decodeStateRecord,
  encodeStateRecord,
  isResourceExhaustion,
  writeDurably,
} from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';
import type { RaftPeer } from '@azimuth/raft';
import type { MetadataNodeEntry } from '@azimuth/records';

export const PEERS_FILE_NAME = 'peers.json';

interface Kept {
  /** The `root` log index that this peer list is from; 0 if it is from the node's settings. */
  readonly index: number;
  readonly peers: readonly RaftPeer[];
}

/**
 * The addresses of the other metadata nodes: first from the settings, then from the root Raft
 * group. The list is saved to a file, because rebuilding the root state after a restart may need
 * nodes that the settings lack.
 *
 * After a power loss, the root state restarts from an old snapshot, which may lack the current
 * leaders. To avoid rejecting them, the saved list wins until the root state has caught up.
 *
 * If the settings and the root group disagree on an address, {@link SettingsPrecedence} decides.
 */
export class PeerList {
  readonly #files: FileSystem;
  readonly #directory: string;
  readonly #settings: ReadonlyMap<string, RaftPeer>;
  readonly #precedence = new SettingsPrecedence();
  #index: number;
  #peers: readonly RaftPeer[];

  constructor(files: FileSystem, directory: string, settings: readonly RaftPeer[]) {
    this.#files = files;
    this.#directory = directory;
    this.#settings = byNodeId(settings);
    const kept = readKept(files, join(directory, PEERS_FILE_NAME));
    this.#index = kept.index;
    this.#peers = [...byNodeId([...kept.peers, ...settings]).values()];
  }

  get peers(): readonly RaftPeer[] {
    return this.#peers;
  }

  /** True if this peer list was taken from the root Raft group after log index `index`. */
  isAheadOf(index: number): boolean {
    return index < this.#index;
  }

  /**
   * Replaces the peer list with `nodes`, the root Raft group's list as of log index `index`.
   * Returns false, and does nothing, if that list is empty, older than ours, or the same.
   *
   * @param isReplayed true if the list may predate our startup, so configured addresses may win
   */
  follow(nodes: readonly RaftPeer[], index: number, isReplayed: boolean): boolean {
    const peers = nodes.map((node) => this.#addressOf(node, isReplayed));
    if (nodes.length === 0 || this.isAheadOf(index)) return false;
    if (JSON.stringify(peers) === JSON.stringify(this.#peers)) return false;
    this.#peers = peers;
    this.#index = index;
    writeDurably(
      this.#files,
      join(this.#directory, PEERS_FILE_NAME),
      encodeStateRecord({ index, peers } satisfies Kept),
    );
    return true;
  }

  /**
   * Like `follow`, for a node list from a peer, but keeps the nodes in `voters`. The peer's Raft
   * history may have diverged from ours, and we need our own voters to elect a leader.
   */
  learn(nodes: readonly RaftPeer[], index: number, voters: readonly string[]): boolean {
    const kept = this.#peers.filter(({ nodeId }) => voters.includes(nodeId));
    return this.follow([...byNodeId([...kept, ...nodes]).values()], index, true);
  }

  /** Returns `node` with its address replaced by the one in this peer list. */
  located(node: MetadataNodeEntry): MetadataNodeEntry {
    return { ...node, ...this.#peers.find(({ nodeId }) => nodeId === node.nodeId) };
  }

  #addressOf(node: RaftPeer, isReplayed: boolean): RaftPeer {
    const isOlder = this.#precedence.isOlderThanSettings(node, isReplayed);
    const { nodeId, host, port } = node;
    return (isOlder ? this.#settings.get(nodeId) : undefined) ?? { nodeId, host, port };
  }
}

function byNodeId(peers: readonly RaftPeer[]): ReadonlyMap<string, RaftPeer> {
  return new Map(peers.map(({ nodeId, host, port }) => [nodeId, { nodeId, host, port }]));
}

function readKept(files: FileSystem, path: string): Kept {
  try {
    const bytes = files.readFileSync(path);
    const kept = decodeStateRecord(bytes, { isChecksumOptional: true }) as Kept | null;
    if (kept !== null) return { index: kept.index, peers: [...kept.peers] };
  } catch (error) {
    if (isResourceExhaustion(error)) throw error;
  }
  return { index: 0, peers: [] };
}
