/** The drill of docs/operations/region-failover.md, with the command that the page names. */
import { startDevCluster } from '@azimuth/testkit';

it('fails over to the second region and back, and loses no write', async () => {
  const cluster = await startDevCluster({ args: ['--regions', '2', '--storage-per-zone', '1'] });
  try {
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
