import { openDisks, StorageStubs } from '@azimuth/cluster-client';
import type { DiskStore } from '@azimuth/cluster-client';
import { lookUp } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { StorageNodeEntry } from '@azimuth/placement';
import type {
  ListGroupsResponse,
  ListShardsResponse,
  RequestOf,
  ResponseOf,
  RpcAccess,
  storageService,
} from '@azimuth/rpc';

import type { DiskScrubProgress } from './status/scrub-status';

/** Call timeout, after which a storage node counts as unresponsive. */
const IN_TIME = { timeoutMs: 5_000 };
const LIST_PAGE_MAX = 1_000;

const PRESENCE_OF = { INTACT: 'intact', ABSENT: 'absent', CORRUPT: 'corrupt' } as const;

/** A shard that a scrub or a read found corrupt. `pgId` is 0 if it is unknown. */
export interface ShardFinding {
  readonly pgId: number;
  readonly blobId: string;
  readonly shardIndex: number;
}

type Service = typeof storageService;

/** The queries that operators send to storage nodes. They return failures as values. */
export class StorageInspector {
  readonly #stubs: StorageStubs;

  constructor(access: RpcAccess) {
    this.#stubs = new StorageStubs(access);
  }

  async verifyShard(
    node: StorageNodeEntry,
    diskId: string,
    shard: Omit<ShardFinding, 'pgId'>,
  ): Promise<'intact' | 'absent' | 'corrupt' | 'unreachable'> {
    const response = await this.#call(node, 'VerifyShards', { diskId, shards: [shard] });
    return lookUp(PRESENCE_OF, response?.verdicts[0] ?? '') ?? 'unreachable';
  }

  /** The placement groups of which a disk has shards; null when the node does not respond. */
  async listGroups(node: StorageNodeEntry, diskId: string): Promise<readonly number[] | null> {
    const counts = await this.countShards(node, diskId);
    return counts && [...counts.keys()];
  }

  /** A disk's shard count by placement group; null if the node does not respond. */
  async countShards(
    node: StorageNodeEntry,
    diskId: string,
  ): Promise<ReadonlyMap<number, number> | null> {
    const response = await this.usageOf(node, diskId);
    return (
      response && new Map(response.pgIds.map((pgId, at) => [pgId, response.shardCounts[at] ?? 0]))
    );
  }

  /** A disk's shards and bytes by placement group; null if the node does not respond. */
  usageOf(node: StorageNodeEntry, diskId: string): Promise<ListGroupsResponse | null> {
    return this.#call(node, 'ListGroups', { diskId });
  }

  /** One page of a placement group's shards on a disk; null if the node does not respond. */
  listShards(
    node: StorageNodeEntry,
    query: { readonly diskId: string; readonly pgId: number; readonly afterBlobId: string },
  ): Promise<ListShardsResponse | null> {
    return this.#call(node, 'ListShards', { ...query, limit: LIST_PAGE_MAX });
  }

  /** Up to `limit` of a disk's shards that are not intact; null if the node does not respond. */
  async findingsOf(
    node: StorageNodeEntry,
    diskId: string,
    limit: number,
  ): Promise<readonly ShardFinding[] | null> {
    const page = await this.#call(node, 'ListFindings', { diskId, limit });
    const findings = page?.findings.map(({ pgId, shard }) => shard && { pgId, ...shard });
    return findings?.every((finding) => finding !== null) === true ? findings : null;
  }

  /** Scrub progress of the node's disks; empty when the node does not respond. */
  async scrubsOf(node: StorageNodeEntry): Promise<readonly DiskScrubProgress[]> {
    const response = await this.#call(node, 'GetStatistics', {});
    return (response?.disks ?? []).map((disk) => ({
      diskId: disk.diskId,
      share: disk.scrubShare,
      totalBytes: disk.scrubTotalBytes,
      expectedEndMs: disk.scrubExpectedEndMs,
      lastCompleteMs: disk.scrubLastCompleteMs === 0 ? null : disk.scrubLastCompleteMs,
      isLate: disk.isScrubLate,
      corruptShards: disk.corruptShards,
    }));
  }

  /** Counts the node's shard uploads in progress; null unless all its processes respond. */
  async countUploads(node: StorageNodeEntry): Promise<number | null> {
    const response = await this.#call(node, 'GetStatistics', {});
    return response === null || response.isPartial ? null : response.openUploads;
  }

  /** The backups on the node's disks. @throws StoreError when the node does not respond */
  backupsOf(
    node: StorageNodeEntry,
    clock: Clock,
    signal: AbortSignal,
  ): Promise<readonly DiskStore[]> {
    return openDisks(this.#stubs.of(node), clock, signal);
  }

  close(): void {
    this.#stubs.close();
  }

  /** Calls an RPC method on a storage node. Returns null if the call fails. */
  #call<Name extends keyof Service>(
    node: StorageNodeEntry,
    name: Name,
    request: RequestOf<Service[Name]>,
  ): Promise<ResponseOf<Service[Name]> | null> {
    const response = this.#stubs.of(node).call(name, request, IN_TIME);
    return response.catch(() => null);
  }
}
