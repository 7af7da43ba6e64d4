import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { CreateAccessKeyCommand, IAMClient } from '@aws-sdk/client-iam';
import { GetBucketReplicationCommand, S3Client } from '@aws-sdk/client-s3';
import { liveNodes, readClusterDocument, sendControl } from '@azimuth/game-day';
import type { ControlAction, ProcessDocument, RegionDocument } from '@azimuth/game-day';
import { startDevCluster } from '@azimuth/testkit';
import type { DevCluster } from '@azimuth/testkit';

import { soon } from '../chaos/eventually';
import { WideAreaLink } from './wide-area-link';

/** `azimuth dev --regions 2` makes this bucket, with rules in both directions. */
export const MIRRORED = 'mirrored';
const RULES_MS_MAX = 60_000;

/** One region of a development cluster. */
export class TestRegion {
  readonly client: S3Client;
  readonly #cluster: DevCluster;
  readonly #index: number;

  constructor(cluster: DevCluster, index: number) {
    this.#cluster = cluster;
    this.#index = index;
    this.client = new S3Client({ ...this.#settings(), forcePathStyle: true, maxAttempts: 10 });
  }

  get document(): RegionDocument {
    return readClusterDocument(this.#cluster.directory).regions[this.#index]!;
  }

  processes(role: string): readonly ProcessDocument[] {
    return liveNodes(this.document).filter((process) => process.role === role);
  }

  async node(action: ControlAction, ...names: string[]): Promise<void> {
    const region = this.document.name;
    await sendControl(this.#cluster.directory, { action, scope: 'node', names, region });
  }

  azimuth(...args: string[]): Promise<string> {
    return this.#cluster.azimuth(...args, '--region', this.document.name);
  }

  /** The sum of a metric over all its labels and all processes of a role. */
  async metric(role: string, name: string): Promise<number> {
    const pages = await Promise.all(
      this.processes(role).map(async ({ admin }) => (await fetch(`${admin}/metrics`)).text()),
    );
    const samples = pages.join('\n').matchAll(new RegExp(`^${name}(?:{.*})? (\\S+)$`, 'gm'));
    return [...samples].reduce((sum, [, value]) => sum + Number(value), 0);
  }

  /** Sends the copies for `other` over a link that the caller controls and closes. */
  async linkTo(other: TestRegion): Promise<WideAreaLink> {
    const iam = new IAMClient({ ...other.#settings(), region: 'us-east-1' });
    const UserName = `from-${this.document.name}`;
    const { AccessKey: key } = await iam.send(new CreateAccessKeyCommand({ UserName }));
    iam.destroy();
    const file = join(this.#cluster.directory, UserName);
    writeFileSync(file, key!.SecretAccessKey!);
    const link = new WideAreaLink();
    const { name, endpoint } = other.document;
    const place = ['--endpoint', await link.open(endpoint), '--target-region', name];
    const credentials = ['--access-key', key!.AccessKeyId!, '--secret-key-file', file];
    await this.azimuth(
      'replication',
      'target',
      'set',
      MIRRORED,
      MIRRORED,
      ...place,
      ...credentials,
    );
    return link;
  }

  #settings() {
    const { name, endpoint, accessKey, secretKey } = this.document;
    const credentials = { accessKeyId: accessKey, secretAccessKey: secretKey };
    return { region: name, endpoint, credentials };
  }
}

export interface TwoRegions {
  readonly regions: readonly [TestRegion, TestRegion];
  readonly stop: () => Promise<void>;
}

/** Starts two regions, and resolves when each has the rules that copy to the other. */
export async function startTwoRegions(args: readonly string[]): Promise<TwoRegions> {
  const cluster = await startDevCluster({ args: ['--regions', '2', ...args] });
  const regions = [new TestRegion(cluster, 0), new TestRegion(cluster, 1)] as const;
  for (const { client } of regions) {
    await soon(RULES_MS_MAX, () =>
      client.send(new GetBucketReplicationCommand({ Bucket: MIRRORED })),
    );
  }
  const stop = (): Promise<void> => {
    for (const { client } of regions) client.destroy();
    return cluster.stop();
  };
  return { regions, stop };
}
