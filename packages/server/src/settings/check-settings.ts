import { isDeepStrictEqual } from 'node:util';

import { invalidArgument, parseConfig, requireStrongCredentials } from '@azimuth/common';
import type { FileSystem } from '@azimuth/common';

import { PORT_OFFSETS } from '../server-config';
import type { ServerConfig } from '../server-config';
import { inputsOf } from './resolve-settings';
import type { Settings } from './resolve-settings';

/**
 * Checks the rules that involve several settings, so that a server fails before it writes anything.
 *
 * @throws StoreError INVALID_ARGUMENT for weak root credentials, conflicting erasure coding
 *   settings, a port that is assigned twice, or HTTPS without a valid certificate
 */
export async function checkSettings(
  config: ServerConfig,
  settings: Settings,
  files: FileSystem,
): Promise<void> {
  requireStrongCredentials(config.accessKey, config.secretKey);
  const { erasureProfile } = inputsOf(settings, 'metadata');
  if (config.profile !== undefined && !isDeepStrictEqual(config.profile, erasureProfile))
    throw invalidArgument('profile and metadata.erasureProfile differ', 'set only one of them');
  if (!config.roles.includes('gateway')) return;
  requireDistinctPorts(config, settings);
  const { gatewayConfigSchema, loadServerCertificate } = await import('@azimuth/gateway');
  const schema = gatewayConfigSchema.pick({ httpsCertificate: true, httpsKey: true });
  const flags = inputsOf(settings, 'gateway');
  if ('httpsPort' in flags) loadServerCertificate(files, parseConfig(schema, { flags }, files));
}

function requireDistinctPorts({ port, roles }: ServerConfig, { all }: Settings): void {
  const owners = new Map([[port + PORT_OFFSETS.admin, 'the admin API']]);
  if (roles.includes('metadata')) owners.set(port + PORT_OFFSETS.metadata, 'the metadata role');
  if (roles.includes('storage')) {
    owners.set(port + PORT_OFFSETS.storage, 'the storage role');
    owners.set(port + PORT_OFFSETS.shards, 'the storage role');
  }
  for (const { name, value } of all) {
    if (!name.endsWith('Port') || typeof value !== 'number' || value === 0) continue;
    const owner = owners.get(value);
    if (owner !== undefined) throw invalidArgument(`${name} and ${owner} both use port ${value}`);
    owners.set(value, name);
  }
}
