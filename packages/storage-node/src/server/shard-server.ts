import { checksumTableBytes, PAGE_BYTES } from '@azimuth/cluster-client';
import type {
  LocalShards,
  QueueProgress,
  SeenHistory,
  ShardSumRequest,
} from '@azimuth/cluster-client';
import { StoreError } from '@azimuth/common';
import type { Logger, RateLimiter } from '@azimuth/common';
import type { Role } from '@azimuth/rpc';

import type { ClientLoad } from '../repair/client-load';
import type { ShardSum } from '../repair/shard-summer';
import { UNWRITTEN_BYTES_MAX } from '../segment/own-segment-writer';
import { SHARD_SIZE_BYTES_MAX } from '../segment/segment-format';
import { READ_PIECE_BYTES } from '../store/segment-shard-reader';
import type { SegmentStore } from '../store/segment-store';
import { BufferBudget } from './buffer-budget';
import type { BulkSessions } from './bulk-sessions';
import { localShards } from './local-shards';
import { OpenUploads } from './open-uploads';
import { RateLimitedBody, REPAIR_PIECE_BYTES } from './rate-limited-body';
import type { Exchange, ShardExchange } from './request-connection';
import { sendShard } from './send-shard';
import { statusOf } from './shard-error';
import { ShardListener } from './shard-listener';
import type { ShardListenerOptions } from './shard-listener';
import { parseShardRequest } from './shard-request';
import type { ShardRequest } from './shard-request';
import { WriteThroughUpload } from './write-through-upload';

/** Buffer memory is limited per disk. Repair reads that span disks count under this fake id. */
const SUMS = 'sums';
/** Upper bound on the bytes that encryption's authentication tags add to an erasure code block. */
const TAGS_BYTES_MAX = 1024;

export interface ShardTraffic extends Outcome {
  readonly operation: ShardRequest['kind'] | 'invalid';
  readonly code: string;
  readonly seconds: number;
}

export interface ShardServerOptions extends Omit<ShardListenerOptions, 'onExchange'> {
  readonly stores: ReadonlyMap<string, SegmentStore>;
  readonly sessions: BulkSessions;
  readonly clusterId: string;
  readonly seen: Pick<SeenHistory, 'recoveryEpoch'>;
  readonly inFlightBytesMax: number;
  readonly logger: Logger;
  readonly repairLimiter: RateLimiter;
  readonly clientLoad: ClientLoad;
  sum(request: ShardSumRequest): Promise<ShardSum>;
  onTraffic(traffic: ShardTraffic): void;
}

export interface ShardServer {
  readonly port: number;
  readonly uploads: Pick<OpenUploads, 'count' | 'drained'>;
  /** Serves a caller in this process. */
  readonly local: (caller: Role) => LocalShards;
  close(): Promise<void>;
}

/** Roles that may read and write shards. */
export const BULK_ROLES: readonly Role[] = ['gateway', 'curator', 'admin'];
/** Roles that may get a session key, which signs their shard requests when TLS is not used. */
export const SESSION_ROLES: readonly Role[] = [...BULK_ROLES, 'replication', 'storage'];

/** The role of peer storage nodes, which may only read the shards that they need for rebuilds. */
const PULLING_ROLE: Role = 'storage';
/** Roles that work in the background. They have lower priority than all others. */
const REPAIR_ROLES: readonly (Role | null)[] = ['curator', PULLING_ROLE];
/** Longest that throttling delays a repair request, so that its sender does not time out. */
const REPAIR_WAIT_MAX_MS = 1_500;

/** Serves shards over HTTP/1.1, in the subset that `request-connection.ts` describes. */
export async function startShardServer(options: ShardServerOptions): Promise<ShardServer> {
  const handler = new ShardRequestHandler(options);
  const onExchange = (exchange: ShardExchange): void => void handler.handle(exchange);
  const listener = await ShardListener.start({ ...options, onExchange });
  if (options.mode === 'insecure-plain') {
    options.logger.warn({}, 'shard requests are not authenticated: for loopback benchmarks only');
  }
  const loans = { sizeBytes: 0 };
  const progress = new Map<string, QueueProgress>();
  return {
    port: listener.port,
    uploads: handler.uploads,
    local: (caller) =>
      localShards(
        (request, exchange) => handler.serve(caller, request, exchange),
        options.clock,
        loans,
        progress,
      ),
    close: () => listener.close(),
  };
}

interface Outcome {
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

const NO_BYTES: Outcome = { receivedBytes: 0, sentBytes: 0 };

class ShardRequestHandler {
  readonly uploads: OpenUploads;
  readonly #options: ShardServerOptions;
  readonly #buffers: BufferBudget;

  constructor(options: ShardServerOptions) {
    this.#options = options;
    this.uploads = new OpenUploads(options.clock);
    this.#buffers = new BufferBudget(options.inFlightBytesMax, options.clock);
  }

  /** Authenticates, parses and serves one request, and responds to errors. Never rejects. */
  async handle(exchange: ShardExchange): Promise<void> {
    let parsed: ShardRequest | null = null;
    try {
      // Authenticate before parsing, so that a stranger cannot even learn if its request is valid.
      const role = this.#authorize(exchange);
      exchange.trust();
      const { method, target, headers } = exchange.head;
      // Reject callers whose cluster map predates a disaster recovery of the metadata. Other
      // storage nodes (`PULLING_ROLE`) have no map, and are exempt: they read only to rebuild a
      // shard, and whoever requested that rebuild has passed the same check.
      if (role !== PULLING_ROLE)
        requireRecoveryEpoch(Number(headers.get('x-azimuth-recovery') ?? 0), this.#options.seen);
      parsed = parseShardRequest(method, target);
      await this.serve(role, parsed, exchange);
    } catch (error) {
      const { status, code } = statusOf(error);
      if (parsed === null)
        this.#options.onTraffic({ operation: 'invalid', code, seconds: 0, ...NO_BYTES });
      if (exchange.isResponseBegun) exchange.destroy();
      else exchange.respond(status, { 'x-azimuth-error': code });
    }
  }

  /** Serves an authenticated request. The caller turns a thrown error into a response. */
  async serve(role: Role | null, parsed: ShardRequest, exchange: Exchange): Promise<void> {
    const { clock, logger } = this.#options;
    const startedMs = clock.monotonicMs();
    const operation = parsed.kind;
    let code = 'OK';
    let outcome = NO_BYTES;
    try {
      checkRole(role, operation);
      const isRepair = operation === 'sum' || REPAIR_ROLES.includes(role);
      outcome = isRepair
        ? await this.#serveRepair(parsed, exchange)
        : await this.#serveClient(parsed, exchange);
    } catch (error) {
      code = statusOf(error).code;
      if (code === 'INTERNAL') logger.error({ error, operation }, 'shard request failed');
      throw error;
    } finally {
      const seconds = (clock.monotonicMs() - startedMs) / 1000;
      this.#options.onTraffic({ operation, code, seconds, ...outcome });
    }
  }

  /** Returns the role of the sender, or null in the mode without authentication. */
  #authorize({ identity, head }: ShardExchange): Role | null {
    const { mode, sessions, clusterId } = this.#options;
    if (mode === 'insecure-plain') return null;
    if (mode === 'secure') {
      if (identity?.clusterId !== clusterId) throw new StoreError('UNAUTHENTICATED');
      if (!SESSION_ROLES.includes(identity.role)) throw new StoreError('PERMISSION_DENIED');
      return identity.role;
    }
    return sessions.verify({
      method: head.method,
      target: head.target,
      contentLength: head.contentLength,
      sessionId: head.headers.get('x-azimuth-session') ?? '',
      expires: head.headers.get('x-azimuth-expires') ?? '',
      mac: head.headers.get('x-azimuth-mac') ?? '',
    });
  }

  /** Waits for the repair rate limit, so that repair does not slow down clients. */
  async #serveRepair(parsed: ShardRequest, exchange: Exchange): Promise<Outcome> {
    const bytes = repairBytesOf(parsed, exchange.head.contentLength);
    if (bytes > 0) {
      const cost = { bytes, operations: 1 };
      await this.#options.repairLimiter.take(cost, { waitMaxMs: REPAIR_WAIT_MAX_MS });
    }
    return this.#serve(parsed, exchange, true);
  }

  async #serveClient(parsed: ShardRequest, exchange: Exchange): Promise<Outcome> {
    const { clientLoad, clock } = this.#options;
    const startedMs = clock.monotonicMs();
    const end = clientLoad.begin();
    let readMs: number | null = null;
    try {
      const outcome = await this.#serve(parsed, exchange, false);
      if (parsed.kind === 'get') readMs = clock.monotonicMs() - startedMs;
      return outcome;
    } finally {
      end(readMs);
    }
  }

  async #serve(parsed: ShardRequest, exchange: Exchange, isRepair: boolean): Promise<Outcome> {
    if (parsed.kind === 'sum') return this.#sum(parsed.sum, exchange);
    const store = this.#options.stores.get(parsed.diskId);
    if (store === undefined) throw new StoreError('DISK_UNKNOWN', { diskId: parsed.diskId });
    switch (parsed.kind) {
      case 'put':
        return this.#put(store, parsed, exchange, isRepair);
      case 'cut':
        await this.uploads.cut(parsed, parsed.cut);
        exchange.respond(201);
        return NO_BYTES;
      case 'get':
        return this.#get(store, parsed, exchange);
      case 'head': {
        const attributes = await store.stat(parsed.id);
        if (attributes === null) throw new StoreError('SHARD_NOT_FOUND');
        exchange.respond(200, { 'x-azimuth-shard-size': attributes.shardSizeBytes });
        return NO_BYTES;
      }
      case 'delete':
        await store.delete(parsed.id);
        exchange.respond(204);
        return NO_BYTES;
      case 'list': {
        const page = await store.list(parsed.pgId, parsed.afterBlobId, parsed.limit);
        const body = Buffer.from(JSON.stringify(page));
        exchange.respond(200, { 'content-type': 'application/json' }, body);
        return { receivedBytes: 0, sentBytes: body.byteLength };
      }
    }
  }

  async #put(
    store: SegmentStore,
    { diskId, id, attributes, sender }: Extract<ShardRequest, { kind: 'put' }>,
    exchange: Exchange,
    isRepair: boolean,
  ): Promise<Outcome> {
    const { shardSizeBytes } = attributes;
    const wireBytes = shardSizeBytes + checksumTableBytes(shardSizeBytes);
    if (exchange.head.contentLength !== wireBytes) {
      throw new StoreError('SHARD_SIZE_MISMATCH', { expectedBytes: wireBytes });
    }
    const heldBytes = Math.min(wireBytes, UNWRITTEN_BYTES_MAX);
    const acquire = (signal: AbortSignal) =>
      this.#buffers.acquire(diskId, UNWRITTEN_BYTES_MAX, signal);
    // A gateway sends a one-block shard only once it has all of it. So it is safe to buffer the
    // whole shard here: a slow S3 client cannot tie up that memory.
    const isOneBlock = shardSizeBytes <= attributes.blockBytes + TAGS_BYTES_MAX;
    const release =
      this.#buffers.tryReserve(sender, heldBytes) ??
      (isOneBlock ? await this.#buffers.acquire(diskId, heldBytes) : null);
    try {
      const upload = await store.beginPut(id, attributes, release ? undefined : 'flushable');
      const { clock, repairLimiter } = this.#options;
      const writeThrough = release
        ? null
        : new WriteThroughUpload({ upload, attributes, acquire, clock });
      const body = writeThrough ?? upload;
      const remove = this.uploads.add({ diskId, id }, { attributes, upload, exchange });
      try {
        await exchange.receive(isRepair ? new RateLimitedBody(body, repairLimiter) : body);
        await body.finish();
      } catch (error) {
        await upload.abort();
        throw error;
      } finally {
        remove();
        await writeThrough?.close();
      }
      exchange.respond(201);
      return { receivedBytes: wireBytes, sentBytes: 0 };
    } finally {
      release?.();
    }
  }

  async #get(
    store: SegmentStore,
    { id, offsetBytes, lengthBytes, isUnchecked, sender }: Extract<ShardRequest, { kind: 'get' }>,
    exchange: Exchange,
  ): Promise<Outcome> {
    const heldBytes = Math.min(READ_PIECE_BYTES, (lengthBytes ?? Infinity) + PAGE_BYTES);
    const release =
      this.#buffers.tryReserve(sender, heldBytes) ??
      (await this.#buffers.acquire(store.diskId, heldBytes));
    try {
      const range = { offsetBytes, lengthBytes: lengthBytes ?? SHARD_SIZE_BYTES_MAX, isUnchecked };
      const reader = await store.openRead(id, range);
      try {
        return { receivedBytes: 0, sentBytes: await sendShard(exchange, reader) };
      } finally {
        reader.close();
      }
    } finally {
      release();
    }
  }

  async #sum(request: ShardSumRequest, exchange: Exchange): Promise<Outcome> {
    const heldBytes = request.lengthBytes * (request.terms.length + 1);
    const release = await this.#buffers.acquire(SUMS, heldBytes);
    try {
      const sum = await this.#options.sum(request);
      try {
        const { bytes, table } = sum;
        const sentBytes = bytes.byteLength + table.byteLength;
        await exchange.begin(200, { 'content-length': sentBytes }, [bytes, table], true);
        return { receivedBytes: 0, sentBytes };
      } finally {
        sum.release();
      }
    } finally {
      release();
    }
  }
}

/**
 * Rejects a caller whose metadata predates a disaster recovery, because it could delete shards that
 * the recovered metadata references. @throws StoreError UNAVAILABLE
 */
export function requireRecoveryEpoch(epoch: number, seen: ShardServerOptions['seen']): void {
  if (epoch >= seen.recoveryEpoch) return;
  throw new StoreError('UNAVAILABLE', {
    reason: 'the caller follows metadata from before a recovery',
  });
}

/** The request kinds allowed to each restricted role. Other authorised roles may send all. */
const ALLOWED: Partial<Record<Role, readonly ShardRequest['kind'][]>> = {
  gateway: ['put', 'cut', 'get', 'head', 'delete', 'list'],
  replication: ['get'],
  [PULLING_ROLE]: ['get', 'sum'],
};

/** @throws StoreError PERMISSION_DENIED unless the role may send this kind of request */
function checkRole(role: Role | null, kind: ShardRequest['kind']): void {
  const isAllowed = role === null || (ALLOWED[role]?.includes(kind) ?? true);
  if (!isAllowed) throw new StoreError('PERMISSION_DENIED', { kind });
}

/**
 * Bytes to charge to the repair rate limit before serving a request. For an upload, that is at most
 * `REPAIR_PIECE_BYTES`; the rest of the body is charged as it arrives.
 */
function repairBytesOf(parsed: ShardRequest, contentLength: number): number {
  if (parsed.kind === 'sum') return parsed.sum.lengthBytes * (parsed.sum.terms.length + 1);
  if (parsed.kind === 'get') return parsed.lengthBytes ?? READ_PIECE_BYTES;
  return Math.min(contentLength, REPAIR_PIECE_BYTES);
}
