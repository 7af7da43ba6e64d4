/** The game-day scenarios that need a cluster of their own. */
import { startDevCluster } from '@azimuth/testkit';

const MIB = 1024 * 1024;
const SMALL_DISKS = [
  `storage.diskCapacityBytes=${40 * MIB}`,
  `storage.lowSpaceBytes=${8 * MIB}`,
  'curator.garbageGraceMs=2000',
];

it.each([
  ['full-in-outage', SMALL_DISKS],
  ['beyond-parity', []],
])(
  '%s ends in a healthy cluster',
  async (name, overrides) => {
    const args = overrides.flatMap((override) => ['--config-override', override]);
    const cluster = await startDevCluster({ args });
    try {
      // This backup holds the shards that the scenario deletes.
      await cluster.azimuth('backup', 'create');
      expect(await cluster.azimuth('gameday', '--scenario', name)).toContain(`PASS ${name}`);
    } finally {
      await cluster.stop();
    }
  },
  480_000,
);
