import { hkdfSync } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { parseConfig, requireStrongCredentials, StoreError, writeDurably } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { serverConfigSchema } from './server-config';
import type { ServerConfig } from './server-config';

/** The keys that all servers of a cluster share. They derive them from the cluster secret. */
export interface ClusterKeys {
  /** Private keys of the trusted certificate authorities. The first one signs. */
  readonly authoritySeeds: readonly Buffer[];
  readonly rootKey: Buffer;
  readonly accessKey: string;
  readonly secretKey: string;
}

export function secretPath(data: string): string {
  return join(data, 'cluster-secret');
}

/** Gives a new cluster a secret, unless it has one. A secret from the settings is never stored. */
export function createSecret({ data, clusterSecret }: ServerConfig, random: Random): void {
  if (clusterSecret.length > 0 || existsSync(secretPath(data))) return;
  writeDurably(secretPath(data), `${random.bytes(32).toString('hex')}\n`);
}

/**
 * Derives the keys that the settings do not name, with HKDF (RFC 5869). Returns null when neither
 * the settings nor the data directory have a cluster secret.
 *
 * @throws StoreError INVALID_ARGUMENT for a secret or credentials that are easy to guess
 */
export function findKeys(config: ServerConfig): ClusterKeys | null {
  const secrets =
    config.clusterSecret.length > 0 ? config.clusterSecret : storedSecrets(config.data);
  const [secret] = secrets;
  if (secret === undefined) return null;
  const {
    rootKey = Buffer.concat(secrets.map((each) => derive(each, 'root key'))),
    accessKey = `AZ${derive(secret, 'access key').toString('hex', 0, 9).toUpperCase()}`,
    secretKey = derive(secret, 'secret key').toString('hex', 0, 20),
  } = config;
  requireStrongCredentials(accessKey, secretKey);
  const authoritySeeds = secrets.map((each) => derive(each, 'certificate authority'));
  return { authoritySeeds, rootKey, accessKey, secretKey };
}

/** @throws StoreError INVALID_ARGUMENT as `findKeys`, and without a cluster secret */
export function requireKeys(config: ServerConfig): ClusterKeys {
  const keys = findKeys(config);
  if (keys !== null) return keys;
  throw new StoreError('INVALID_ARGUMENT', {
    reason: 'the cluster secret is missing',
    hint: `copy the file cluster-secret of the first server to ${secretPath(config.data)}, or set AZIMUTH_CLUSTER_SECRET`,
  });
}

function storedSecrets(data: string): readonly string[] {
  if (!existsSync(secretPath(data))) return [];
  const clusterSecret = readFileSync(secretPath(data), 'utf8').trim();
  return parseConfig(serverConfigSchema, { flags: { data, clusterSecret } }).clusterSecret;
}

function derive(secret: string, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, 'azimuth', purpose, 32));
}
