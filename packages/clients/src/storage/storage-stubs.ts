import { currentHostOf } from '@azimuth/placement';
import type { StorageNodeEntry } from '@azimuth/placement';
import { StorageStub } from '@azimuth/proto';
import type { StorageStubClient } from '@azimuth/proto';
import { createClient } from '@azimuth/rpc';
import type { TlsMaterial } from '@azimuth/rpc';

const STUBS_MAX = 1_024;

/** gRPC stubs of storage nodes. Each accepts only the node that the cluster map names. */
export class StorageStubs {
  readonly #identity: { readonly tls: TlsMaterial; readonly clusterId: string };
  /** By node, address and incarnation. A restarted node therefore gets a new connection. */
  readonly #stubs = new Map<string, StorageStubClient>();

  constructor(tls: TlsMaterial, clusterId: string) {
    this.#identity = { tls, clusterId };
  }

  of(
    node: Pick<StorageNodeEntry, 'nodeId' | 'incarnation' | 'host' | 'ip' | 'rpcPort'>,
  ): StorageStubClient {
    const { nodeId, incarnation, rpcPort: port } = node;
    const host = currentHostOf(node);
    const key = `${nodeId} ${host}:${port} ${incarnation}`;
    if (!this.#stubs.has(key) && this.#stubs.size >= STUBS_MAX) this.close();
    const peer = { host, port, expectedRole: 'storage', expectedNodeId: nodeId } as const;
    const stub = this.#stubs.get(key) ?? createClient(StorageStub, { ...this.#identity, ...peer });
    this.#stubs.set(key, stub);
    return stub;
  }

  close(): void {
    for (const stub of this.#stubs.values()) stub.close();
    this.#stubs.clear();
  }
}
