/** How an operator reaches backups while no cluster runs. */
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

/** A backup in some places. Default: the newest. */
interface BackupAt {
  readonly from: readonly string[];
  readonly id: string | undefined;
}

/** Returns the root key of the settings, or the one that the cluster secret gives. Not proven. */
export function rootKeyOf(sources: ConfigSources, host: Host): Buffer {
  const config = parseServerConfig(sources, host);
  return config.rootKey ?? requireKeys(host.files, config).rootKey;
}

/** Opens a place to write to: a directory or `s3://BUCKET/PREFIX`. */
export function openPlace(place: string, { env = {} }: ConfigSources, host: Host): BackupStore {
  if (place.startsWith('s3://')) return new BucketStore(place, env, host);
  if (place === '' || place.includes('://'))
    throw invalidArgument(`"${place}" is neither a directory nor s3://BUCKET/PREFIX`);
  return new DirectoryStore(host.files, resolve(place));
}

/**
 * Opens places to read from: those of `openPlace`, storage disks, and `azimuth://HOST[:PORT]` for
 * the disks behind `serveBackups`. Their connections end with the process.
 *
 * @param places default: the disks of this server
 */
export async function openPlaces(
  places: readonly string[] | undefined,
  sources: ConfigSources,
  host: Host,
): Promise<BackupStore[]> {
  const stores: BackupStore[] = [];
  for (const place of places ?? diskPaths(parseServerConfig(sources, host))) {
    if (places !== undefined && !place.includes('://') && !host.files.existsSync(place))
      throw invalidArgument(`${place} does not exist`, 'check the path and its mount');
    if (place.startsWith('azimuth://')) stores.push(...(await openServed(place, sources, host)));
    else stores.push(openPlace(place, sources, host));
    const ofDisk = join(place, BACKUP_FOLDER);
    if (host.files.existsSync(ofDisk)) stores.push(openPlace(ofDisk, sources, host));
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

/** Lists the backups of all clusters in these places, oldest first. It needs no key. */
export async function listBackupsIn(places: readonly string[], sources: ConfigSources, host: Host) {
  const found = await findBackups(await openPlaces(places, sources, host));
  return found.map(({ id, clusterId, fingerprint, stores }) => {
    return { id, clusterId, fingerprint, places: stores.map(({ name }) => name) };
  });
}

/** Reads every copy of a backup in some places. @throws StoreError as `StoredBackup.open` */
export async function verifyBackupIn(
  at: BackupAt,
  sources: ConfigSources,
  host: Host,
): Promise<Verification> {
  const pacing = { throttle: new Throttle(host.clock, 0), signal: new AbortController().signal };
  return (await openBackup(at, sources, host)).verify(pacing);
}

/** The keyring of a backup, signed with the root key. @throws StoreError as `StoredBackup.open` */
export async function readKeyringIn(at: BackupAt, sources: ConfigSources, host: Host) {
  const { keyring } = (await openBackup(at, sources, host)).manifest;
  return { keyring, signature: signKeyring(keyring, rootKeyOf(sources, host)) };
}

async function openBackup(
  { from, id }: BackupAt,
  sources: ConfigSources,
  host: Host,
): Promise<StoredBackup> {
  return StoredBackup.open(await openPlaces(from, sources, host), rootKeyOf(sources, host), { id });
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
  const noRoom = () => Promise.resolve({ capacityBytes: 0, freeBytes: 0 });
  const disks = found.map(
    ({ diskId, path }) => [diskId, new BackupDisk(host.files, diskId, path, noRoom)] as const,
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
  place: string,
  sources: ConfigSources,
  host: Host,
): Promise<BackupStore[]> {
  const server = parseAddress(place.replace(/^azimuth:\/\//, ''), DEFAULT_PORT);
  if (server === null) throw invalidArgument(`${place} is not azimuth://HOST[:PORT]`);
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
    throw new StoreError('UNAVAILABLE', { reason: `cannot reach ${place}`, hint }, error);
  });
  return disks.map((disk) => ({ ...disk, name: `${place}/${disk.diskId.slice(0, 8)}` }));
}

/** The cluster secret may be lost with the data directories, so the root key is the authority. */
async function tlsOfRootKey(rootKey: Buffer, role: Role, host: Host): Promise<TlsMaterial> {
  const authoritySeeds = splitRootKey(rootKey).map((key) =>
    Buffer.from(hkdfSync('sha256', key, 'azimuth', 'backup authority', 32)),
  );
  const issue = await openIssuer({ authoritySeeds }, host);
  return issue({ clusterId: NO_CLUSTER, zone: 'none', role, nodeId: 'backup' });
}
