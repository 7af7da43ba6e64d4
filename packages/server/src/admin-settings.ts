import { formatRootKey } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';

import { findKeys, requireKeys } from './cluster-secret';
import type { ClusterKeys } from './cluster-secret';
import { tlsDirectory } from './server-certificates';
import { parseServerConfig } from './server-config';
import { readState } from './server-state';

/**
 * Returns the settings with which the command line opens the cluster of the server in `data`; null
 * when no server has a cluster there.
 */
export function adminSettingsOf(
  data: string,
  env: ConfigSources['env'] = {},
): Readonly<Record<string, unknown>> | null {
  const cluster = readState(data)?.cluster;
  if (cluster == null) return null;
  const keys = findKeys(parseServerConfig({ flags: { data }, env }));
  return {
    ...cluster,
    tlsDirectory: tlsDirectory(data, 'admin'),
    rootKey: keys === null ? undefined : formatRootKey(keys.rootKey),
  };
}

/**
 * Returns the root credentials and the root key of the server with these settings.
 *
 * @throws StoreError INVALID_ARGUMENT without a cluster secret
 */
export function rootSecretsOf(
  sources: ConfigSources,
): Omit<ClusterKeys, 'authoritySeeds'> & { readonly region: string } {
  const config = parseServerConfig(sources);
  const { accessKey, secretKey, rootKey } = requireKeys(config);
  return {
    accessKey,
    secretKey,
    rootKey,
    region: readState(config.data)?.cluster?.region ?? config.region,
  };
}
