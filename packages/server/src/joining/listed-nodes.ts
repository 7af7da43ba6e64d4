import {
  createLogger,
  NODE_CONFIG_SHAPE,
  parseConfig,
  startAdminServer,
  systemFiles,
} from '@azimuth/common';
import type { ConfigSources, Service } from '@azimuth/common';
import { systemHost } from '@azimuth/host';
import * as z from 'zod';

import { checkProcessor } from '../check-processor';
import { NodeSet } from '../node-set';
import { ROLES, startRole } from '../roles';

const listSchema = z.object({
  host: NODE_CONFIG_SHAPE.host,
  adminPort: NODE_CONFIG_SHAPE.adminPort,
  /** `config` is the file that `azimuth ROLE --config` would take. */
  nodes: z.array(z.object({ role: z.enum(ROLES), config: z.string().min(1) })),
});

/**
 * Runs nodes that have settings files of their own in this one process. A reload reads the list
 * again and stops the nodes that have left it, so that they can continue in other processes.
 *
 * @throws StoreError INVALID_ARGUMENT, and the errors of the roles
 */
export async function runListedNodes(
  file: string,
  env: ConfigSources['env'] = {},
): Promise<Service> {
  const { host, adminPort, nodes: listed } = parseConfig(listSchema, { file }, systemFiles);
  checkProcessor();
  const nodes = new NodeSet(systemHost);
  const admin = await startAdminServer(nodes.endpoints(), { host, port: adminPort }, systemHost);
  for (const role of ROLES) {
    for (const { config } of listed.filter((node) => node.role === role)) {
      await nodes.start(config, role, {}, (node) => startRole(role, { file: config, env }, node));
    }
  }
  nodes.waitsFor = null;
  const follow = async (): Promise<void> => {
    const kept = parseConfig(listSchema, { file }, systemFiles).nodes.map(({ config }) => config);
    for (const name of nodes.names) if (!kept.includes(name)) await nodes.stop(name);
    nodes.reload();
  };
  let reloaded = Promise.resolve();
  return {
    reload() {
      reloaded = reloaded.then(follow).catch((error: unknown) => {
        createLogger('error', { role: 'server' }).error(
          { error },
          'cannot reload the list of nodes',
        );
      });
    },
    async close() {
      await reloaded;
      await nodes.close();
      await admin.close();
    },
  };
}
