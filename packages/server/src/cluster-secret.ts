import { createHmac, hkdfSync } from 'node:crypto';
import { join } from 'node:path';

import {
  invalidArgument,
  parseConfig,
  requireStrongCredentials,
  encryptText,
  splitRootKey,
  tryDecryptText,
  writeDurably,
} from '@azimuth/common';
import type { FileSystem, Random } from '@azimuth/common';

import { serverConfigSchema } from './server-config';
import type { ServerConfig } from './server-config';

const FILE = 'cluster-secret';
/** Prefix that marks the content of the cluster secret's file as encrypted. */
const ENCRYPTED_PREFIX = 'sealed:';

/** The keys that all servers of a cluster share. They derive them from the cluster secret. */
export interface ClusterKeys {
  /** Private keys of the trusted certificate authorities. The first one signs. */
  readonly authoritySeeds: readonly Buffer[];
  /** Encrypts the certificates in a data directory: one key per cluster secret, concatenated. */
  readonly fileKey: Buffer;
  /** The key that authenticates callers on the admin port. Same format as a root key. */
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
 * Encrypts the stored cluster secret with the configured root key. The caller must first verify
 * that key. Returns false when no root key is configured, so the secret stays in plaintext.
 */
export function encryptStoredSecret(files: FileSystem, config: ServerConfig): boolean {
  const stored = storedText(files, config.data);
  if (stored === null) return true;
  if (config.rootKey === undefined) return false;
  const secret = stored.startsWith(ENCRYPTED_PREFIX) ? tryDecrypt(stored, config.rootKey) : stored;
  if (secret !== null) writeSecret(files, config, secret);
  return true;
}

/**
 * Refuses to keep the cluster secret in plaintext in the data directory, since a copy of that disk
 * would grant all rights. A server with both the metadata and the gateway role is exempt, and
 * `adoptRootKey` logs a warning instead.
 * @throws StoreError INVALID_ARGUMENT if the secret is, or would be, stored that way
 */
export function refuseExposedSecret(files: FileSystem, config: ServerConfig): void {
  const { data, roles, rootKey, clusterSecret } = config;
  if (rootKey !== undefined || (roles.includes('metadata') && roles.includes('gateway'))) return;
  const stored = storedText(files, data);
  if (stored === null ? clusterSecret.length > 0 : stored.startsWith(ENCRYPTED_PREFIX)) return;
  throw invalidArgument(
    `a server with the roles "${roles.join()}" must not keep the cluster secret in its data directory`,
    `keep it on another device, not in ${secretPath(data)}, and set AZIMUTH_CLUSTER_SECRET to it or to file:PATH`,
  );
}

/** Returns the plaintext cluster secrets, from the settings or else from the data directory. */
export function secretsOf(
  files: FileSystem,
  { data, clusterSecret, rootKey }: ServerConfig,
): readonly string[] {
  const parse = (text: string | null): readonly string[] =>
    parseConfig(serverConfigSchema, { flags: { data, clusterSecret: text ?? [] } }, files)
      .clusterSecret;
  return (clusterSecret.length > 0 ? clusterSecret : parse(storedText(files, data))).flatMap(
    (secret) => {
      if (!secret.startsWith(ENCRYPTED_PREFIX)) return secret;
      const text = rootKey === undefined ? null : tryDecrypt(secret, rootKey);
      if (text !== null) return parse(text);
      throw invalidArgument(
        `the cluster secret is encrypted, and the root key is ${rootKey === undefined ? 'missing' : 'wrong'}`,
        'set AZIMUTH_ROOT_KEY as at the last startup of the server; to change it, name both keys: NEW,OLD',
      );
    },
  );
}

/**
 * Returns the cluster's keys. Those not configured are derived from its secret (HKDF, RFC 5869).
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

/** An HMAC of the root credentials. Its key stops guessing without the cluster secret. */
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

/** Stores the cluster secret encrypted once per root key, so a key rotation can be undone. */
function writeSecret(files: FileSystem, { data, rootKey }: ServerConfig, secret: string): void {
  const copies = rootKey && splitRootKey(rootKey).map((key) => encryptText(key, FILE, secret));
  writeDurably(
    files,
    secretPath(data),
    `${copies === undefined ? secret : ENCRYPTED_PREFIX + copies.join(':')}\n`,
  );
}

function tryDecrypt(encrypted: string, rootKey: Buffer): string | null {
  const copies = encrypted.slice(ENCRYPTED_PREFIX.length).split(':');
  return (
    copies.map((copy) => tryDecryptText(rootKey, FILE, copy)).find((text) => text !== null) ?? null
  );
}

function derive(secret: string, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, 'azimuth', purpose, 32));
}
