/** Runs each query of the Grafana dashboard on a real Prometheus. Grafana itself does not run. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { S3 } from '@aws-sdk/client-s3';
import { freePort, startDevCluster } from '@azimuth/testkit';
import type { DevCluster } from '@azimuth/testkit';

import { soon } from '../chaos/eventually';
import { fromDebian, Service } from './service';

interface Query {
  readonly expr: string;
  readonly legendFormat: string;
}

const { panels } = JSON.parse(
  readFileSync(join(__dirname, '../../deploy/grafana/azimuth.json'), 'utf8'),
) as { panels: { title: string; targets?: Query[] }[] };
let cluster: DevCluster;
let prometheus: Service;

beforeAll(async () => {
  prometheus = new Service(await freePort());
  cluster = await startDevCluster({ args: ['--regions', '2', '--storage-per-zone', '1'] });
  const files = [join(cluster.directory, 'prometheus-targets.json')];
  const config = {
    global: { scrape_interval: '2s' },
    scrape_configs: [{ job_name: 'azimuth', file_sd_configs: [{ files }] }],
  };
  writeFileSync(join(prometheus.directory, 'config.yml'), JSON.stringify(config));
  await prometheus.start(fromDebian('/usr/bin/prometheus', 'prometheus'), [
    '--config.file=config.yml',
    '--storage.tsdb.path=data',
    `--web.listen-address=127.0.0.1:${prometheus.port}`,
  ]);
}, 240_000);
afterAll(() => Promise.all([prometheus.remove(), cluster.stop()]));

/** The legend of each line of a query, with all regions chosen. */
async function legendsOf({ expr, legendFormat }: Query): Promise<string[]> {
  const query = encodeURIComponent(expr.replaceAll('$region', '.*'));
  const response = await fetch(`http://127.0.0.1:${prometheus.port}/api/v1/query?query=${query}`);
  const { data } = (await response.json()) as {
    data: { result: { metric: Record<string, string | undefined> }[] };
  };
  return data.result.map(({ metric }) =>
    legendFormat.replace(/{{(\w+)}}/g, (_, label: string) => metric[label] ?? 'MISSING'),
  );
}

it('has lines in its panels, each with a legend of its own', async () => {
  const { endpoint, region, accessKey: accessKeyId, secretKey: secretAccessKey } = cluster;
  const s3 = new S3({ endpoint, region, credentials: { accessKeyId, secretAccessKey } });
  const at = { Bucket: 'watched', Key: 'object' };
  await s3.createBucket(at);
  await soon(45_000, async () => {
    await s3.putObject({ ...at, Body: Buffer.alloc(200_000) });
    await (await s3.getObject(at)).Body!.transformToByteArray();
    const wrong = [];
    for (const { title, targets = [] } of panels) {
      for (const legends of await Promise.all(targets.map(legendsOf))) {
        const isClear = new Set(legends).size === legends.length && !/MISSING/.test(legends.join());
        // A new cluster has not scrubbed a byte.
        if ((legends.length === 0 && title !== 'Scrubbed') || !isClear)
          wrong.push(`${title}: ${legends.join()}`);
      }
    }
    expect(wrong).toEqual([]);
  });
});
