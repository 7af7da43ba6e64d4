/** The drill of docs/operations/region-failover.md, with the command that the page names. */
import { startDevCluster } from '@azimuth/testkit';

import { MIRRORED } from '../../regions/two-regions';
import { soon } from '../eventually';

it('fails over to the second region and back, and loses no write', async () => {
  const cluster = await startDevCluster({ args: ['--regions', '2', '--storage-per-zone', '1'] });
  try {
    // The rules are made after the cluster is ready. An earlier write would never be copied.
    const status = ['replication', 'status', MIRRORED, '--region', 'us-west-2'];
    await soon(60_000, async () =>
      expect(await cluster.azimuth(...status)).toContain('to-us-east-1'),
    );
    const report = await cluster.azimuth(
      'gameday',
      '--scenario',
      'region-failover',
      '--seconds',
      '4',
    );
    expect(report).toContain('PASS region-failover');
  } finally {
    await cluster.stop();
  }
}, 400_000);
