/**
 * A static node is a single-role process whose identity, certificate, ports and peers are fixed by
 * its settings, like `azimuth gateway` in release 1.0. It has no server data directory, and lacks
 * the credentials to join a cluster by itself or to track membership changes.
 */
import {
  listOf,
  NODE_CONFIG_SHAPE,
  parseConfig,
  required,
  startAdminServer,
  startService,
} from '@azimuth/common';
import type { ConfigSources } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';
import * as z from 'zod';

import { checkProcessor } from './check-processor';
import { NodeSet } from './node-set';
import { ROLES, startRole } from './roles';
import type { NodeRole } from './roles';
import { inputsOf, logWarnings, resolveSettings } from './settings/resolve-settings';

const kindSchema = z.object({ data: z.unknown().optional(), nodeId: z.unknown().optional() });
const rolesSchema = z.object({
  roles: listOf(z.enum(ROLES)).refine(({ length }) => length === 1, 'a static node has one role'),
});

/** A settings file that runs several nodes in one process, each with its own settings file. */
const listSchema = z.object({
  nodes: z.array(z.object({ role: z.enum(ROLES), config: z.string().min(1) })).optional(),
});
const listAdminSchema = z.object(NODE_CONFIG_SHAPE).pick({ host: true, adminPort: true });
const fileOnly = (sources: ConfigSources): ConfigSources => ({ ...sources, flags: {}, env: {} });

interface StaticNode {
  readonly role: NodeRole;
  readonly sources: ConfigSources;
}

/** True if the settings name nodes explicitly (`nodeId`, `nodes`) or disable the data directory. */
export function isStaticNode(sources: ConfigSources, host: Host): boolean {
  if (listedNodes(sources, host) !== undefined) return true;
  const { data, nodeId } = parseConfig(kindSchema, sources, host.files);
  return data === null || (data === undefined && nodeId !== undefined);
}

/** Returns the role of a single-role node. @throws StoreError INVALID_ARGUMENT */
export function staticRoleOf(sources: ConfigSources, host: Host): NodeRole {
  return required(parseConfig(rolesSchema, sources, host.files).roles[0], 'role');
}

/**
 * Starts the nodes that the setting `nodeId` or `nodes` defines.
 * @throws StoreError INVALID_ARGUMENT, or a node's startup error
 */
export function startStaticNodes(sources: ConfigSources, host: Host) {
  const listed = listedNodes(sources, host);
  const nodes = new NodeSet(host);
  checkProcessor(host.process.createLogger('warn', { role: 'server' }));
  return startService(async (onClose) => {
    if (listed !== undefined) {
      const config = parseConfig(listAdminSchema, fileOnly(sources), host.files);
      const listen = { host: config.host, port: config.adminPort };
      const admin = await startAdminServer(nodes.endpoints(), listen, host);
      onClose(() => admin.close());
    }
    onClose(() => nodes.close());
    for (const node of listed ?? [{ role: staticRoleOf(sources, host), sources }])
      await start(nodes, node, host);
    nodes.waitsFor = null;
    return {
      endpoint: '',
      region: '',
      accessKey: '',
      secretKey: '',
      whyNotReady: () => nodes.whyNotReady(),
      reload: () => nodes.reload(),
    };
  });
}

/** Returns the nodes that the settings file lists, in startup order; undefined without a list. */
export function listedNodes(sources: ConfigSources, host: Host): StaticNode[] | undefined {
  const { env = {} } = sources;
  return parseConfig(listSchema, fileOnly(sources), host.files)
    .nodes?.toSorted((a, b) => ROLES.indexOf(a.role) - ROLES.indexOf(b.role))
    .map(({ role, config }) => ({ role, sources: { file: config, env } }));
}

async function start(nodes: NodeSet, { role, sources }: StaticNode, host: Host): Promise<void> {
  const settings = await resolveSettings(sources, host.files, [role], null);
  logWarnings(host.process.createLogger('warn', { role }), settings.warnings);
  const flags = inputsOf(settings, role);
  await nodes.start(`${role}-${nodes.names.length}`, role, {}, (node) =>
    startRole(role, { flags }, node),
  );
}
