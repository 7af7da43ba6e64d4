import { createHmac, hkdfSync } from 'node:crypto';
import { join } from 'node:path';

import {
  invalidArgument,
  parseConfig,
  requireStrongCredentials,
  sealText,
  splitRootKey,
  tryOpenText,
  writeDurably,
} from '@azimuth/common';
import type { FileSystem, Random } from '@azimuth/common';

import { serverConfigSchema } from './server-config';
import type { ServerConfig } from './server-config';

const FILE = 'cluster-secret';
/** A sealed secret is this prefix, and one sealed text for each root key, with colons. */
const SEALED = 'sealed:';

/** The keys that all servers of a cluster share. They derive them from the cluster secret. */
export interface ClusterKeys {
  /** Private keys of the trusted certificate authorities. The first one signs. */
  readonly authoritySeeds: readonly Buffer[];
  /** Seals the certificates in a data directory. It has the form of a root key. */
  readonly fileKey: Buffer;
  /** Authenticates the admin API on the admin port. It has the form of a root key. */
  readonly adminKey: Buffer;
  readonly rootKey: Buffer;
  readonly accessKey: string;
  readonly secretKey: string;
}

function secretPath(data: string): string {
  return join(data, FILE);
}

export function hasStoredSecret(files: FileSystem, data: string): boolean {
  return files.existsSync(secretPath(data));
}

/** Gives a new cluster a secret, unless it has one. A secret from the settings is never stored. */
export function createSecret(files: FileSystem, config: ServerConfig, random: Random): void {
  if (config.clusterSecret.length > 0 || files.existsSync(secretPath(config.data))) return;
  writeSecret(files, config, random.bytes(32).toString('hex'));
}

/**
 * Seals the secret in the data directory with the root key of the settings, which must be proven.
 * Returns false when the settings have none, so that the secret stays in clear.
 */
export function sealStoredSecret(files: FileSystem, config: ServerConfig): boolean {
  const stored = storedText(files, config.data);
  if (stored === null) return true;
  if (config.rootKey === undefined) return false;
  const secret = stored.startsWith(SEALED) ? tryOpen(stored, config.rootKey) : stored;
  if (secret !== null) writeSecret(files, config, secret);
  return true;
}

/**
 * The secret gives all rights. In clear, it may lie only beside the metadata and a gateway.
 *
 * @throws StoreError INVALID_ARGUMENT when a server with fewer roles has it so, or would create it
 */
export function refuseExposedSecret(files: FileSystem, config: ServerConfig): void {
  const { data, roles, rootKey, clusterSecret } = config;
  if (rootKey !== undefined || (roles.includes('metadata') && roles.includes('gateway'))) return;
  const stored = storedText(files, data);
  if (stored === null ? clusterSecret.length > 0 : stored.startsWith(SEALED)) return;
  throw invalidArgument(
    `a server with the roles "${roles.join()}" must not keep the cluster secret in its data directory`,
    `keep it on another device, not in ${secretPath(data)}, and set AZIMUTH_CLUSTER_SECRET to it or to file:PATH`,
  );
}

/** Returns the cluster secrets in clear, from the settings or else from the data directory. */
export function secretsOf(
  files: FileSystem,
  { data, clusterSecret, rootKey }: ServerConfig,
): readonly string[] {
  const parse = (text: string | null): readonly string[] =>
    parseConfig(serverConfigSchema, { flags: { data, clusterSecret: text ?? [] } }, files)
      .clusterSecret;
  return (clusterSecret.length > 0 ? clusterSecret : parse(storedText(files, data))).flatMap(
    (secret) => {
      if (!secret.startsWith(SEALED)) return secret;
      const text = rootKey === undefined ? null : tryOpen(secret, rootKey);
      if (text !== null) return parse(text);
      throw invalidArgument(
        `the cluster secret is sealed, and the root key is ${rootKey === undefined ? 'missing' : 'wrong'}`,
        'set AZIMUTH_ROOT_KEY as at the last start of the server; to change it, name both keys: NEW,OLD',
      );
    },
  );
}

/**
 * Derives the keys that the settings do not name, with HKDF (RFC 5869).
 *
 * @throws StoreError INVALID_ARGUMENT without a cluster secret, and for a secret or credentials
 *   that are easy to guess
 */
export function requireKeys(files: FileSystem, config: ServerConfig): ClusterKeys {
  const secrets = secretsOf(files, config);
  const [secret] = secrets;
  if (secret === undefined) {
    throw invalidArgument(
      'the cluster secret is missing',
      `set AZIMUTH_CLUSTER_SECRET as for the servers, or copy the file ${FILE} of the first server to ${secretPath(config.data)}`,
    );
  }
  const {
    rootKey = Buffer.concat(secrets.map((each) => derive(each, 'root key'))),
    accessKey = `AZ${derive(secret, 'access key').toString('hex', 0, 9).toUpperCase()}`,
    secretKey = derive(secret, 'secret key').toString('hex', 0, 20),
  } = config;
  requireStrongCredentials(accessKey, secretKey);
  const authoritySeeds = secrets.map((each) => derive(each, 'certificate authority'));
  const fileKey = Buffer.concat(secrets.map((each) => derive(each, 'data directory')));
  return { authoritySeeds, fileKey, adminKey: adminKeyOf(secrets), rootKey, accessKey, secretKey };
}

export function adminKeyOf(secrets: readonly string[]): Buffer {
  return Buffer.concat(secrets.map((each) => derive(each, 'admin api')));
}

/** Names the root credentials. Without the cluster secret, nobody can test a guess against it. */
export function credentialsHash({ fileKey, accessKey, secretKey }: ClusterKeys): string {
  return createHmac('sha256', fileKey)
    .update(JSON.stringify([accessKey, secretKey]))
    .digest('hex');
}

function storedText(files: FileSystem, data: string): string | null {
  return files.existsSync(secretPath(data))
    ? files.readFileSync(secretPath(data)).toString().trim()
    : null;
}

/** Each root key seals a copy, so that a rotation can go on or back. */
function writeSecret(files: FileSystem, { data, rootKey }: ServerConfig, secret: string): void {
  const copies = rootKey && splitRootKey(rootKey).map((key) => sealText(key, FILE, secret));
  writeDurably(
    files,
    secretPath(data),
    `${copies === undefined ? secret : SEALED + copies.join(':')}\n`,
  );
}

function tryOpen(sealed: string, rootKey: Buffer): string | null {
  const copies = sealed.slice(SEALED.length).split(':');
  return (
    copies.map((copy) => tryOpenText(rootKey, FILE, copy)).find((text) => text !== null) ?? null
  );
}

function derive(secret: string, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, 'azimuth', purpose, 32));
}
