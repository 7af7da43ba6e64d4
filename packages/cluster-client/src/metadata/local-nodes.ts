import { hasCode, LinkedList, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { Greeting } from '@azimuth/records';
import type { Address, PeerIdentity, Role, SessionClient, SessionHandler } from '@azimuth/rpc';

import { SilentPeers } from '../storage/silent-peers';
import type { StorageClient } from '../storage/storage-client';
import { SeenHistory } from './seen-history';
import type { MetadataSession } from './session-table';
import { SharedWatch } from './shared-watch';

/** The transfers of a storage node in this process. */
export type LocalShards = Pick<StorageClient, 'openShard' | 'readShard'>;

/** Why a metadata node has stopped serving. */
export interface Staleness {
  readonly reason: string;
  /** The node with the right history; null when it belongs to another cluster. */
  readonly newer: Greeting | null;
}

/**
 * The running nodes of this process, by node id. Clients call them directly, without a socket or
 * TLS. The nodes check the role of the caller as they do on the network.
 */
export class LocalNodes {
  readonly metadata = new Map<string, SessionHandler>();
  readonly storage = new Map<string, (caller: Role) => LocalShards>();
  /** By path, the disks that a stopped storage node is still closing. They may hold their index. */
  readonly closingDisks = new Map<string, Promise<void>>();
  readonly silentPeers = new SilentPeers();
  readonly seen = new SeenHistory();
  readonly watch = new SharedWatch();
  /** The owner of the process sets this, if it can bring a stale metadata node back. */
  onStale: (staleness: Staleness) => void = () => undefined;
  /** Called each time a Raft stream to that address breaks or cannot be opened. */
  onUnreachable: (address: Address) => void = () => undefined;

  /** Returns these nodes as one caller sees them. */
  accessFor(role: Role, { clusterId, zone, nodeId }: Omit<PeerIdentity, 'role'>): LocalAccess {
    return { nodes: this, caller: { clusterId, zone, role, nodeId } };
  }
}

export interface LocalAccess {
  readonly nodes: LocalNodes;
  readonly caller: PeerIdentity;
}

/**
 * Calls the metadata node `nodeId` directly while it runs in this process, and else `remote`. Calls
 * fail with UNAVAILABLE while the node is silent, so that the caller asks another one.
 */
export function localFirstSession(
  nodeId: string,
  remote: Pick<SessionClient, 'call' | 'abandonCalls' | 'close'>,
  { nodes, caller }: LocalAccess,
  clock: Clock,
): MetadataSession {
  const pending = new LinkedList<(error: Error) => void>();
  let isClosed = false;
  const stopListening = nodes.silentPeers.listen((peer, isSilent) => {
    if (isSilent && peer === nodeId) remote.abandonCalls();
  });
  return {
    call(body, timeoutMs, waitMs) {
      if (nodes.silentPeers.has(nodeId) && !isClosed) {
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
          (answer) => {
            cancelTimer();
            leave();
            resolve(answer);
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
