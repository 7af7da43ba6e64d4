import { relative, sep } from 'node:path';

import {
  invalidArgument,
  loadSources,
  NODE_CONFIG_SHAPE,
  parseConfig,
  StoreError,
} from '@azimuth/common';
import type { ConfigSources, FileSystem, HostPort } from '@azimuth/common';
import { loadTlsMaterial } from '@azimuth/rpc';
import type { TlsMaterial } from '@azimuth/rpc';
import type { Host, NodeHost } from '@azimuth/runtime';
import * as z from 'zod';

import { credentialsHash, requireKeys, secretsOf } from './cluster-secret';
import type { ClusterKeys } from './cluster-secret';
import type { NodeIdentity } from './node-identity';
import { requireCertificates, tlsOfRole } from './server-certificates';
import type { Certificates } from './server-certificates';
import { parseServerConfig, PORT_OFFSETS } from './server-config';
import type { ServerConfig } from './server-config';
import { readState } from './server-state';
import type { KnownCluster } from './server-state';

/** The names that a server uses in its data directory, including temporary `.new` files. */
const RESERVED_NAME =
  /^(metadata|disk|history|declared-lost|cluster-secret|certificates\.sealed|server.*\.json)(\.new)?$/;

const identitySchema = z.object({
  clusterId: NODE_CONFIG_SHAPE.clusterId,
  tlsDirectory: NODE_CONFIG_SHAPE.tlsDirectory.unwrap(),
  metadataPeers: NODE_CONFIG_SHAPE.metadataPeers,
  rootKey: NODE_CONFIG_SHAPE.rootKey,
  region: z.string().optional(),
});

/** Credentials and addresses to administer a cluster. `rootKey` may not match the cluster's. */
export interface AdminSettings extends Pick<KnownCluster, 'clusterId' | 'metadataPeers'> {
  readonly tls: TlsMaterial;
  readonly region?: string | undefined;
  readonly rootKey?: Buffer | undefined;
  readonly rootAccessKeyId?: string;
  readonly isRootAccessKeyUnproven?: boolean;
  readonly data?: string;
  /** The server that these settings come from. `address` is its admin port at the last startup. */
  readonly server?: {
    readonly name: string;
    readonly address: HostPort;
    readonly adminKey: Buffer;
  };
}

/**
 * Reads the admin settings from the data directory of a server; null when it has no cluster.
 *
 * @throws StoreError INVALID_ARGUMENT, UNAUTHENTICATED without the cluster secret of that server
 */
export function adminSettingsOf(sources: ConfigSources, host: Host): AdminSettings | null {
  const config = parseServerConfig(sources, host);
  const state = readState(host.files, config.data);
  if (state?.cluster == null) return null;
  const keys = requireKeys(host.files, config);
  const certificates = requireCertificates(host.files, config.data, keys);
  const s3 = state.address ?? config;
  const address = { host: s3.host, port: s3.port + PORT_OFFSETS.admin };
  return {
    ...adminIdentityOf(certificates, config.data, state.cluster, keys),
    server: { name: state.name, address, adminKey: keys.adminKey },
  };
}

/** Returns the admin identity of the server whose data directory is `data`. */
export function adminIdentityOf(
  certificates: Certificates,
  data: string,
  cluster: KnownCluster,
  keys: ClusterKeys,
): AdminSettings {
  return {
    ...cluster,
    data,
    tls: tlsOfRole(certificates, 'admin'),
    rootKey: keys.rootKey,
    rootAccessKeyId: keys.accessKey,
    isRootAccessKeyUnproven: certificates.credentialsHash !== credentialsHash(keys),
  };
}

/**
 * Reads the `--config` file: an admin client's settings if it has `tlsDirectory`, else a server's.
 *
 * @throws StoreError as `adminSettingsOf`; NOT_FOUND when that server has no cluster
 */
export function readAdminSettings(sources: ConfigSources, host: Host): AdminSettings {
  const { file } = sources;
  if (file !== undefined && 'tlsDirectory' in loadSources({ file }, host.files).fileValues) {
    const settings = parseConfig(identitySchema, { file }, host.files);
    return { ...settings, tls: loadTlsMaterial(host.files, settings.tlsDirectory) };
  }
  const settings = adminSettingsOf(sources, host);
  if (settings !== null) return settings;
  throw new StoreError('NOT_FOUND', { reason: 'no server has a cluster in this data directory' });
}

/** Returns a warning if all of a server's disks were rolled back. `data` is its data directory. */
export function serverFaultsOf(files: FileSystem, data: string): string[] {
  if (readState(files, data)?.hasOldDisks !== true) return [];
  return [
    'OLD DISKS: all disks of this server were restored from an older copy, so newer objects may ' +
      'be lost; see "Rolled-back disks under newer metadata" in docs/operations/server.md',
  ];
}

/**
 * True for a path on a server's disks, or among its own files in the directory `data`. Creating a
 * directory there can break the next startup. Symlinks are not followed, as a disk may hang.
 */
export function isReservedPath(files: FileSystem, data: string, path: string): boolean {
  const firstName = (parent: string): string => relative(parent, path).split(sep)[0] ?? '';
  const { disks = [] } = readState(files, data) ?? {};
  return RESERVED_NAME.test(firstName(data)) || disks.some((disk) => firstName(disk.path) !== '..');
}

/** Returns a node's TLS credentials, plus admin API callbacks that inspect its data directory. */
export function hostIdentitiesOf(
  files: FileSystem,
  { tls, adminTls, data }: NodeIdentity,
): Pick<NodeHost, 'tls' | 'admin'> {
  return {
    tls,
    admin: {
      tls: adminTls,
      serverFaults: () => serverFaultsOf(files, data),
      isReservedPath: (path) => isReservedPath(files, data, path),
    },
  };
}

/** Returns the server's cluster secrets, comma-separated. @throws as `adminSettingsOf` */
export function clusterSecretOf(sources: ConfigSources, host: Host): string {
  const config = parseServerConfig(sources, host);
  requireCertificates(host.files, config.data, requireKeys(host.files, config));
  return secretsOf(host.files, config).join();
}

type RootCredentials = Pick<ClusterKeys, 'accessKey' | 'secretKey'> & { readonly region: string };

/** The root credentials in the current settings. The gateway may have started with others. */
export function rootCredentialsOf(sources: ConfigSources, host: Host): RootCredentials {
  const config = parseServerConfig(sources, host);
  return credentialsOf(host.files, config, requireKeys(host.files, config));
}

/**
 * Returns the configured root credentials, after checking that the gateway last started with them.
 *
 * @throws StoreError INVALID_ARGUMENT if it did not; the errors of `adminSettingsOf`
 */
export function provenCredentialsOf(sources: ConfigSources, host: Host): RootCredentials {
  const config = parseServerConfig(sources, host);
  const keys = requireKeys(host.files, config);
  const started = requireCertificates(host.files, config.data, keys).credentialsHash;
  if (started === credentialsHash(keys)) return credentialsOf(host.files, config, keys);
  throw invalidArgument(
    `the server has ${started === null ? 'no gateway' : 'other root credentials than these settings give'}`,
    'ask a server with a gateway, and set AZIMUTH_ACCESS_KEY and AZIMUTH_SECRET_KEY as for it',
  );
}

function credentialsOf(
  files: FileSystem,
  config: ServerConfig,
  { accessKey, secretKey }: ClusterKeys,
): RootCredentials {
  return {
    accessKey,
    secretKey,
    region: readState(files, config.data)?.cluster?.region ?? config.region,
  };
}
