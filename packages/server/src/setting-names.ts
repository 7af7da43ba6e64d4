import { environmentName, parseConfig, readSettings, StoreError } from '@azimuth/common';
import type { ConfigSources, FileSystem } from '@azimuth/common';
import * as z from 'zod';

import { serverConfigSchema } from './server-config';

/** A role is loaded only while some name is still unknown. */
const SCHEMAS: readonly (() => Promise<{ readonly shape: object }>)[] = [
  () => Promise.resolve(serverConfigSchema),
  async () => (await import('@azimuth/metadata-raft')).metadataConfigSchema,
  async () => (await import('@azimuth/storage-node')).storageConfigSchema,
  async () => (await import('@azimuth/gateway')).gatewayConfigSchema,
  async () => (await import('@azimuth/curator')).curatorConfigSchema,
  async () => (await import('@azimuth/replication-worker')).replicationConfigSchema,
];

/**
 * Finds misspelled settings. Without `join` or `disks`, a server would found a cluster or fill the
 * wrong disk. Returns the `AZIMUTH_*` variables that no role knows. They deserve only a warning,
 * because other commands and Kubernetes set such variables too.
 *
 * @throws StoreError INVALID_ARGUMENT when the file has a setting that no role knows
 */
export async function checkSettingNames(
  files: FileSystem,
  { file, env = {} }: ConfigSources,
): Promise<string[]> {
  const flags = file === undefined ? {} : readSettings(files, file);
  const { roleSettings } = parseConfig(
    serverConfigSchema.pick({ roleSettings: true }),
    { flags },
    files,
  );
  const keys = new Set(
    [flags, ...Object.values(roleSettings)].flatMap((each) => Object.keys(each)),
  );
  const variables = new Set(Object.keys(env).filter((name) => name.startsWith('AZIMUTH_')));
  for (const load of SCHEMAS) {
    if (keys.size + variables.size === 0) break;
    for (const key of Object.keys((await load()).shape)) {
      keys.delete(key);
      variables.delete(environmentName(key));
    }
  }
  if (keys.size === 0) return [...variables];
  const reason = `unknown settings in ${file ?? ''}: ${[...keys].join(', ')}`;
  throw new StoreError('INVALID_ARGUMENT', { reason });
}

/**
 * Returns the setting `buckets`. The gateway would check it only after the cluster is founded.
 *
 * @throws StoreError INVALID_ARGUMENT
 */
export async function requireBucketNames(
  files: FileSystem,
  sources: ConfigSources,
): Promise<readonly string[]> {
  const { buckets } = parseConfig(z.object({ buckets: z.unknown().optional() }), sources, files);
  if (buckets === undefined) return [];
  const { gatewayConfigSchema } = await import('@azimuth/gateway');
  return parseConfig(gatewayConfigSchema.pick({ buckets: true }), sources, files).buckets;
}
