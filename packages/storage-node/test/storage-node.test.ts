import {
  cp,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  statfs,
  writeFile,
} from 'node:fs/promises';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { createStorageClient } from '@azimuth/cluster-client';
import {
  NO_SIBLINGS,
  seededRandom,
  silentLogger,
  systemClock,
  systemNetwork,
} from '@azimuth/common';
import type { StorageNodeEntry } from '@azimuth/placement';
import type { NodeHeartbeat } from '@azimuth/records';
import {
  createAuthority,
  issueCertificate,
  RpcClient,
  storageService,
  systemRpc,
} from '@azimuth/rpc';
import type { Role, TlsMaterial } from '@azimuth/rpc';
import { systemHost } from '@azimuth/runtime';
import { makeShard, testNodeHost } from '@azimuth/testkit';

import { openDiskGroup } from '../src/disk-group';
import { storageConfigSchema } from '../src/storage-config';
import type { StorageConfig } from '../src/storage-config';
import { startStorageNode } from '../src/storage-node';
import { MIB, OWNER } from './store-fixture';

const random = seededRandom(5);
const { clusterId, zone, nodeId } = OWNER;
let root: string;
let node: Awaited<ReturnType<typeof start>>;
const diskIds = (): string[] => node.group.disks().map(({ diskId }) => diskId);
let certificates: Map<Role, TlsMaterial>;
let registrations: unknown[];
let heartbeats: NodeHeartbeat[];

const metadata = {
  root: (name: string, args: unknown) => {
    registrations.push([name, args]);
    return Promise.resolve(null as never);
  },
  heartbeat: (heartbeat: NodeHeartbeat) => {
    heartbeats.push(heartbeat);
    return Promise.resolve({ isRegistered: true });
  },
};

async function start(changes: Partial<StorageConfig> = {}) {
  const settings = storageConfigSchema.parse({
    clusterId,
    nodeId,
    zone,
    host: '127.0.0.1',
    rpcPort: 0,
    bulkPort: 0,
    adminPort: 0,
    bulkMode: 'crc',
    diskPaths: [join(root, 'disk-1'), join(root, 'disk-2')],
    lowSpaceBytes: 0,
    diskCapacityBytes: 512 * MIB,
    segmentBytesMax: 16 * MIB,
    ownSegmentAboveBytes: MIB,
    inFlightBytesMax: 64 * MIB,
    metadataPeers: [{ nodeId: 'm', zone, host: '127.0.0.1', port: 1 }],
    scrubPeriodMs: 3_600_000,
    scrubFloorBytesPerSecond: MIB,
    repairBytesPerSecond: 1e12,
    repairOperationsPerSecond: 1e6,
    repairArenaBytes: 16 * MIB,
    ...changes,
  });
  const tls = certificates.get('storage') as TlsMaterial;
  const shared = { ...systemHost, logger: silentLogger };
  return startStorageNode(
    settings,
    {
      ...shared,
      metadata,
      tls,
      nodeHost: testNodeHost(),
      faults: null,
      siblings: NO_SIBLINGS,
      listen: systemNetwork.listen,
    },
    openDiskGroup,
  );
}

beforeAll(async () => {
  const authority = await createAuthority(clusterId, systemClock);
  certificates = new Map();
  for (const role of ['storage', 'gateway', 'curator', 'metadata'] as const) {
    const identity = { clusterId, zone, role, nodeId: role === 'storage' ? nodeId : `${role}-1` };
    const request = { identity, addresses: ['127.0.0.1'] };
    certificates.set(role, await issueCertificate(authority, request, systemClock));
  }
});

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'azimuth-node-'));
  registrations = [];
  heartbeats = [];
});

afterEach(async () => {
  await node.close();
  await rm(root, { recursive: true, force: true });
});

function clientOf(role: Role, bulkMode: 'crc' | 'secure') {
  const tls = certificates.get(role) as TlsMaterial;
  return createStorageClient({
    rpc: systemRpc,
    network: systemNetwork,
    tls,
    clusterId,
    bulkMode,
    clock: systemClock,
    logger: silentLogger,
  });
}

function stubOf(role: Role): RpcClient<typeof storageService> {
  const tls = certificates.get(role) as TlsMaterial;
  return new RpcClient(storageService, {
    ...systemHost,
    host: '127.0.0.1',
    port: node.rpcPort,
    tls,
    clusterId,
    expectedRole: 'storage',
  });
}

describe('storage node', () => {
  it('refuses a copy of a disk beside its original', async () => {
    node = await start();
    await node.close();
    const diskPaths = [join(root, 'disk-1'), join(root, 'copy')] as const;
    await cp(...diskPaths, { recursive: true });
    await expect(start({ diskPaths: [...diskPaths] })).rejects.toThrow(
      'are copies of the same disk',
    );
  });

  it('gives disks that share a file system an equal part of it', async () => {
    node = await start({ diskCapacityBytes: null });
    const { blocks, bsize } = await statfs(root);
    const half = { capacityBytes: (blocks * bsize) / 2 };
    expect(registrations).toMatchObject([['RegisterNode', { disks: [half, half] }]]);
  });

  it.each(['crc', 'secure'] as const)(
    'registers, issues sessions and serves shards (mode %s)',
    async (bulkMode) => {
      node = await start({ bulkMode });
      expect(registrations).toHaveLength(1);
      const [diskId] = diskIds() as [string];
      const entry = {
        nodeId,
        zone,
        host: '127.0.0.1',
        state: 'up' as const,
        ...node,
        incarnation: node.incarnation(),
      };
      const shard = makeShard(random, { sizeBytes: 2 * MIB });
      const address = { node: entry, diskId, ...shard.id };
      const client = clientOf('gateway', bulkMode);
      const writer = client.openShard(address, shard.attributes);
      await writer.write(shard.bytes);
      await writer.finish();
      const range = { offsetBytes: 0, lengthBytes: shard.bytes.byteLength };
      const bytes = await client.readShard(address, range);
      expect(Buffer.from(bytes).equals(shard.bytes)).toBe(true);
      await client.close();

      const stub = stubOf('curator');
      const name = { blobId: shard.id.blobId, shardIndex: shard.id.shardIndex };
      const { verdicts } = await stub.call(
        'VerifyShards',
        { diskId, shards: [name, { ...name, shardIndex: 1 }] },
        { timeoutMs: 5_000 },
      );
      expect(verdicts).toEqual(['INTACT', 'ABSENT']);
      const slot = { diskId, pgId: shard.attributes.pgId, shardIndex: 0, limit: 9 };
      const digest = stub.call(
        'DigestShards',
        { ...slot, untilMs: 2 ** 48 - 1 },
        { timeoutMs: 5_000 },
      );
      expect(await digest).toMatchObject({ untilMs: 2 ** 48 - 1 });
      const { disks } = await stub.call('GetStatistics', {}, { timeoutMs: 5_000 });
      expect(disks.find((disk) => disk.diskId === diskId)).toMatchObject({
        state: 'online',
        shardCount: 1,
        corruptShards: 0,
      });
      stub.close();
    },
  );

  it('is reached at the address that it registers, whatever DNS says of its name', async () => {
    node = await start({ host: 'stale.invalid', listenHost: '127.0.0.1', ip: 'fd00::1,127.0.0.1' });
    const [, registered] = registrations[0] as [string, { node: StorageNodeEntry }];
    const client = clientOf('curator', 'crc');
    const query = { diskId: diskIds()[0]!, pgId: 1, afterBlobId: null, limit: 1 };
    expect(await client.listShards(registered.node, query)).toMatchObject({ shards: [] });
    await client.close();
    await expect(start({ ip: 'a-name' })).rejects.toThrow('not an IP address');
  });

  it('refuses sessions and the verification of shards to other roles', async () => {
    node = await start();
    const stub = stubOf('metadata');
    const issue = stub.call('IssueSession', {}, { timeoutMs: 5_000 });
    await expect(issue).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
    stub.close();
    const gateway = stubOf('gateway');
    const verification = gateway.call(
      'VerifyShards',
      { diskId: '', shards: [] },
      { timeoutMs: 5_000 },
    );
    await expect(verification).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
    gateway.close();
  });

  it('keeps its disks and their shards over a restart, under another incarnation', async () => {
    node = await start();
    const disks = diskIds().sort();
    const incarnation = node.incarnation();
    await node.close();
    node = await start();
    expect(diskIds().sort()).toEqual(disks);
    expect(node.incarnation()).not.toBe(incarnation);
  });

  it.each([
    ['its identity is corrupt', 'disk.json'],
    ['its segments cannot be listed', 'segments'],
  ])('starts without a disk when %s, and does not call it lost', async (_, name) => {
    node = await start();
    const [, diskId] = diskIds();
    await node.close();
    const path = join(root, 'disk-1', name);
    await rm(path, { recursive: true });
    await writeFile(path, 'corrupt');
    node = await start();
    const registration = { disks: [{ diskId }], hasUnopenedDisks: true };
    expect(registrations.at(-1)).toMatchObject(['RegisterNode', registration]);
    expect(await readFile(path, 'utf8')).toBe('corrupt');
  });

  it('never formats the empty mount point of a disk that was in use', async () => {
    const path = join(root, 'disk-1');
    await mkdir(path);
    node = await start({ usedDiskPaths: [path] });
    expect(diskIds()).toHaveLength(1);
    expect(await readdir(path)).toEqual([]);
  });

  it('stores nothing in the mount point of a disk that goes away while it runs', async () => {
    const path = join(root, 'disk-1');
    node = await start({ diskPaths: [path] });
    await rename(path, join(root, 'unmounted'));
    await mkdir(path);
    const [, registered] = registrations[0] as [string, { node: StorageNodeEntry }];
    const shard = makeShard(random, { sizeBytes: 2 * MIB });
    const address = { node: registered.node, diskId: diskIds()[0]!, ...shard.id };
    const client = clientOf('gateway', 'crc');
    const writer = client.openShard(address, shard.attributes);
    await expect(writer.write(shard.bytes).then(() => writer.finish())).rejects.toThrow();
    await client.close();
    await node.close();
    expect(await readdir(path)).toEqual([]);
  });

  it('refuses to start with the disks of another node, or with disks that are open', async () => {
    node = await start();
    await expect(start()).rejects.toThrow('another process uses this disk');
    await node.close();
    await expect(start({ nodeId: 'other' })).rejects.toThrow('belongs to another node');
  });

  it('serves its metrics', async () => {
    node = await start();
    const text = await new Promise<string>((resolve, reject) => {
      get(`http://127.0.0.1:${node.adminPort}/metrics`, (response) => {
        const parts: Buffer[] = [];
        response.on('data', (part: Buffer) => void parts.push(part));
        response.on('end', () => resolve(Buffer.concat(parts).toString()));
      }).on('error', reject);
    });
    for (const name of ['fsync_seconds', 'disk_used_bytes', 'findings', 'disk_fenced']) {
      expect(text).toContain(`azimuth_storage_${name}`);
    }
  });
});
