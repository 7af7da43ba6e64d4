import { invalidArgument, loadSources, traitsOf } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import { parseServerConfig } from '../server-config';
import type { ServerConfig } from '../server-config';
import { readState } from '../server-state';
import { requireSameNameAndZone } from '../startup-plan';
import { isStaticNode, listedNodes, staticRoleOf } from '../static-node';
import { checkSettings } from './check-settings';
import { bootstrapWarnings, resolveSettings } from './resolve-settings';

/**
 * Returns the values with which a server would start, their origins, and its warnings. Secrets are
 * redacted. It writes nothing.
 *
 * @throws StoreError INVALID_ARGUMENT for settings that a server rejects
 */
export async function explainSettings(configSources: ConfigSources, host: Host) {
  const sources = loadSources(configSources, host.files);
  if (listedNodes(sources, host) !== undefined)
    throw invalidArgument('this file lists nodes', 'show each with --roles ROLE --config FILE');
  const server = isStaticNode(sources, host) ? null : parseServerConfig(sources, host);
  const roles = server?.roles ?? [staticRoleOf(sources, host)];
  const resolved = await resolveSettings(sources, host.files, roles, server);
  if (server !== null) await checkSettings(server, resolved, host.files);
  const stored = server && storedSettings(server, host);
  // These values take precedence below, as only they include the machine-dependent defaults.
  const topLevel: Record<string, unknown> = { ...server, ...stored };
  const active = resolved.all.filter(({ isActive }) => isActive);
  const settings = active.map(({ name, field, given, value }) => {
    const { isRedacted = false, isBootstrapOnly = false } = traitsOf(field);
    const isStored = stored !== null && name in stored;
    if (isBootstrapOnly && stored !== null && !isStored)
      return { name, value: '(unknown offline)', origin: 'cluster', isBootstrapOnly };
    return {
      name,
      value: isRedacted && given ? '(redacted)' : (topLevel[name] ?? value ?? null),
      origin: isStored ? 'data directory' : (given?.origin ?? 'default'),
      isBootstrapOnly,
    };
  });
  const ofCluster = bootstrapWarnings(resolved, stored ?? {});
  return { settings, warnings: [...resolved.warnings, ...ofCluster] };
}

/** Returns the settings that the data directory records; null until the server has a cluster. */
function storedSettings(config: ServerConfig, { files }: Host): object | null {
  const state = readState(files, config.data);
  if (state?.cluster == null) return null;
  requireSameNameAndZone(config, state);
  return { ...state.cluster, name: state.name, zone: state.zone };
}
