import { currentHostOf } from '@azimuth/placement';
import type { StorageNodeEntry } from '@azimuth/placement';
import { RpcClient, storageService } from '@azimuth/rpc';
import type { RpcAccess } from '@azimuth/rpc';

const STUBS_MAX = 1_024;

export type StorageStub = RpcClient<typeof storageService>;

/** Caches gRPC clients of storage nodes. Each verifies its peer's node id. */
export class StorageStubs {
  readonly #access: RpcAccess;
  /** By node, address and incarnation. A restarted node therefore gets a new connection. */
  readonly #stubs = new Map<string, StorageStub>();

  constructor({ rpc, tls, clusterId }: RpcAccess) {
    this.#access = { rpc, tls, clusterId };
  }

  of(
    node: Pick<StorageNodeEntry, 'nodeId' | 'incarnation' | 'host' | 'ip' | 'rpcPort'>,
  ): StorageStub {
    const { nodeId, incarnation, rpcPort: port } = node;
    const host = currentHostOf(node);
    const key = `${nodeId} ${host}:${port} ${incarnation}`;
    if (!this.#stubs.has(key) && this.#stubs.size >= STUBS_MAX) this.close();
    const peer = { host, port, expectedRole: 'storage', expectedNodeId: nodeId } as const;
    const stub =
      this.#stubs.get(key) ?? new RpcClient(storageService, { ...this.#access, ...peer });
    this.#stubs.set(key, stub);
    return stub;
  }

  close(): void {
    for (const stub of this.#stubs.values()) stub.close();
    this.#stubs.clear();
  }
}
