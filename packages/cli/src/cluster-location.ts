import { AdminClient } from '@azimuth/admin';
import type { AdminCaller } from '@azimuth/admin';
import { hasCode, required } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import { clusterDocumentPath, readClusterDocument, serverSourcesOf } from '@azimuth/game-day';
import type { RegionDocument } from '@azimuth/game-day';
import {
  adminSettingsOf,
  connectAdmin,
  connectServer,
  readAdminSettings,
  SERVER_SCHEME,
} from '@azimuth/server';
import type { AdminSettings } from '@azimuth/server';

import { readAwsSettings } from './aws-settings';
import type { RemoteLocation } from './aws-settings';
import type { CliContext } from './cli-context';

export const DEFAULT_DATA = '.azimuth';

/** Where a command finds the admin API of a region, and its credentials. */
export interface ClusterLocation {
  /** The directory of a server or a development cluster. */
  readonly data?: string | undefined;
  /** Which region to connect to. Only for a local development cluster. */
  readonly region?: string | undefined;
  /** Path of a settings file, as an alternative to the directory in `data`. */
  readonly config?: string | undefined;
  /** Locates the cluster through a server's settings, instead of through its data directory. */
  readonly server?: ConfigSources;
  /** A remote endpoint. Takes precedence over all other fields. */
  readonly remote?: RemoteLocation | undefined;
}

/**
 * Connects to a cluster's admin API.
 * @throws StoreError NOT_FOUND, INVALID_ARGUMENT, UNAUTHENTICATED, UNAVAILABLE
 */
export async function connect(
  location: ClusterLocation,
  context: CliContext,
): Promise<AdminCaller> {
  const [{ remote }, { env }] = [location, context];
  if (remote === undefined) return connectAdmin(candidatesAt(location, context), context);
  if (remote.endpoint?.startsWith(SERVER_SCHEME) === true)
    return connectServer(remote.endpoint, { env }, context);
  const { ca, ...endpoint } = await readAwsSettings(remote, context);
  // Every cluster accepts this region for the admin API.
  return new AdminClient({ ...endpoint, region: 'us-east-1' }, context, ca);
}

/** Reads the settings for connecting to a cluster from local files. @throws StoreError */
export function settingsAt(location: ClusterLocation, context: CliContext): AdminSettings {
  return required(candidatesAt(location, context)[0], 'admin settings');
}

/** The admin settings of each server to try. Only a development cluster has several. */
function candidatesAt(location: ClusterLocation, context: CliContext): AdminSettings[] {
  const { config: file, data = DEFAULT_DATA, region, server } = location;
  const { env } = context;
  if ((server ?? file) !== undefined) return [readAdminSettings(server ?? { file, env }, context)];
  const settings = adminSettingsOf({ flags: { data }, env }, context);
  if (settings !== null) return [settings];
  return serverSourcesOf(data, region).flatMap((sources, at) => {
    try {
      return readAdminSettings(sources, context);
    } catch (error) {
      // Any server but the first may still be joining, and so lack certificates. Skip it then.
      if (at === 0 || !hasCode(error, 'UNAUTHENTICATED', 'NOT_FOUND')) throw error;
      return [];
    }
  });
}

/** The regions of the development cluster in a directory; none for any other directory. */
export function devRegionsIn(data: string, { files }: CliContext): readonly RegionDocument[] {
  return files.existsSync(clusterDocumentPath(data)) ? readClusterDocument(data).regions : [];
}

/** All regions of a development cluster, or the region of a server. */
export function regionsIn(data: string, context: CliContext): readonly ClusterLocation[] {
  const regions = devRegionsIn(data, context);
  return regions.length === 0 ? [{ data }] : regions.map(({ name }) => ({ data, region: name }));
}
