import { createHmac } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { request as httpRequest } from 'node:http';

import { createStorageClient, PAGE_BYTES } from '@azimuth/cluster-client';
import type { BulkSessionKey, ShardAddress, StorageClient } from '@azimuth/cluster-client';
import {
  RateLimiter,
  seededRandom,
  silentLogger,
  StoreError,
  systemClock,
  systemNetwork,
  systemProcess,
} from '@azimuth/common';
import type { StorageNodeEntry } from '@azimuth/placement';
import { ageOrderOf } from '@azimuth/records';
import { systemRpc } from '@azimuth/rpc';
import { makeShard, MemoryIndexBackend, putShard, wireOf } from '@azimuth/testkit';
import type { ShardFixture } from '@azimuth/testkit';

import { BulkSessions, newSessionSecret } from '../../src/server/bulk-sessions';
import { startShardServer } from '../../src/server/shard-server';
import type { ShardServer } from '../../src/server/shard-server';
import type { SegmentStore } from '../../src/store/segment-store';
import { MIB, NO_REPAIR, openStore, OWNER, simMachine } from '../store-fixture';

const random = seededRandom(77);
const PEER = { clusterId: OWNER.clusterId, role: 'gateway' as const, nodeId: 'g', zone: 'a' };
const tls = { caPem: Buffer.alloc(0), certPem: Buffer.alloc(0), keyPem: Buffer.alloc(0) };

let store: SegmentStore;
let server: ShardServer;
let sessions: BulkSessions;
let session: BulkSessionKey;
let client: StorageClient;
let machine: ReturnType<typeof simMachine>;
let node: StorageNodeEntry;
/** Emits the code of every request that ended. */
let traffic: EventEmitter;
let seen: { recoveryEpoch: number };

beforeEach(async () => {
  machine = simMachine(1);
  store = await openStore(machine);
  sessions = new BulkSessions(
    newSessionSecret('incarnation-1', random),
    { monotonicMs: () => systemClock.wallMs() },
    random,
  );
  session = sessions.issue(PEER);
  traffic = new EventEmitter();
  seen = { recoveryEpoch: 0 };
  server = await startServer(8 * MIB);
  node = {
    nodeId: OWNER.nodeId,
    zone: 'a',
    host: '127.0.0.1',
    bulkPort: server.port,
    rpcPort: 1,
    adminPort: 1,
    incarnation: 'incarnation-1',
    state: 'up',
  };
  client = createStorageClient({
    rpc: systemRpc,
    network: systemNetwork,
    tls,
    clusterId: OWNER.clusterId,
    bulkMode: 'crc',
    clock: systemClock,
    logger: silentLogger,
    issueSession: () => Promise.resolve(session),
  });
});

afterEach(async () => {
  await client.close();
  await server.close();
  await store.close();
});

function startServer(
  inFlightBytesMax: number,
  repairLimiter = NO_REPAIR.repairLimiter,
  others: readonly SegmentStore[] = [],
): Promise<ShardServer> {
  return startShardServer({
    process: systemProcess,
    network: systemNetwork,
    stores: new Map([store, ...others].map((each) => [each.diskId, each])),
    sessions,
    seen,
    mode: 'crc',
    tls,
    clusterId: OWNER.clusterId,
    host: '127.0.0.1',
    port: 0,
    inFlightBytesMax,
    clock: systemClock,
    logger: silentLogger,
    ...NO_REPAIR,
    repairLimiter,
    onTraffic: (one) => traffic.emit(one.code),
  });
}

function addressOf(shard: ShardFixture): ShardAddress {
  return { node, diskId: store.diskId, ...shard.id };
}

async function put(shard: ShardFixture): Promise<void> {
  const writer = client.openShard(addressOf(shard), shard.attributes);
  for (let at = 0; at < shard.bytes.byteLength; at += MIB) {
    await writer.write(shard.bytes.subarray(at, at + MIB));
  }
  await writer.finish();
}

interface RawRequest {
  readonly method: string;
  readonly target: string;
  readonly body?: Buffer;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sends only so many bytes of the body, then hangs up. */
  readonly cutAfterBytes?: number;
}

interface RawResponse {
  readonly status: number;
  readonly code: string;
  readonly body: Buffer;
}

/** A request as anybody on the network could send it. */
function send(raw: RawRequest): Promise<RawResponse> {
  return new Promise((resolve, reject) => {
    const { method, target, body = Buffer.alloc(0) } = raw;
    const outgoing = httpRequest({
      host: '127.0.0.1',
      port: server.port,
      method,
      path: target,
      headers: { 'content-length': body.byteLength, ...raw.headers },
    });
    outgoing.on('response', (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', reject);
      response.on('end', () => {
        const code = response.headers['x-azimuth-error'];
        resolve({
          status: response.statusCode ?? 0,
          code: typeof code === 'string' ? code : '',
          body: Buffer.concat(chunks),
        });
      });
    });
    outgoing.on('error', reject);
    if (raw.cutAfterBytes === undefined) {
      outgoing.end(body);
    } else {
      outgoing.write(body.subarray(0, raw.cutAfterBytes), () => outgoing.destroy());
    }
  });
}

interface Signing {
  readonly method: string;
  readonly target: string;
  readonly contentLength: number;
  readonly key?: Buffer;
  readonly generation?: string;
  readonly expiresMs?: number;
}

function signed(signing: Signing): Record<string, string> {
  const expiresMs = signing.expiresMs ?? Math.floor(systemClock.wallMs()) + 30_000;
  const generation = signing.generation ?? session.generation;
  const mac = createHmac('sha256', signing.key ?? session.key)
    .update(
      `${signing.method}\n${signing.target}\n${signing.contentLength}\n${generation}\n${expiresMs}`,
    )
    .digest('hex');
  return {
    'x-azimuth-session': session.sessionId,
    'x-azimuth-expires': String(expiresMs),
    'x-azimuth-mac': mac,
  };
}

function putTarget(shard: ShardFixture): string {
  const { pgId, profile, blobSizeBytes, blockBytes } = shard.attributes;
  return (
    `/shards/${store.diskId}/${shard.id.blobId}/${shard.id.shardIndex}` +
    `?pg=${pgId}&k=${profile.k}&m=${profile.m}&size=${blobSizeBytes}&block=${blockBytes}`
  );
}

function sendPut(shard: ShardFixture, body: Buffer, more: Partial<RawRequest> = {}) {
  const target = putTarget(shard);
  const headers = signed({ method: 'PUT', target, contentLength: body.byteLength });
  return send({ method: 'PUT', target, body, headers, ...more });
}

async function codeOf(promise: Promise<unknown>): Promise<string> {
  try {
    await promise;
    return 'OK';
  } catch (error) {
    return error instanceof StoreError ? error.code : String(error);
  }
}

/** A shard whose size the stripe layout does not round. */
function shardOf(sizeBytes: number): ShardFixture {
  return makeShard(random, { sizeBytes: Math.ceil(sizeBytes / 16) * 16 });
}

describe('shard server and storage client', () => {
  it('after a recovery, serves no request that was made from an earlier map', async () => {
    const [shard, another] = [shardOf(4_096), shardOf(16)];
    await put(shard);
    seen.recoveryEpoch = 2;
    const refused = { code: 'UNAVAILABLE' };
    for (const earlier of [node, { ...node, recoveryEpoch: 1 }]) {
      node = earlier;
      const range = { offsetBytes: 0, lengthBytes: 16 };
      await expect(client.deleteShard(addressOf(shard))).rejects.toMatchObject(refused);
      await expect(client.readShard(addressOf(shard), range)).rejects.toMatchObject(refused);
      await expect(put(another)).rejects.toMatchObject(refused);
    }
    expect(await store.groups()).toEqual([shard.attributes.pgId]);
    node = { ...node, recoveryEpoch: 2 };
    await client.deleteShard(addressOf(shard));
    expect(await store.groups()).toEqual([]);
  });

  it.each([16, 65_536, 65_552, MIB, 5 * MIB + 4_096])('round-trips %i bytes', async (size) => {
    const shard = shardOf(size);
    await put(shard);
    const lengthBytes = shard.bytes.byteLength;
    const read = await client.readShard(addressOf(shard), { offsetBytes: 0, lengthBytes });
    expect(Buffer.from(read).equals(shard.bytes)).toBe(true);
    const unchecked = { offsetBytes: 0, lengthBytes, isUnchecked: true };
    expect(shard.bytes.equals(await client.readShard(addressOf(shard), unchecked))).toBe(true);
    if (lengthBytes > 65_536 + 100) {
      const range = { offsetBytes: 65_536, lengthBytes: 100 };
      const part = await client.readShard(addressOf(shard), range);
      expect(Buffer.from(part).equals(shard.bytes.subarray(65_536, 65_636))).toBe(true);
    }
    await put(shard);
    await client.deleteShard(addressOf(shard));
    await client.deleteShard(addressOf(shard));
    const gone = client.readShard(addressOf(shard), { offsetBytes: 0, lengthBytes });
    expect(await codeOf(gone)).toBe('SHARD_NOT_FOUND');
  });

  it('lists a group page by page', async () => {
    const shards = [1, 2, 3, 4, 5].map(() => shardOf(64));
    for (const shard of shards) await put(shard);
    const expected = shards
      .map(({ id }) => id.blobId)
      .sort((a, b) => ageOrderOf(a).localeCompare(ageOrderOf(b)));
    const query = { diskId: store.diskId, pgId: 7, limit: 3 };
    const first = await client.listShards(node, { ...query, afterBlobId: null });
    expect(first.isTruncated).toBe(true);
    const afterBlobId = first.shards.at(-1)?.blobId ?? null;
    const second = await client.listShards(node, { ...query, afterBlobId });
    const listed = [...first.shards, ...second.shards].map(({ blobId }) => blobId);
    expect(listed).toEqual(expected);
  });

  it('says SHARD_CORRUPT for a flipped byte and keeps serving the others', async () => {
    const shard = shardOf(5_008);
    await put(shard);
    machine.disk.flip('segments/shared-000000000001.segment', 64 + 128 + 9);
    const range = { offsetBytes: 0, lengthBytes: 5_008 };
    const unchecked = await client.readShard(addressOf(shard), { ...range, isUnchecked: true });
    expect(unchecked.filter((byte, at) => byte !== shard.bytes[at])).toHaveLength(1);
    expect(await codeOf(client.readShard(addressOf(shard), range))).toBe('SHARD_CORRUPT');
    expect(store.statistics().corruptShards).toBe(1);
    await put(shard);
    const repaired = await client.readShard(addressOf(shard), range);
    expect(Buffer.from(repaired).equals(shard.bytes)).toBe(true);
  });

  it('cuts the connection when corruption shows after the response began', async () => {
    const shard = shardOf(3 * MIB);
    await put(shard);
    machine.disk.flip('segments/run-0000000003ff/own-000000000001.segment', 2 * MIB + 5_000);
    const lengthBytes = shard.bytes.byteLength;
    const read = client.readShard(addressOf(shard), { offsetBytes: 0, lengthBytes });
    expect(await codeOf(read)).toBe('UNAVAILABLE');
    expect(store.statistics().corruptShards).toBe(1);
  });

  it('passes on that the disk is fenced or full', async () => {
    machine.disk.inject({ atOperation: 1, kind: 'ENOSPC', of: 'write' });
    expect(await codeOf(put(shardOf(64)))).toBe('DISK_FULL');
    machine.disk.inject({ atOperation: 1, kind: 'EIO', of: 'sync' });
    expect(await codeOf(put(shardOf(64)))).toBe('DISK_FENCED');
  });
});

describe('a shard that is cut', () => {
  it.each([
    ['in memory', MIB / 2, 2 * 65_536, 'remote'],
    ['in a segment whose head is not written yet', 3 * MIB, 65_536, 'remote'],
    ['in a segment whose head is written', 3 * MIB, 2 * MIB, 'remote'],
    ['from this process', 3 * MIB, 2 * MIB, 'local'],
  ])('is durable as the shard of a shorter blob: %s', async (_, sizeBytes, cutBytes, caller) => {
    const shard = makeShard(random, { sizeBytes });
    const shards = caller === 'local' ? server.local('gateway') : client;
    const writer = shards.openShard(addressOf(shard), shard.attributes);
    const sent = shard.bytes.subarray(0, cutBytes);
    await writer.write(sent);
    await writer.cut(cutBytes);
    const range = { offsetBytes: 0, lengthBytes: cutBytes };
    expect(sent.equals(await client.readShard(addressOf(shard), range))).toBe(true);
    expect(server.uploads.count).toBe(0);
    machine.disk.powerLoss();
    // Without its index, the store must read the segments.
    const reopened = await openStore({ ...machine, indexBackend: new MemoryIndexBackend() });
    const sizes = { blobSizeBytes: cutBytes, shardSizeBytes: cutBytes };
    expect(await reopened.stat(shard.id)).toEqual({ ...shard.attributes, ...sizes });
    expect(await reopened.verify(shard.id)).toBe('intact');
    await reopened.close();
  });

  it.each([
    ['inside a stripe', 70_000, 70_000, 'INVALID_ARGUMENT'],
    ['before bytes that were sent', 131_072, 65_536, 'SHARD_SIZE_MISMATCH'],
  ])('is refused %s', async (_, sentBytes, cutBytes, code) => {
    const shard = makeShard(random, { sizeBytes: 3 * MIB });
    const writer = server.local('gateway').openShard(addressOf(shard), shard.attributes);
    await writer.write(shard.bytes.subarray(0, sentBytes));
    await expect(writer.cut(cutBytes)).rejects.toMatchObject({ code });
    expect(await store.stat(shard.id)).toBeNull();
  });

  it('is refused when its bytes were changed on the way', async () => {
    const shard = makeShard(random, { sizeBytes: MIB });
    const upload = await store.beginPut(shard.id, shard.attributes);
    upload.writeBuffer();
    await upload.fill(65_536);
    const shorter = { ...shard.attributes, blobSizeBytes: 65_536, shardSizeBytes: 65_536 };
    await expect(upload.cut(shorter, 1)).rejects.toMatchObject({ code: 'CHECKSUM_MISMATCH' });
  });
});

it('a node that stops waits for an upload, but not for ever', async () => {
  const shard = makeShard(random, { sizeBytes: MIB });
  const writer = server.local('gateway').openShard(addressOf(shard), shard.attributes);
  await writer.write(shard.bytes.subarray(0, 100));
  await server.uploads.drained(20);
  const drained = server.uploads.drained(60_000).then(() => store.stat(shard.id));
  await writer.write(shard.bytes.subarray(100));
  expect(await drained).toEqual(shard.attributes);
  await writer.finish();
});

describe('bodies that are not what they say', () => {
  it.each([4_096, 3 * MIB])('stores nothing of %i bytes with a wrong checksum', async (size) => {
    const shard = shardOf(size);
    const wire = wireOf(shard.bytes);
    wire.writeUInt8(wire.readUInt8(wire.byteLength - 1) ^ 1, wire.byteLength - 1);
    const { status, code } = await sendPut(shard, wire);
    expect([status, code]).toEqual([400, 'CHECKSUM_MISMATCH']);
    expect(await store.stat(shard.id)).toBeNull();
    expect(store.statistics().shardCount).toBe(0);
  });

  it('refuses a body whose length does not follow from its attributes', async () => {
    const shard = shardOf(4_096);
    for (const body of [
      Buffer.concat([wireOf(shard.bytes), Buffer.from([0])]),
      wireOf(shard.bytes).subarray(1),
      Buffer.alloc(3 * MIB),
    ]) {
      const { status, code } = await sendPut(shard, body);
      expect([status, code]).toEqual([400, 'SHARD_SIZE_MISMATCH']);
    }
    expect(store.statistics().shardCount).toBe(0);
  });

  it.each([4_096, 3 * MIB])('stores nothing of a body cut off (%i bytes)', async (size) => {
    const shard = shardOf(size);
    const wire = wireOf(shard.bytes);
    const isDiscarded = once(traffic, 'CANCELLED');
    const cut = sendPut(shard, wire, { cutAfterBytes: size / 2 });
    await expect(cut).rejects.toThrow();
    await isDiscarded;
    expect(await store.stat(shard.id)).toBeNull();
    expect(machine.disk.paths().filter((path) => path.includes('own-'))).toEqual([]);
  });

  it('takes a shard of repair piece by piece: other repair runs in between', async () => {
    let nowMs = 0;
    const slept: number[] = [];
    const clock = {
      ...systemClock,
      monotonicMs: () => nowMs,
      sleep: (delayMs: number) => {
        slept.push(delayMs);
        nowMs += delayMs;
        return Promise.resolve();
      },
    };
    // A scaled-down model of a 128 MiB/s node at its lowest repair rate, with a 100 s shard.
    const limiter = new RateLimiter(clock, { bytesPerSecond: MIB, operationsPerSecond: 1_000 });
    const slow = await startServer(8 * MIB, limiter);
    const first = [server, session, node] as const;
    server = slow;
    session = sessions.issue({ ...PEER, role: 'curator' });
    node = { ...node, bulkPort: slow.port, incarnation: 'incarnation-2' };
    try {
      const small = shardOf(65_536);
      await put(small);
      const large = shardOf(6 * MIB);
      const writer = client.openShard(addressOf(large), large.attributes);
      await writer.write(large.bytes.subarray(0, 4 * MIB));
      const range = { offsetBytes: 0, lengthBytes: 65_536 };
      const read = await client.readShard(addressOf(small), range);
      expect(Buffer.from(read).equals(small.bytes)).toBe(true);
      await writer.write(large.bytes.subarray(4 * MIB));
      await writer.finish();
      // No wait reached the rejection limit, and the rate limit still held.
      expect(Math.max(...slept)).toBeLessThan(1_500);
      expect(nowMs).toBeGreaterThanOrEqual(4_000);
    } finally {
      [server, session, node] = first;
      await slow.close();
    }
  });

  it.each([
    '/shards/xyz/abc/0?pg=1',
    `/shards/${'a'.repeat(32)}/${'b'.repeat(32)}/99`,
    `/shards/${'a'.repeat(32)}/${'b'.repeat(32)}/0?offset=0x10&length=1`,
    `/shards/${'a'.repeat(32)}/../${'b'.repeat(32)}/0`,
    `/shards/${'a'.repeat(32)}?pg=-1`,
    '/',
  ])('refuses the target %s', async (target) => {
    const headers = signed({ method: 'GET', target, contentLength: 0 });
    expect((await send({ method: 'GET', target, headers })).code).toBe('INVALID_ARGUMENT');
  });

  it('names an unknown disk', async () => {
    const target = `/shards/${'a'.repeat(32)}/${'b'.repeat(32)}/0`;
    const headers = signed({ method: 'HEAD', target, contentLength: 0 });
    expect((await send({ method: 'HEAD', target, headers })).code).toBe('DISK_UNKNOWN');
  });
});

describe('sessions (bulk mode crc)', () => {
  it('binds the MAC to method, path, query, length, generation and expiry', async () => {
    const shard = shardOf(4_096);
    await put(shard);
    const target = `/shards/${store.diskId}/${shard.id.blobId}/0?offset=0&length=4096`;
    const get: Signing = { method: 'GET', target, contentLength: 0 };
    const good = signed(get);
    const other = target.replace('length=4096', 'length=16');
    const nowMs = systemClock.wallMs();
    const tampered: Record<string, RawRequest> = {
      'no header': { method: 'GET', target },
      'another method': { method: 'DELETE', target, headers: good },
      'another query': { method: 'GET', target: other, headers: good },
      'another length': { method: 'GET', target, headers: good, body: Buffer.from('x') },
      'another key': { method: 'GET', target, headers: signed({ ...get, key: Buffer.alloc(32) }) },
      'another generation': {
        method: 'GET',
        target,
        headers: signed({ ...get, generation: 'incarnation-0' }),
      },
      'an expired request': {
        method: 'GET',
        target,
        headers: signed({ ...get, expiresMs: Math.floor(nowMs) - 120_000 }),
      },
      'an expiry beyond the session': {
        method: 'GET',
        target,
        headers: signed({ ...get, expiresMs: session.expiresMs + 1 }),
      },
      'an expiry changed': {
        method: 'GET',
        target,
        headers: { ...good, 'x-azimuth-expires': String(Math.floor(nowMs) + 31_000) },
      },
      'a cut MAC': {
        method: 'GET',
        target,
        headers: { ...good, 'x-azimuth-mac': good['x-azimuth-mac']?.slice(0, 62) ?? '' },
      },
      'a MAC that is not hex': {
        method: 'GET',
        target,
        headers: { ...good, 'x-azimuth-mac': 'zz'.repeat(32) },
      },
      'another session': {
        method: 'GET',
        target,
        headers: { ...good, 'x-azimuth-session': 'f'.repeat(32) },
      },
    };
    for (const [name, raw] of Object.entries(tampered)) {
      const { status, code, body } = await send(raw);
      expect([name, status, code, body.byteLength]).toEqual([name, 401, 'UNAUTHENTICATED', 0]);
    }
    expect((await send({ method: 'GET', target, headers: good })).status).toBe(200);
    expect(await store.stat(shard.id)).not.toBeNull();
  });

  it('forgets sessions that expired', () => {
    let nowMs = 1_000_000;
    const clock = { monotonicMs: () => nowMs };
    const own = new BulkSessions(newSessionSecret('g', random), clock, random);
    const issued = own.issue(PEER);
    nowMs = issued.expiresMs + 1;
    const expires = String(issued.expiresMs);
    const mac = createHmac('sha256', issued.key).update(`GET\n/x\n0\ng\n${expires}`).digest('hex');
    const attempt = { method: 'GET', target: '/x', contentLength: 0, expires, mac };
    expect(() => own.verify({ ...attempt, sessionId: issued.sessionId })).toThrow(StoreError);
    nowMs = issued.expiresMs - 1;
    own.verify({ ...attempt, sessionId: issued.sessionId });
  });
});

it('leaves memory to the other disks when one hangs', async () => {
  const ended = new AbortController();
  const hang = once(ended.signal, 'abort').then(() => Promise.reject(new StoreError('CANCELLED')));
  const openRead = jest.fn(() => hang);
  const hung = { diskId: 'f'.repeat(32), openRead } as unknown as SegmentStore;
  const shard = makeShard(random, { sizeBytes: 100 });
  await putShard(store, shard);
  const shared = await startServer(8 * (100 + PAGE_BYTES), NO_REPAIR.repairLimiter, [hung]);
  const read = ({ diskId }: SegmentStore) =>
    shared
      .local('gateway')
      .readShard({ ...addressOf(shard), diskId }, { offsetBytes: 0, lengthBytes: 100 }, ended);
  const waiting = Promise.allSettled(Array.from({ length: 20 }, () => read(hung)));
  expect(Buffer.from(await read(store))).toEqual(shard.bytes);
  expect(openRead).toHaveBeenCalledTimes(7);
  ended.abort();
  await Promise.all([waiting, shared.close()]);
});

describe.each(['local', 'remote'])('backpressure for a %s gateway', (kind) => {
  let small: ShardServer;
  beforeEach(async () => {
    // The memory is too small for any reservation, and fits one block at a time.
    small = await startServer(MIB / 2);
    node = { ...node, bulkPort: small.port };
  });
  afterEach(() => small.close());

  const gateway = () => (kind === 'local' ? small.local('gateway') : client);
  const open = (shard: ShardFixture) => gateway().openShard(addressOf(shard), shard.attributes);
  const expectStored = async (shard: ShardFixture, lengthBytes = shard.bytes.length) => {
    const stored = await gateway().readShard(addressOf(shard), { offsetBytes: 0, lengthBytes });
    expect(shard.bytes.subarray(0, lengthBytes).equals(stored)).toBe(true);
    expect(await store.verify(shard.id)).toBe('intact');
  };

  it.each([200_000, MIB / 2, MIB + 16])(
    'open shards of %i bytes hold no memory between their blocks',
    async (sizeBytes) => {
      const shards = Array.from({ length: 12 }, () => shardOf(sizeBytes));
      const writers = shards.map(open);
      const { blockBytes } = shards[0]!.attributes;
      for (let at = 0; at < sizeBytes; at += blockBytes) {
        const blockOf = (n: number) => shards[n]!.bytes.subarray(at, at + blockBytes);
        await Promise.all(writers.map((writer, n) => writer.write(blockOf(n))));
      }
      await Promise.all(writers.map((writer) => writer.finish()));
      await Promise.all(shards.map((shard) => expectStored(shard)));
    },
  );

  it('a sender that freezes within a block loses its memory, but no byte', async () => {
    const [frozen, other] = [shardOf(MIB), shardOf(MIB)];
    const [first, second] = [open(frozen), open(other)];
    await first.write(frozen.bytes.subarray(0, 100_001));
    await second.write(other.bytes);
    await second.finish();
    await first.write(frozen.bytes.subarray(100_001));
    await first.finish();
    await expectStored(frozen);
  });

  it('a shard that is written through can be cut, so that its upload can move', async () => {
    const shard = shardOf(MIB);
    const { blockBytes, profile } = shard.attributes;
    const writer = open(shard);
    await writer.write(shard.bytes.subarray(0, blockBytes));
    await writer.cut(profile.k * blockBytes);
    await expectStored(shard, blockBytes);
  });
});
