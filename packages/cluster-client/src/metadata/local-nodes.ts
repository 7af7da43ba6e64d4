import { hasCode, LinkedList, StoreError } from '@azimuth/common';
import type { Clock, HostPort } from '@azimuth/common';
import type { Handshake } from '@azimuth/records';
import type { PeerIdentity, Role, SessionClient, SessionHandler } from '@azimuth/rpc';

import type { StorageClient } from '../storage/storage-client';
import { UnresponsivePeers } from '../storage/unresponsive-peers';
import { SeenHistory } from './seen-history';
import type { MetadataSession } from './session-table';
import { SharedWatch } from './shared-watch';

/** Direct shard reads and writes on a storage node in this process. */
export type LocalShards = Pick<StorageClient, 'openShard' | 'readShard'>;

/** Why a metadata node has stopped serving. */
export interface Staleness {
  readonly reason: string;
  /** Handshake of the peer whose log is ahead of ours; null if that peer is in another cluster. */
  readonly newer: Handshake | null;
}

/**
 * The running nodes of this process, by node id. Clients call them directly, without a socket or
 * TLS. The nodes check the role of the caller as they do on the network.
 */
export class LocalNodes {
  readonly metadata = new Map<string, SessionHandler>();
  readonly storage = new Map<string, (caller: Role) => LocalShards>();
  /** Disks that a stopped storage node is still closing, by path. Reopening one must wait. */
  readonly closingDisks = new Map<string, Promise<void>>();
  readonly unresponsivePeers = new UnresponsivePeers();
  readonly seen = new SeenHistory();
  readonly watch = new SharedWatch();
  /** Called when a metadata node finds its data stale, for example restored from an old copy. */
  onStale: (staleness: Staleness) => void = () => undefined;
  /** Called each time a Raft stream to that address breaks or cannot be opened. */
  onUnreachable: (address: HostPort) => void = () => undefined;

  accessFor(role: Role, { clusterId, zone, nodeId }: Omit<PeerIdentity, 'role'>): LocalAccess {
    return { nodes: this, caller: { clusterId, zone, role, nodeId } };
  }
}

export interface LocalAccess {
  readonly nodes: LocalNodes;
  readonly caller: PeerIdentity;
}

/**
 * Returns a session that calls metadata node `nodeId` directly if it runs in this process, else
 * `remote`. Calls fail with UNAVAILABLE while the node is unresponsive, so that callers fail over.
 */
export function localFirstSession(
  nodeId: string,
  remote: Pick<SessionClient, 'call' | 'abandonCalls' | 'close'>,
  { nodes, caller }: LocalAccess,
  clock: Clock,
): MetadataSession {
  const pending = new LinkedList<(error: Error) => void>();
  let isClosed = false;
  const stopListening = nodes.unresponsivePeers.listen((peer, isUnresponsive) => {
    if (isUnresponsive && peer === nodeId) remote.abandonCalls();
  });
  return {
    call(body, timeoutMs, waitMs) {
      if (nodes.unresponsivePeers.has(nodeId) && !isClosed) {
        return Promise.reject(new StoreError('UNAVAILABLE', { peer: nodeId, sent: false }));
      }
      const handle = nodes.metadata.get(nodeId);
      if (handle === undefined || isClosed) return remote.call(body, timeoutMs, waitMs);
      return new Promise((resolve, reject) => {
        const fail = (error: Error): void => {
          cancelTimer();
          leave();
          reject(error);
        };
        const cancelTimer = clock.schedule(timeoutMs, () =>
          fail(new StoreError('TIMEOUT', { timeoutMs, sent: true })),
        );
        const leave = pending.add(fail);
        handle(body, caller).then(
          (response) => {
            cancelTimer();
            leave();
            resolve(response);
          },
          (error: unknown) =>
            fail(hasCode(error, 'UNAVAILABLE') ? error : new StoreError('INTERNAL', {}, error)),
        );
      });
    },
    close() {
      isClosed = true;
      stopListening();
      remote.close();
      for (const fail of pending.items()) fail(new StoreError('CANCELLED', { sent: true }));
    },
  };
}
