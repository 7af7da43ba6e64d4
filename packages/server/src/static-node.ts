/**
 * A static node is a server with one role and no data directory, as `azimuth ROLE` of release 1.0
 * ran it. Its settings name its identity, certificate, ports and peers. It has neither the cluster
 * secret nor an admin certificate, so it cannot join or follow the membership.
 */
import { listOf, parseConfig, required } from '@azimuth/common';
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

/** True when the settings have `nodeId` instead of `data`, or when `data` is null. */
export function isStaticNode(sources: ConfigSources, host: Host): boolean {
  const { data, nodeId } = parseConfig(kindSchema, sources, host.files);
  return data === null || (data === undefined && nodeId !== undefined);
}

/** Returns the one role of a static node. @throws StoreError INVALID_ARGUMENT */
export function staticRoleOf(sources: ConfigSources, host: Host): NodeRole {
  return required(parseConfig(rolesSchema, sources, host.files).roles[0], 'role');
}

/** @throws StoreError INVALID_ARGUMENT, and the errors of the role */
export async function startStaticNode(sources: ConfigSources, host: Host) {
  const role = staticRoleOf(sources, host);
  const settings = await resolveSettings(sources, host.files, [role], null);
  const logger = host.process.createLogger('warn', { role });
  logWarnings(logger, settings.warnings);
  checkProcessor(logger);
  const flags = inputsOf(settings, role);
  const nodes = new NodeSet(host);
  await nodes.start(role, role, {}, (node) => startRole(role, { flags }, node));
  nodes.waitsFor = null;
  return {
    endpoint: '',
    region: '',
    accessKey: '',
    secretKey: '',
    whyNotReady: () => nodes.whyNotReady(),
    reload: () => nodes.reload(),
    close: () => nodes.close(),
  };
}
