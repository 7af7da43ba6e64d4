import {
  defaultProfiles,
  devNodes,
  serverConfig,
  serversOf,
} from '../../src/dev-cluster/dev-layout';
import type { DevRegionPlan } from '../../src/dev-cluster/dev-layout';

const shape = { zones: 3, storagePerZone: 2, indexGroups: 3 };
const plan: DevRegionPlan = {
  name: 'us-east-1',
  otherRegions: [],
  directory: '/data',
  clusterSecret: '0'.repeat(32),
  shape,
  nodes: devNodes(shape),
  accessKey: 'AZKEY',
  secretKey: 'a-secret-of-length',
  rootKey: 'a-root-key',
  bulkMode: 'secure',
  logLevel: 'warn',
  workersOf: (serverCount) => 24 / serverCount,
  gateway: {
    identitiesFile: '/data/identities.json',
    allowSignatureV2: true,
    refusePresignedV2: true,
  },
  hasStorageServers: false,
  separated: [],
  endpointPorts: { httpPort: 9000, consolePort: 9005 },
  overrides: { curator: { garbageGraceMs: 5 } },
  portOf: (name) => 10_000 + 10 * devNodes(shape).findIndex(({ nodeId }) => nodeId === name),
  hostOf: () => '127.0.0.1',
  addressMapOf: (nodeId) => ({ '127.0.0.1:1': `127.0.0.1:${nodeId.length}` }),
  withFaults: false,
};

function configsOfZone(change: Partial<DevRegionPlan> = {}) {
  const changed = { ...plan, ...change };
  return serversOf(changed)
    .filter(({ zone }) => zone === 'a')
    .map((server) => serverConfig(changed, server));
}

describe('the servers of a development cluster', () => {
  it('share the cores of the machine, also with those of another region', () => {
    expect(configsOfZone()).toMatchObject([{ workers: 8 }]);
    expect(configsOfZone({ otherRegions: ['us-west-2'] })).toMatchObject([{ workers: 4 }]);
  });

  it.each<[Partial<DevRegionPlan>, string[]]>([
    [{}, ['a-server: metadata,storage,gateway,curator on 2']],
    [
      { separated: ['a-gateway-1'] },
      ['a-server: metadata,storage,curator on 2', 'a-gateway-1: gateway on 0'],
    ],
    [
      { hasStorageServers: true },
      [
        'a-metadata-1: metadata,gateway,curator on 0',
        'a-storage-1: storage on 1',
        'a-storage-2: storage on 1',
      ],
    ],
  ])('divides the roles and disks of a zone with %j', (change, servers) => {
    const configs = configsOfZone(change);
    expect(
      configs.map(({ name, roles, disks }) => `${name}: ${roles.join()} on ${disks.length}`),
    ).toEqual(servers);
    for (const config of configs) {
      expect(config.join).toEqual(['127.0.0.1:10000', '127.0.0.1:10050', '127.0.0.1:10100']);
    }
  });

  it('keeps the ports, links, faults and settings of a gateway that moves', () => {
    const [before] = configsOfZone({ withFaults: true });
    const [, after] = configsOfZone({ withFaults: true, separated: ['a-gateway-1'] });
    expect(after!.gateway).toEqual(before!.gateway);
    expect(after!.gateway).toMatchObject({
      ...plan.gateway,
      httpPort: after!.port,
      addressMap: { '127.0.0.1:1': '127.0.0.1:11' },
      faultsFile: '/data/faults/a-gateway-1.gateway.json',
    });
  });

  it('injects faults only in a cluster that was started with them', () => {
    expect(JSON.stringify(configsOfZone())).not.toContain('faultsFile');
  });

  it('applies overrides to their role alone', () => {
    const { curator, gateway } = configsOfZone()[0]!;
    expect(curator).toMatchObject({ garbageGraceMs: 5 });
    expect(gateway).not.toHaveProperty('garbageGraceMs');
  });
});

describe('default profiles', () => {
  it.each([
    [1, 1, '1+0', '1+0'],
    [1, 4, '2+2', '1+2'],
    [2, 2, '2+2', '1+1'],
    [3, 1, '2+1', '1+2'],
    [3, 2, '4+2', '1+2'],
    [3, 3, '6+3', '1+2'],
    [5, 1, '4+1', '1+2'],
  ])('%d zones with %d nodes each: %s and %s', (zones, storagePerZone, erasure, replica) => {
    const profiles = defaultProfiles({ zones, storagePerZone, indexGroups: 1 });
    const text = ({ k, m }: { k: number; m: number }): string => `${k}+${m}`;
    expect([text(profiles.erasureProfile), text(profiles.replicaProfile)]).toEqual([
      erasure,
      replica,
    ]);
  });

  it('survive a zone wherever there are two or more', () => {
    for (let zones = 2; zones <= 7; zones += 1) {
      for (let storagePerZone = 1; storagePerZone <= 16; storagePerZone += 1) {
        const { erasureProfile, replicaProfile } = defaultProfiles({
          zones,
          storagePerZone,
          indexGroups: 1,
        });
        for (const { k, m } of [erasureProfile, replicaProfile]) {
          expect(Math.ceil((k + m) / zones)).toBeLessThanOrEqual(m);
          expect(k + m).toBeLessThanOrEqual(zones * storagePerZone);
        }
      }
    }
  });
});
