import type { Server } from '../deployment';
import { RECOVERY_MS } from '../disruptions';
import type { RegionAdmin, Status } from './region-admin';

/** Stops servers, runs `work`, and starts them. It does not wait until they are ready. */
export async function whileStopped(
  admin: RegionAdmin,
  cause: string,
  servers: readonly Server[],
  work: () => unknown,
): Promise<void> {
  admin.note(`stops ${servers.map(({ name }) => name).join(', ')}: ${cause}`);
  const end = admin.run.disruptions.begin(cause, 'down', servers);
  await Promise.all(servers.map((server) => server.stop()));
  await work();
  for (const server of servers) server.start();
  end();
}

export async function untilReady(admin: RegionAdmin, servers: readonly Server[]): Promise<void> {
  for (const server of servers) {
    await admin.eventually('a started server becomes ready', async () => {
      await replaceUnusable(admin);
      admin.lastError = `${server.name} is not ready`;
      return server.isReady();
    });
  }
}

/** Wipes some directories of a stopped server, and declares them lost. */
export async function replaceDirectories(
  admin: RegionAdmin,
  server: Server,
  paths: readonly string[],
): Promise<void> {
  server.wipe(paths);
  // Ignore the result: the disk may be unregistered already. A real failure shows at startup.
  for (const path of paths) await admin.command(server, 'server', 'declare-lost', path);
}

/**
 * Wipes each disk or data directory that a server refuses because its identity file is corrupt, as
 * an operator would. The cluster must repair the corruption of any other file by itself.
 */
export async function replaceUnusable(admin: RegionAdmin, status?: Status): Promise<void> {
  const { corruptFiles } = admin.run.disruptions;
  for (const file of corruptFiles) {
    const { server, path } = file;
    const [, directory, kind] = /^(.*)\/(disk|server|owner)\.json$/.exec(path) ?? [];
    if (directory === undefined || !admin.region.servers.includes(server)) continue;
    const downPaths = status?.storage.find(({ nodeId }) => nodeId === server.name)?.downPaths ?? [];
    const isRefused = downPaths.includes(directory) || !(await server.isReady());
    if (!isRefused || !admin.isCalmSince(admin.nowMs - RECOVERY_MS)) continue;
    corruptFiles.delete(file);
    const lost = kind === 'disk' ? directory : server.dataDirectory;
    await whileStopped(admin, `replace ${lost}`, [server], () =>
      replaceDirectories(admin, server, [lost]),
    );
    admin.run.cover('replaced a directory with a corrupt identity');
  }
}

/** The id of the disk in a directory, from its `disk.json`. */
export function diskIdAt(server: Server, path: string): string | undefined {
  const file = server.filesBelow(path).find((each) => each.path === `${path}/disk.json`);
  return /"diskId":\s*"(\w+)"/.exec(file?.read().toString() ?? '')?.[1];
}
