/** At-least-once delivery (N-5) while real brokers and the sending gateway are killed. */
import { S3 } from '@aws-sdk/client-s3';
import { freePort, startDevCluster } from '@azimuth/testkit';
import type { DevCluster } from '@azimuth/testkit';

import { eventually, pause, soon } from '../chaos/eventually';
import { BROKERS, TOPIC } from './brokers';
import { Service } from './service';

interface Notice {
  readonly Records?: { s3: { object: { key: string; versionId: string } } }[];
}

const Bucket = 'watched';
const KEYS = Array.from({ length: 8 }, (_, n) => `key-${n}`);
let cluster: DevCluster;
let service: Service;

beforeEach(async () => {
  cluster = await startDevCluster({ args: ['--index-groups', '2'] });
  service = new Service(await freePort(2));
});
afterEach(() => Promise.all([service.remove(), cluster.stop()]));

async function zoneOfSender(): Promise<string> {
  for (const { zone, admin } of cluster.nodes().filter(({ role }) => role === 'gateway')) {
    if ((await (await fetch(`${admin}/metrics`)).text()).includes('notification_backlog_events{'))
      return zone;
  }
  throw new Error('no gateway sends notifications');
}

it.each(BROKERS)(
  '$scheme gets every event, in the order of its key',
  async (broker) => {
    const { endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey } = cluster;
    const s3 = new S3({
      endpoint,
      region,
      credentials: { accessKeyId, secretAccessKey },
      forcePathStyle: true,
    });
    const url = `${broker.scheme}://127.0.0.1:${service.port}`;
    await broker.start(service);
    await broker.read(url);
    const QueueArn = (
      await cluster.azimuth('notification', 'target', 'set', TOPIC, '--url', url)
    ).trim();
    await cluster.azimuth('notification', 'target', 'test', TOPIC);
    await s3.createBucket({ Bucket });
    await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
    await s3.putBucketNotificationConfiguration({
      Bucket,
      NotificationConfiguration: {
        QueueConfigurations: [{ QueueArn, Events: ['s3:ObjectCreated:*'] }],
      },
    });

    const load = new AbortController();
    let [written, failed] = [0, 0];
    const writers = KEYS.map(async (Key) => {
      while (!load.signal.aborted) {
        await s3.putObject({ Bucket, Key, Body: 'x' }).then(
          () => (written += 1),
          () => (failed += 1),
        );
        await pause(100);
      }
    });
    const goOn = (target = written + 200) =>
      eventually('more writes', 60_000, () => written >= target);
    try {
      await goOn();
      const zone = await soon(10_000, zoneOfSender);
      await service.kill();
      await goOn();
      await broker.start(service);
      await goOn();
      expect(failed).toBe(0);
      await cluster.zone('kill', zone);
      await goOn();
    } finally {
      load.abort();
      await Promise.all(writers);
    }

    await soon(120_000, async () =>
      expect(await cluster.azimuth('notification', 'target', 'list')).toMatch(/ 0\s*$/),
    );
    const objects = (await broker.read(url)).flatMap(
      (body) => (JSON.parse(body) as Notice).Records?.[0]?.s3.object ?? [],
    );
    for (const Prefix of KEYS) {
      const { Versions = [] } = await s3.listObjectVersions({ Bucket, Prefix });
      const arrived = new Set(
        objects.filter(({ key }) => key === Prefix).map(({ versionId }) => versionId),
      );
      expect([...arrived]).toEqual(Versions.map(({ VersionId }) => VersionId).reverse());
    }
    process.stderr.write(`${broker.scheme}: ${written} writes, ${objects.length} messages\n`);
  },
  600_000,
);
