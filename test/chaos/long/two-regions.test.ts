/** Replication (P5) under load, while the link, its workers, the leader and gateways fail. */
import { DeleteObjectCommand, PutObjectCommand, PutObjectTaggingCommand } from '@aws-sdk/client-s3';
import type { S3Client } from '@aws-sdk/client-s3';
import { Upload } from '@aws-sdk/lib-storage';
import { seededRandom } from '@azimuth/common';
import type { CopyBacklog } from '@azimuth/records';
import type { DevStatus } from '@azimuth/testkit';

import { MIRRORED, startTwoRegions } from '../../regions/two-regions';
import type { TestRegion, TwoRegions } from '../../regions/two-regions';
import type { WideAreaLink } from '../../regions/wide-area-link';
import { eventually, pause, soon } from '../eventually';

const SEED = Number(process.env['AZIMUTH_SEED'] ?? 1_515);
const SIZES = [0, 100, 100, 20_000, 20_000, 300_000];
const MULTIPART_BYTES = 6 * 1024 ** 2;
const EQUAL_MS_MAX = 120_000;
const PHASE_MS = 5_000;

describe(`two regions under faults (AZIMUTH_SEED=${SEED})`, () => {
  const random = seededRandom(SEED);
  let pair: TwoRegions;
  let links: readonly WideAreaLink[];

  beforeAll(async () => {
    pair = await startTwoRegions(['--storage-per-zone', '1', '--index-groups', '2']);
    const [east, west] = pair.regions;
    await east.node('separate', ...nodesOf(east, 'replication'));
    await west.node('separate', ...nodesOf(west, 'gateway'));
    links = [await east.linkTo(west), await west.linkTo(east)];
  }, 240_000);

  afterAll(async () => {
    for (const link of links) link.close();
    await pair.stop();
  });

  async function changeSomething(client: S3Client): Promise<void> {
    const at = { Bucket: MIRRORED, Key: `key-${random.below(20)}` };
    const dice = random.below(40);
    const Body = random.bytes(dice === 0 ? MULTIPART_BYTES : SIZES[random.below(SIZES.length)]!);
    const { VersionId } = await new Upload({ client, params: { ...at, Body } }).done();
    const Tagging = { TagSet: [{ Key: 'dice', Value: `${dice}` }] };
    if (dice >= 30) await client.send(new DeleteObjectCommand(at));
    else if (dice >= 27) await client.send(new DeleteObjectCommand({ ...at, VersionId }));
    else if (dice >= 15)
      await client.send(new PutObjectTaggingCommand({ ...at, VersionId, Tagging }));
  }

  async function underLoad(writers: readonly TestRegion[], faults: () => Promise<void>) {
    const ended = new AbortController();
    const write = async ({ client }: TestRegion): Promise<void> => {
      while (!ended.signal.aborted) await Promise.all([changeSomething(client), pause(50)]);
    };
    await Promise.all([faults().finally(() => ended.abort()), ...writers.map(write)]);
  }

  async function killForAWhile(region: TestRegion, nodes: readonly string[]): Promise<void> {
    await region.node('kill', ...nodes);
    await pause(PHASE_MS);
    await region.node('start', ...nodes);
  }

  const nodesOf = (region: TestRegion, role: string) =>
    region.processes(role).map(({ node }) => node);

  /** Expects `replication verify` to find no missing, different or pending replica. */
  async function expectEqual(): Promise<void> {
    for (const region of pair.regions) {
      await soon(EQUAL_MS_MAX, () => region.azimuth('replication', 'verify', MIRRORED));
    }
  }

  /** Cuts the links. The oldest pending change must then stay one from the time of the cut. */
  async function cutOff(meanwhile: () => Promise<void>): Promise<void> {
    const [east] = pair.regions;
    const oldestMs = async (): Promise<number> => {
      const text = await east.azimuth('replication', 'status', MIRRORED, '--json');
      return (JSON.parse(text) as [CopyBacklog])[0].oldest[0]?.sinceMs ?? Date.now();
    };
    const earliestMs = (await oldestMs()) - PHASE_MS;
    for (const link of links) link.cut();
    await east.client.send(new PutObjectCommand({ Bucket: MIRRORED, Key: 'cut', Body: 'x' }));
    const latestMs = Date.now();
    for (const step of [() => pause(PHASE_MS), meanwhile]) {
      await step();
      const sinceMs = await oldestMs();
      expect(sinceMs).toBeGreaterThan(earliestMs);
      expect(sinceMs).toBeLessThanOrEqual(latestMs);
    }
    const behindSeconds = (Date.now() - latestMs) / 1_000;
    await eventually(
      'the metric shows the lag',
      20_000,
      async () =>
        (await east.metric('curator', 'azimuth_replication_seconds_behind')) >= behindSeconds,
    );
    for (const link of links) link.heal();
  }

  it('copies everything, and shows the true lag meanwhile', async () => {
    const [east, west] = pair.regions;
    const workers = nodesOf(east, 'replication');
    await underLoad([east], async () => {
      await pause(PHASE_MS);
      await cutOff(() => east.node('kill', ...workers));
      await east.node('start', ...workers);
      const { raftGroups } = JSON.parse(await east.azimuth('status', '--json')) as DevStatus;
      await killForAWhile(east, [raftGroups.at(-1)!.leader!]);
      await killForAWhile(west, nodesOf(west, 'gateway'));
      await cutOff(() => pause(PHASE_MS));
      await pause(PHASE_MS);
      await killForAWhile(east, workers);
    });
    await expectEqual();
  }, 400_000);

  it('R-17: converges when both regions write the same keys', async () => {
    await underLoad(pair.regions, async () => {
      await pause(PHASE_MS);
      await cutOff(() => pause(PHASE_MS));
      await pause(PHASE_MS);
    });
    await expectEqual();
  }, 400_000);
});
