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

import type { ScrubAnswer } from './status/scrub-status';

/** A node that takes longer counts as one that does not answer. */
const IN_TIME = { timeoutMs: 5_000 };
const LIST_PAGE_MAX = 1_000;

const PRESENCE_OF = { INTACT: 'intact', ABSENT: 'absent', CORRUPT: 'corrupt' } as const;

/** A shard that a scrub or a read found corrupt. `pgId` is 0 when the group is unknown. */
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

  /** Reads the shard from its disk and verifies it. */
  async verifyShard(
    node: StorageNodeEntry,
    diskId: string,
    shard: Omit<ShardFinding, 'pgId'>,
  ): Promise<'intact' | 'absent' | 'corrupt' | 'unreachable'> {
    const answer = await this.#ask(node, 'VerifyShards', { diskId, shards: [shard] });
    return lookUp(PRESENCE_OF, answer?.verdicts[0] ?? '') ?? 'unreachable';
  }

  /** The placement groups of which a disk has shards; null when the node does not answer. */
  async listGroups(node: StorageNodeEntry, diskId: string): Promise<readonly number[] | null> {
    const counts = await this.countShards(node, diskId);
    return counts && [...counts.keys()];
  }

  /** The number of shards of each placement group on a disk; null when the node does not answer. */
  async countShards(
    node: StorageNodeEntry,
    diskId: string,
  ): Promise<ReadonlyMap<number, number> | null> {
    const answer = await this.usageOf(node, diskId);
    return answer && new Map(answer.pgIds.map((pgId, at) => [pgId, answer.shardCounts[at] ?? 0]));
  }

  /** The shards and bytes of each placement group on a disk; null when the node does not answer. */
  usageOf(node: StorageNodeEntry, diskId: string): Promise<ListGroupsResponse | null> {
    return this.#ask(node, 'ListGroups', { diskId });
  }

  /** One page of the shards of a group on a disk; null when the node does not answer. */
  listShards(
    node: StorageNodeEntry,
    query: { readonly diskId: string; readonly pgId: number; readonly afterBlobId: string },
  ): Promise<ListShardsResponse | null> {
    return this.#ask(node, 'ListShards', { ...query, limit: LIST_PAGE_MAX });
  }

  /**
   * The shards that the disk should hold but that are not intact, at most `limit`. Null when the
   * node does not answer.
   */
  async findingsOf(
    node: StorageNodeEntry,
    diskId: string,
    limit: number,
  ): Promise<readonly ShardFinding[] | null> {
    const page = await this.#ask(node, 'ListFindings', { diskId, limit });
    const findings = page?.findings.map(({ pgId, shard }) => shard && { pgId, ...shard });
    return findings?.every((finding) => finding !== null) === true ? findings : null;
  }

  /** Scrub progress of the node's disks; empty when the node does not answer. */
  async scrubsOf(node: StorageNodeEntry): Promise<readonly ScrubAnswer[]> {
    const answer = await this.#ask(node, 'GetStatistics', {});
    return (answer?.disks ?? []).map((disk) => ({
      diskId: disk.diskId,
      share: disk.scrubShare,
      totalBytes: disk.scrubTotalBytes,
      expectedEndMs: disk.scrubExpectedEndMs,
      lastCompleteMs: disk.scrubLastCompleteMs === 0 ? null : disk.scrubLastCompleteMs,
      isLate: disk.isScrubLate,
      corruptShards: disk.corruptShards,
    }));
  }

  /**
   * The number of shards that the node is receiving; null when it, or a worker, does not answer.
   */
  async countUploads(node: StorageNodeEntry): Promise<number | null> {
    const answer = await this.#ask(node, 'GetStatistics', {});
    return answer === null || answer.isPartial ? null : answer.openUploads;
  }

  /** The backups on the node's disks. @throws StoreError when the node does not answer */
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

  /** Returns null when the call fails. */
  #ask<Name extends keyof Service>(
    node: StorageNodeEntry,
    name: Name,
    request: RequestOf<Service[Name]>,
  ): Promise<ResponseOf<Service[Name]> | null> {
    const response = this.#stubs.of(node).call(name, request, IN_TIME);
    return response.catch(() => null);
  }
}
