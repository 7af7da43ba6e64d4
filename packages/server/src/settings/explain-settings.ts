import { invalidArgument, loadSources, traitsOf } from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import { parseServerConfig } from '../server-config';
import { readState } from '../server-state';
import { isStaticNode, listedNodes, staticRoleOf } from '../static-node';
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
  const state = server && readState(host.files, server.data);
  const stored: Record<string, unknown> = state?.cluster
    ? { ...state.cluster, name: state.name, zone: state.zone }
    : {};
  // Prefer these values, because `resolved` lacks the defaults that depend on the machine.
  const topLevel: Record<string, unknown> = { ...server, ...stored };
  const active = resolved.all.filter(({ isActive }) => isActive);
  const settings = active.map(({ name, field, given, value }) => {
    const { isRedacted = false, isBootstrapOnly = false } = traitsOf(field);
    return {
      name,
      value: isRedacted && given ? '(redacted)' : (topLevel[name] ?? value ?? null),
      origin: name in stored ? 'data directory' : (given?.origin ?? 'default'),
      isBootstrapOnly,
    };
  });
  const ofCluster = state?.cluster ? bootstrapWarnings(resolved, state.cluster) : [];
  return { settings, warnings: [...resolved.warnings, ...ofCluster] };
}
