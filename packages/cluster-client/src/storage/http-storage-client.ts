import {
  assert,
  formatAddress,
  hasCode,
  offAbort,
  onAbort,
  StoreError,
  unlessAborted,
  untilBeatMs,
} from '@azimuth/common';
import type { BulkMode, Logger, NetworkContext } from '@azimuth/common';
import { currentHostOf } from '@azimuth/placement';
import type { StorageNodeEntry } from '@azimuth/placement';
import { isBlobId } from '@azimuth/records';
import { dialedAddress } from '@azimuth/rpc';
import type { RpcAccess } from '@azimuth/rpc';

import { connectShardTls } from '../adapters/connect-shard-tls';
import type { LocalAccess, LocalShards } from '../metadata/local-nodes';
import { BodyReceiver } from './body-receiver';
import type { ExchangeEnd } from './body-receiver';
import { BulkSessions, rpcSessionIssuer, sessionHeaders } from './bulk-session';
import type { SessionIssuer, SignedRequest } from './bulk-session';
import { ConnectionPool } from './connection-pool';
import { checksumTableBytes } from './page-checksums';
import { unavailable } from './shard-connection';
import type { ShardConnection, SocketFactory } from './shard-connection';
import { formatShardSum } from './shard-sum';
import type { ShardSumRequest } from './shard-sum';
import { HttpShardWriter } from './shard-writer';
import { PAGE_BYTES } from './storage-client';
import type {
  ReadShardOptions,
  ShardAddress,
  ShardAttributes,
  ShardPage,
  ShardRange,
  ShardSumReader,
  ShardWriter,
  StorageClient,
} from './storage-client';

export interface StorageClientOptions extends RpcAccess, NetworkContext {
  readonly local?: LocalAccess | undefined;
  readonly bulkMode: BulkMode;
  readonly logger: Logger;
  /** A request fails when no byte moves in either direction for this long; default 3 s. */
  readonly progressTimeoutMs?: number | undefined;
  /** Timeout for the response to a shard write, which needs an fsync; default 5 s. */
  readonly responseTimeoutMs?: number | undefined;
  /** Maximum number of connections for one disk. */
  readonly connectionsMax?: number | undefined;
  /** Fetches a signing key from a storage node. Default: `IssueSession` over mutual TLS. */
  readonly issueSession?: SessionIssuer | undefined;
}

/** Default connection limit per disk. Enough for one connection per concurrent upload. */
const CONNECTIONS_OF_DISK_MAX = 4_096;
const SWEEP_INTERVAL_MS = 200;
const POOL_UNUSED_MAX_MS = 60_000;

/** Placeholder disk id for requests that address a storage node rather than one of its disks. */
const ANY_DISK = '0'.repeat(32);

/** A storage client over HTTP/1.1; see `storage-client.ts` for the wire format. */
export function createStorageClient(options: StorageClientOptions): StorageClient & ShardSumReader {
  return new HttpStorageClient(options);
}

/** A connection's target: one disk, since a node's disks may be in different processes. */
type Destination = Pick<ShardAddress, 'node' | 'diskId'>;

interface ExchangeRequest extends SignedRequest, Destination {
  /** The buffer that receives shard bytes. If absent, the response body is a small document. */
  readonly shard?: Uint8Array;
  readonly isUnchecked?: boolean | undefined;
  /** Time added to the idle timeout, for a request that the storage node needs long to process. */
  readonly workMs?: number;
  readonly signal?: AbortSignal | undefined;
}

class HttpStorageClient implements StorageClient, ShardSumReader {
  readonly #options: StorageClientOptions;
  readonly #progressTimeoutMs: number;
  readonly #sessions: BulkSessions;
  readonly #pools = new Map<string, ConnectionPool>();
  #cancelSweep: (() => void) | null = null;
  #sweepDueMs = 0;
  #isClosed = false;

  constructor(options: StorageClientOptions) {
    this.#options = options;
    this.#progressTimeoutMs = options.progressTimeoutMs ?? 3_000;
    const issue = options.issueSession ?? rpcSessionIssuer(options);
    this.#sessions = new BulkSessions(issue, options.clock);
    if (options.bulkMode === 'insecure-plain') {
      options.logger.warn({}, 'shard requests are not authenticated: for loopback benchmarks only');
    }
  }

  openShard(address: ShardAddress, attributes: ShardAttributes, signal?: AbortSignal): ShardWriter {
    const local = this.#localShards(address.node);
    if (local !== undefined) return local.openShard(address, attributes, signal);
    const { profile, shardSizeBytes } = attributes;
    const request = {
      method: 'PUT',
      target:
        `${shardPath(address)}?pg=${attributes.pgId}&k=${profile.k}&m=${profile.m}` +
        `&size=${attributes.blobSizeBytes}&block=${attributes.blockBytes}${senderOf(address)}`,
      contentLength: shardSizeBytes + checksumTableBytes(shardSizeBytes),
    };
    const responseTimeoutMs = this.#options.responseTimeoutMs ?? 5_000;
    return new HttpShardWriter({
      pool: this.#poolOf(address),
      signHead: () => this.#headOf(address.node, request),
      sendCut: ({ blobSizeBytes, tableChecksum }, cancelled) =>
        this.#exchange({
          node: address.node,
          diskId: address.diskId,
          method: 'POST',
          target: `${shardPath(address)}?size=${blobSizeBytes}&checksum=${tableChecksum}`,
          contentLength: 0,
          workMs: responseTimeoutMs,
          signal: cancelled,
        }),
      shardSizeBytes,
      nowMs: () => this.#options.clock.monotonicMs(),
      progressTimeoutMs: this.#progressTimeoutMs,
      responseTimeoutMs,
      onError: (error) => this.#onError(address.node, error),
      signal,
    });
  }

  async readShard(
    address: ShardAddress,
    range: ShardRange,
    options: ReadShardOptions = {},
  ): Promise<Uint8Array> {
    const local = this.#localShards(address.node);
    if (local !== undefined) return local.readShard(address, range, options);
    const { offsetBytes, lengthBytes } = range;
    const target =
      `${shardPath(address)}?offset=${offsetBytes}&length=${lengthBytes}${senderOf(address)}` +
      (range.isUnchecked === true ? '&unchecked' : '');
    return this.#readRange(address, { target, ...range }, options);
  }

  readSum(
    node: StorageNodeEntry,
    sum: ShardSumRequest,
    options: ReadShardOptions = {},
  ): Promise<Uint8Array> {
    return this.#readRange(
      { node, diskId: ANY_DISK },
      { ...sum, target: formatShardSum(sum) },
      options,
    );
  }

  #localShards({ nodeId }: StorageNodeEntry): LocalShards | undefined {
    const { local } = this.#options;
    return local?.nodes.storage.get(nodeId)?.(local.caller.role);
  }

  async #readRange(
    { node, diskId }: Destination,
    range: ShardRange & { readonly target: string },
    options: ReadShardOptions,
  ): Promise<Uint8Array> {
    const { target, offsetBytes, lengthBytes, isUnchecked } = range;
    const { signal } = options;
    assert(offsetBytes % PAGE_BYTES === 0, 'shard range does not start at a page');
    assert(lengthBytes > 0, 'empty shard range');
    const memory = options.target ?? Buffer.allocUnsafe(lengthBytes);
    assert(memory.length >= lengthBytes, 'target shorter than the shard range');
    const shard = memory.subarray(0, lengthBytes);
    await this.#exchange({
      node,
      diskId,
      method: 'GET',
      target,
      contentLength: 0,
      shard,
      isUnchecked,
      signal,
    });
    return shard;
  }

  async deleteShard(address: ShardAddress, signal?: AbortSignal): Promise<void> {
    const request = { method: 'DELETE', target: shardPath(address), contentLength: 0 };
    await this.#exchange({ ...request, ...address, signal });
  }

  async listShards(
    node: StorageNodeEntry,
    query: Parameters<StorageClient['listShards']>[1],
    signal?: AbortSignal,
  ): Promise<ShardPage> {
    const after = query.afterBlobId === null ? '' : `&after=${query.afterBlobId}`;
    const target = `/shards/${query.diskId}?pg=${query.pgId}${after}&limit=${query.limit}`;
    const request = { node, diskId: query.diskId, method: 'GET', target, contentLength: 0, signal };
    return parseShardList(await this.#exchange(request));
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelSweep?.();
    this.#cancelSweep = null;
    for (const pool of this.#pools.values()) pool.close();
    return Promise.resolve();
  }

  /** Sends an idempotent request. Retries once if the pooled connection or session key is stale. */
  async #exchange(request: ExchangeRequest): Promise<Buffer> {
    try {
      for (let attempt = 0; ; attempt += 1) {
        if (request.signal?.aborted === true) throw new StoreError('CANCELLED');
        const head = await unlessAborted(this.#headOf(request.node, request), request.signal);
        const pool = this.#poolOf(request);
        const connection = await pool.acquire(attempt > 0, request.signal);
        const isReused = connection.exchangeCount > 0;
        try {
          return await this.#run(pool, connection, head, request);
        } catch (error) {
          const isLost = hasCode(error, 'UNAVAILABLE') && connection.hasNoResponse;
          const isStale = isReused && attempt === 0 && isLost;
          const isSessionOld = attempt === 0 && hasCode(error, 'UNAUTHENTICATED');
          if (isSessionOld) this.#sessions.forget(request.node);
          if (!isStale && !isSessionOld) throw error;
        }
      }
    } catch (error) {
      const failure = error instanceof StoreError ? error : new StoreError('INTERNAL', {}, error);
      this.#onError(request.node, failure);
      throw failure;
    }
  }

  #run(
    pool: ConnectionPool,
    connection: ShardConnection,
    head: string,
    request: ExchangeRequest,
  ): Promise<Buffer> {
    const { clock } = this.#options;
    return new Promise((resolve, reject) => {
      const onProgress = (): void => {
        connection.deadlineMs =
          clock.monotonicMs() + this.#progressTimeoutMs + (request.workMs ?? 0);
      };
      const cancel = (): void => connection.destroy(new StoreError('CANCELLED'));
      const settle = (): void => {
        offAbort(request.signal, cancel);
        pool.release(connection);
      };
      const end: ExchangeEnd = {
        resolve(result) {
          settle();
          resolve(result);
        },
        reject(error) {
          settle();
          reject(error);
        },
        onProgress,
      };
      onProgress();
      connection.begin(new BodyReceiver(end, request.shard, request.isUnchecked));
      connection.send([head], () => undefined);
      onAbort(request.signal, cancel);
    });
  }

  #headOf(node: StorageNodeEntry, request: SignedRequest): string | Promise<string> {
    const host = formatAddress({ host: node.host, port: node.bulkPort });
    const start =
      `${request.method} ${request.target} HTTP/1.1\r\nhost: ${host}\r\n` +
      `content-length: ${request.contentLength}\r\n` +
      (node.recoveryEpoch === undefined ? '' : `x-azimuth-recovery: ${node.recoveryEpoch}\r\n`);
    if (this.#options.bulkMode !== 'crc') return `${start}\r\n`;
    const { clock } = this.#options;
    const session = this.#sessions.sessionOf(node);
    if (!(session instanceof Promise)) {
      return `${start}${sessionHeaders(session, request, clock.monotonicMs())}\r\n`;
    }
    return session.then(
      (key) => `${start}${sessionHeaders(key, request, clock.monotonicMs())}\r\n`,
    );
  }

  #onError(node: StorageNodeEntry, error: StoreError): void {
    if (hasCode(error, 'UNAUTHENTICATED', 'PERMISSION_DENIED')) this.#sessions.forget(node);
    if (hasCode(error, 'CANCELLED', 'SHARD_NOT_FOUND')) return;
    this.#options.logger.debug({ nodeId: node.nodeId, error }, 'shard request failed');
  }

  #poolOf({ node, diskId }: Destination): ConnectionPool {
    const key = `${diskId} ${node.nodeId} ${node.host}:${node.bulkPort} ${node.incarnation}`;
    let pool = this.#pools.get(key);
    if (pool === undefined) {
      assert(!this.#isClosed, 'storage client used after close');
      pool = new ConnectionPool({
        open: this.#socketFactory({ node, diskId }),
        clock: this.#options.clock,
        connectionsMax: this.#options.connectionsMax ?? CONNECTIONS_OF_DISK_MAX,
      });
      this.#pools.set(key, pool);
    }
    this.#scheduleSweep();
    return pool;
  }

  #socketFactory({ node, diskId }: Destination): SocketFactory {
    const address = { host: currentHostOf(node), port: node.bulkPort };
    const { network, tls, clusterId, bulkMode } = this.#options;
    const dialed = dialedAddress(tls.addressMap, address);
    if (bulkMode !== 'secure') {
      return (reader) => ({
        socket: network.connect(dialed, reader),
        isInPlace: true,
        connectEvent: 'connect',
      });
    }
    return () => ({
      socket: connectShardTls(dialed, tls, { clusterId, nodeId: node.nodeId, diskId }),
      isInPlace: false,
      connectEvent: 'secureConnect',
    });
  }

  #scheduleSweep(delayMs = SWEEP_INTERVAL_MS): void {
    if (this.#cancelSweep !== null || this.#isClosed) return;
    const { clock } = this.#options;
    this.#sweepDueMs = clock.monotonicMs() + delayMs;
    this.#cancelSweep = clock.schedule(delayMs, () => {
      this.#cancelSweep = null;
      this.#sweep();
    });
  }

  #sweep(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const lateMs = nowMs - this.#sweepDueMs;
    for (const [key, pool] of this.#pools) {
      if (lateMs > SWEEP_INTERVAL_MS) pool.postpone(lateMs);
      pool.sweep(nowMs);
      if (pool.unusedSinceMs() < nowMs - POOL_UNUSED_MAX_MS) this.#pools.delete(key);
    }
    if ([...this.#pools.values()].some(({ isBusy }) => isBusy)) this.#scheduleSweep();
    // When idle, check timeouts only once a second: no new request can time out sooner.
    else if (this.#pools.size > 0) this.#scheduleSweep(untilBeatMs(this.#options.clock));
  }
}

function shardPath(address: ShardAddress): string {
  return `/shards/${address.diskId}/${address.blobId}/${address.shardIndex}`;
}

function senderOf({ sender }: ShardAddress): string {
  return sender === undefined ? '' : `&sender=${encodeURIComponent(sender)}`;
}

function parseShardList(body: Buffer): ShardPage {
  const { shards, isTruncated } = JSON.parse(body.toString('utf8')) as Partial<ShardPage>;
  if (!Array.isArray(shards) || typeof isTruncated !== 'boolean')
    throw unavailable('malformed shard list');
  const listed: ShardPage['shards'] = shards;
  if (!listed.every(({ blobId }) => isBlobId(blobId))) throw unavailable('malformed id');
  return { shards: listed, isTruncated };
}
