/** Offline access to backups, for use while no cluster runs. */
import { hkdfSync } from 'node:crypto';
import { join, resolve } from 'node:path';

import {
  BACKUP_FOLDER,
  BucketStore,
  DirectoryStore,
  findBackups,
  openDisks,
  signKeyring,
  StoredBackup,
} from '@azimuth/cluster-client';
import type { BackupStore, Verification } from '@azimuth/cluster-client';
import {
  formatAddress,
  invalidArgument,
  parseAddress,
  splitRootKey,
  StoreError,
  Throttle,
} from '@azimuth/common';
import type { ConfigSources, FileSystem, Service } from '@azimuth/common';
import { RpcClient, startRpcServer, storageService } from '@azimuth/rpc';
import type { Role, TlsMaterial } from '@azimuth/rpc';
import type { Host } from '@azimuth/runtime';

import { requireKeys } from '../cluster-secret';
import { NO_CLUSTER } from '../joining/first-step';
import { openIssuer } from '../server-certificates';
import { DEFAULT_PORT, parseServerConfig, PORT_OFFSETS } from '../server-config';
import { diskPaths, findDisks } from '../server-disks';

/** Selects a backup by its locations and id. Without an id, the newest. */
interface BackupAt {
  readonly from: readonly string[];
  readonly id: string | undefined;
}

/** Returns the root key from the settings or cluster secret, without checking that it is right. */
export function rootKeyOf(sources: ConfigSources, host: Host): Buffer {
  const config = parseServerConfig(sources, host);
  return config.rootKey ?? requireKeys(host.files, config).rootKey;
}

/** Opens a writable backup location: a directory or `s3://BUCKET/PREFIX`. */
export function openBackupLocation(
  location: string,
  { env = {} }: ConfigSources,
  host: Host,
): BackupStore {
  if (location.startsWith('s3://')) return new BucketStore(location, env, host);
  if (location === '' || location.includes('://'))
    throw invalidArgument(`"${location}" is neither a directory nor s3://BUCKET/PREFIX`);
  return new DirectoryStore(host.files, resolve(location));
}

/**
 * Opens backup locations for reading: directories, buckets, storage disks, and
 * `azimuth://HOST[:PORT]` for the disks behind `serveBackups`. Connections stay open until exit.
 *
 * @param locations default: this server's disks
 */
export async function openBackupLocations(
  locations: readonly string[] | undefined,
  sources: ConfigSources,
  host: Host,
): Promise<BackupStore[]> {
  const stores: BackupStore[] = [];
  for (const location of locations ?? diskPaths(parseServerConfig(sources, host))) {
    if (locations !== undefined && !location.includes('://') && !host.files.existsSync(location))
      throw invalidArgument(`${location} does not exist`, 'check the path and its mount');
    if (location.startsWith('azimuth://'))
      stores.push(...(await openServed(location, sources, host)));
    else stores.push(openBackupLocation(location, sources, host));
    const ofDisk = join(location, BACKUP_FOLDER);
    if (host.files.existsSync(ofDisk)) stores.push(openBackupLocation(ofDisk, sources, host));
  }
  return stores;
}

/** The backups of all clusters on those of the disks that can be read, oldest first. */
export async function backupsOnDisks(
  files: FileSystem,
  paths: readonly string[],
): ReturnType<typeof findBackups> {
  const folders = paths.map((path) => new DirectoryStore(files, join(path, BACKUP_FOLDER)));
  const found = await Promise.all(folders.map((each) => findBackups([each]).catch(() => [])));
  return found.flat().sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** Lists the backups of all clusters in these locations, oldest first. Needs no key. */
export async function listBackupsIn(
  locations: readonly string[],
  sources: ConfigSources,
  host: Host,
) {
  const found = await findBackups(await openBackupLocations(locations, sources, host));
  return found.map(({ id, clusterId, fingerprint, stores }) => {
    return { id, clusterId, fingerprint, places: stores.map(({ name }) => name) };
  });
}

/** Reads and verifies every copy of a backup. @throws StoreError as `StoredBackup.open` */
export async function verifyBackupIn(
  at: BackupAt,
  sources: ConfigSources,
  host: Host,
): Promise<Verification> {
  const pacing = { throttle: new Throttle(host.clock, 0), signal: new AbortController().signal };
  return (await openBackup(at, sources, host)).verify(pacing);
}

/**
 * Reads a backup's KMS keys, and signs them so that a restore can detect tampering.
 * @throws StoreError as `StoredBackup.open`
 */
export async function readKeyringIn(at: BackupAt, sources: ConfigSources, host: Host) {
  const { keyring } = (await openBackup(at, sources, host)).manifest;
  return { keyring, signature: signKeyring(keyring, rootKeyOf(sources, host)) };
}

async function openBackup(
  { from, id }: BackupAt,
  sources: ConfigSources,
  host: Host,
): Promise<StoredBackup> {
  return StoredBackup.open(
    await openBackupLocations(from, sources, host),
    rootKeyOf(sources, host),
    { id },
  );
}

/**
 * Lets other machines read the backups on the disks of this one, at the port of its storage node.
 * Both sides prove by mutual TLS that they have the root key. It writes nothing.
 *
 * @throws StoreError INVALID_ARGUMENT without a disk; UNAVAILABLE when the port is in use
 */
export async function serveBackups(sources: ConfigSources, host: Host): Promise<Service> {
  const config = parseServerConfig(sources, host);
  const { BackupDisk, backupRegistration } = await import('@azimuth/storage-node');
  const found = await findDisks(diskPaths(config), host);
  if (found.length === 0) throw invalidArgument('found no storage disk', 'name them with --disks');
  const noFreeSpace = () => Promise.resolve({ capacityBytes: 0, freeBytes: 0 });
  const disks = found.map(
    ({ diskId, path }) => [diskId, new BackupDisk(host.files, diskId, path, noFreeSpace)] as const,
  );
  const logger = host.process.createLogger(config.logLevel, { role: 'backup' });
  const listen = {
    rpc: host.rpc,
    host: config.listenHost,
    port: config.port + PORT_OFFSETS.storage,
  };
  const tls = await tlsOfRootKey(rootKeyOf(sources, host), 'storage', host);
  const server = await startRpcServer({ ...listen, tls, clusterId: NO_CLUSTER, logger }, [
    backupRegistration(new Map(disks), host.clock),
  ]);
  logger.info({ from: `azimuth://${formatAddress(config)}` }, 'serving backups');
  return server;
}

async function openServed(
  location: string,
  sources: ConfigSources,
  host: Host,
): Promise<BackupStore[]> {
  const server = parseAddress(location.replace(/^azimuth:\/\//, ''), DEFAULT_PORT);
  if (server === null) throw invalidArgument(`${location} is not azimuth://HOST[:PORT]`);
  const stub = new RpcClient(storageService, {
    rpc: host.rpc,
    host: server.host,
    port: server.port + PORT_OFFSETS.storage,
    tls: await tlsOfRootKey(rootKeyOf(sources, host), 'admin', host),
    clusterId: NO_CLUSTER,
    expectedRole: 'storage',
  });
  const disks = await openDisks(stub, host.clock).catch((error: unknown) => {
    stub.close();
    const hint = 'run `azimuth backup serve` there, with the same root key';
    throw new StoreError('UNAVAILABLE', { reason: `cannot reach ${location}`, hint }, error);
  });
  return disks.map((disk) => ({ ...disk, name: `${location}/${disk.diskId.slice(0, 8)}` }));
}

/** Issues a certificate from a CA derived from the root key, as the cluster secret may be lost. */
async function tlsOfRootKey(rootKey: Buffer, role: Role, host: Host): Promise<TlsMaterial> {
  const authoritySeeds = splitRootKey(rootKey).map((key) =>
    Buffer.from(hkdfSync('sha256', key, 'azimuth', 'backup authority', 32)),
  );
  const issue = await openIssuer({ authoritySeeds }, host);
  return issue({ clusterId: NO_CLUSTER, zone: 'none', role, nodeId: 'backup' });
}
