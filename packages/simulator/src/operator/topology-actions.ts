/** Topology actions. See docs/operations/topology.md, metadata-nodes.md and server.md. */
import { RECOVERY_MS } from '../disruptions';
import { pick } from '../choice';
import { hasThreeZones } from '../deployment';
import type { Server } from '../deployment';
import { readStatus } from './honesty';
import { procedure, task, whenHealthy } from './procedure';
import { LIVENESS_MS, MINUTE_MS } from './region-admin';
import type { RegionAdmin } from './region-admin';
import { untilHealthy, untilRepaired, untilSpread } from './repair';
import { diskIdAt, replaceDirectories, untilReady, whileStopped } from './restart';

const SERVERS_MAX = 6;
const DISKS_MAX = 3;
const ZONES = ['a', 'b', 'c'];
const PROFILES = [
  { k: 2, m: 1 },
  { k: 2, m: 2 },
  { k: 3, m: 2 },
  { k: 3, m: 3 },
  { k: 4, m: 2 },
];

const ADD_SERVER = procedure({
  name: 'add-server',
  weight: 3,
  operations: ['AddZone'],
  async run(admin, random) {
    const { run, region } = admin;
    const zone = pick(random, ZONES);
    const neighbours = region.servers.filter((server) => server.zone === zone);
    const isRedundant = new Set(region.servers.map((server) => server.zone)).size >= ZONES.length;
    if (region.servers.length >= SERVERS_MAX) return;
    if (random.below(2) === 0) await admin.change('AddZone', { zone });
    if (isRedundant && !run.disruptions.allows('impaired', neighbours)) return;
    const server = region.addServer(zone);
    admin.note(`adds ${server.name}`);
    // With under three zones, count all servers as damaged until the data has been spread out.
    const endGrowth = run.disruptions.begin('growth', 'damaged', isRedundant ? [] : region.servers);
    const endJoin = run.disruptions.begin('join', 'impaired', [server]);
    server.start();
    await untilReady(admin, [server]);
    endJoin();
    if (!isRedundant) await untilSpread(admin);
    endGrowth();
    run.cover('server added');
  },
});

const DRAIN_SERVER = procedure({
  name: 'drain-server',
  weight: 3,
  operations: ['ChangeTopology', 'ChangeMetadataNodes', 'RemoveFromTopology'],
  async run(admin, random) {
    const { servers } = admin.region;
    // Never drain the first server of a zone, because replication targets use its address.
    const spare = servers.filter((each) => each !== servers.find(({ zone }) => zone === each.zone));
    if (spare.length === 0) return;
    const server = pick(random, spare);
    const target = { scope: 'node', name: server.name } as const;
    const diskIds = server.diskPaths.map((path) => diskIdAt(server, path));
    const isDraining = await admin.change('ChangeTopology', { ...target, kind: 'drain' });
    if (isDraining && (await untilDrained(admin, diskIds)))
      await whenHealthy(admin, ['down', [server]], () => removeServer(admin, server));
    if (admin.region.servers.includes(server))
      await admin.ensure('ChangeTopology', { ...target, kind: null });
  },
});

function untilDrained(admin: RegionAdmin, diskIds: readonly (string | undefined)[]) {
  // Backups can delay a drain for hours, so give up at a deadline without failing the run.
  const endMs = admin.nowMs + (admin.run.canWaitHours ? LIVENESS_MS : 3 * MINUTE_MS);
  const isDrained = async (): Promise<boolean> => {
    const disks = (await readStatus(admin))?.storage.flatMap((node) => node.disks) ?? [];
    return diskIds.every((id) => disks.find(({ diskId }) => diskId === id)?.intent === 'drained');
  };
  return admin.poll(isDrained, () => admin.nowMs > endMs);
}

async function removeServer(admin: RegionAdmin, server: Server): Promise<void> {
  const { run, region } = admin;
  const nodes = await admin.query('ListMetadataNodes', {});
  const own = nodes?.filter(({ nodeId }) => nodeId.startsWith(`${server.name}-`));
  if (own === undefined) return;
  const end = run.disruptions.begin('removal', 'impaired', [server]);
  const remove = own.map(({ nodeId }) => nodeId);
  if (remove.length === 0 || (await admin.change('ChangeMetadataNodes', { remove, wait: true }))) {
    await server.stop();
    await region.removeServer(server);
    admin.removedServers.push(server);
    await admin.ensure('RemoveFromTopology', { scope: 'node', name: server.name });
    run.cover('server removed');
  }
  await untilHealthy(admin);
  end();
}

const REPLACE_HARDWARE = procedure({
  name: 'replace-hardware',
  weight: 4,
  fits: hasThreeZones,
  operations: ['ChangeTopology', 'RemoveFromTopology', 'VerifyAllShards'],
  async run(admin, random) {
    const { run, region } = admin;
    const server = pick(random, region.servers);
    const part = pick(random, [
      'dead disk',
      'failing disk',
      'metadata',
      'data',
      'machine',
    ] as const);
    const disk = pick(random, server.diskPaths);
    const name = diskIdAt(server, disk);
    const { dataDirectory: data } = server;
    const paths = { 'dead disk': disk, 'failing disk': disk, metadata: `${data}/metadata`, data };
    let end = (): void => undefined;
    await whenHealthy(admin, ['damaged', [server]], async () => {
      end = run.disruptions.begin(`replaced ${part}`, 'damaged', [server]);
      if (part === 'failing disk' && name !== undefined) {
        await admin.change('ChangeTopology', { scope: 'disk', name, kind: 'replace' });
        await admin.pause(random.below(20_000));
      }
      await whileStopped(admin, `replace ${part}`, [server], async () => {
        if (part === 'machine') server.wipe();
        else await replaceDirectories(admin, server, [paths[part]]);
      });
      run.cover(`replaced ${part}`);
    });
    await untilReady(admin, [server]);
    await untilRepaired(run, region);
    end();
  },
});

const MAINTAIN_ZONE = procedure({
  name: 'maintain-zone',
  weight: 2,
  fits: hasThreeZones,
  operations: ['VacateZone', 'ResumeZone'],
  async run(admin, random) {
    const { disruptions } = admin.run;
    const { zone } = pick(random, admin.region.servers);
    const servers = admin.region.servers.filter((server) => server.zone === zone);
    if (!disruptions.allows('impaired', servers)) return;
    const end = disruptions.begin('maintenance', 'impaired', servers);
    const isVacated = async () => (await admin.query('GetRolloutState', {}))?.isVacated === true;
    const isReady =
      (await admin.change('VacateZone', { zone })) && (await admin.within(MINUTE_MS, isVacated));
    if (isReady && disruptions.allows('down', servers))
      await whileStopped(admin, 'maintenance', servers, () => admin.pause(random.below(MINUTE_MS)));
    await admin.ensure('ResumeZone', { zone });
    end();
  },
});

const TRANSFER_LEADERS = procedure({
  name: 'transfer-leaders',
  weight: 2,
  fits: hasThreeZones,
  operations: ['TransferLeaders'],
  async run(admin, random) {
    const { zone } = pick(random, admin.region.servers);
    await admin.change('TransferLeaders', { outOfZone: zone });
    await admin.pause(random.below(RECOVERY_MS));
    await admin.change('TransferLeaders', { backToZone: zone });
  },
});

export const TOPOLOGY_ACTIONS = [
  ADD_SERVER,
  DRAIN_SERVER,
  REPLACE_HARDWARE,
  MAINTAIN_ZONE,
  TRANSFER_LEADERS,
  procedure({
    name: 'add-disk',
    weight: 2,
    async run(admin, random) {
      const server = pick(random, admin.region.servers);
      if (server.diskPaths.length < DISKS_MAX && admin.run.disruptions.allows('down', [server]))
        await whileStopped(admin, 'add a disk', [server], () => server.addDisk());
    },
  }),
  task({
    name: 'split',
    weight: 4,
    operations: ['SplitIndexGroups'],
    run: (admin, random) => admin.change('SplitIndexGroups', { to: 2 + random.below(3) }),
  }),
  task({
    name: 'change-profile',
    weight: 3,
    operations: ['ChangeProfile', 'SetStorageClass'],
    run(admin, random) {
      const profile = pick(random, PROFILES);
      return random.below(4) > 0
        ? admin.change('ChangeProfile', { profile })
        : admin.change('SetStorageClass', { storageClass: 'STANDARD_IA', profile });
    },
  }),
];
