/**
 * An operator changes metadata nodes of a real cluster under load. One node loses its log and
 * returns. Another is lost permanently and replaced. Each time, another node dies afterwards, so
 * that the cluster needs the returned or new node. Then a voter moves to another zone, and three
 * nodes become five.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { CreateBucketCommand } from '@aws-sdk/client-s3';
import { serverNameOf } from '@azimuth/records';
import type { DevCluster } from '@azimuth/testkit';
import { startDevCluster } from '@azimuth/testkit';

import { eventually, soon } from '../eventually';
import { makeClient, Workload } from '../workload';

const BUCKET = 'metadata-nodes';
const CLIENTS = 2;
const SEED = Number(process.env['AZIMUTH_SEED'] ?? 1_105);

describe(`metadata nodes change under load (AZIMUTH_SEED=${SEED})`, () => {
  let cluster: DevCluster;
  let workload: Workload;

  beforeAll(async () => {
    cluster = await startDevCluster({ args: ['--storage-per-zone', '1', '--separate-roles'] });
    const client = makeClient(cluster, 10);
    await client.send(new CreateBucketCommand({ Bucket: BUCKET }));
    client.destroy();
    workload = new Workload(cluster, BUCKET, SEED);
    workload.start(CLIENTS);
  }, 180_000);

  afterAll(async () => {
    await workload.stop();
    await cluster.stop();
  }, 120_000);

  /**
   * Starts a new metadata process that is not a member yet. Returns its name and address for
   * `azimuth metadata`.
   */
  async function addProcess(zone: string): Promise<{ nodeId: string; address: string }> {
    const said = await cluster.azimuth('dev', 'node', 'add', '--role', 'metadata', '--zone', zone);
    const [, nodeId = '', address = ''] = /--node (\S+)=.*@(\S+)$/m.exec(said) ?? [];
    return { nodeId, address };
  }

  async function replace(lost: string, zone: string): Promise<string> {
    const { nodeId, address } = await addProcess(zone);
    const node = ['--with', nodeId, '--zone', zone, '--address', address];
    await cluster.azimuth('metadata', 'replace', lost, ...node);
    await cluster.azimuth('dev', 'node', 'remove', serverNameOf(lost));
    return nodeId;
  }

  /** The names of the voters, and the leader of `root`. */
  const voters = (): Promise<{ names: readonly string[]; leader: string }> =>
    soon(30_000, async () => {
      const said = await cluster.azimuth('metadata', 'list');
      const rows = said
        .trim()
        .split('\n')
        .slice(1)
        .map((line) => line.split(/\s+/));
      const names = rows.filter((row) => row[3] === 'voter').map(([name = '']) => name);
      const leader = rows.find((row) => row.slice(6).includes('root'))?.[0];
      if (leader === undefined) throw new Error(`no leader of root: ${said}`);
      return { names, leader };
    });

  async function expectWrites(): Promise<void> {
    const { write } = workload.counts;
    await eventually('writes go on', 60_000, () => workload.counts.write >= write + 10);
  }

  it('pitfall 17: one whose log is lost comes back under a new id, another dies: writes go on', async () => {
    const { names, leader } = await voters();
    const [lost = '', other = ''] = names.filter((name) => name !== leader);
    await cluster.node('kill', lost);
    rmSync(join(cluster.nodeDirectory(serverNameOf(lost)), 'metadata'), { recursive: true });
    await cluster.node('start', lost);
    await soon(60_000, async () => {
      const { metadata, damagedReplicas } = await cluster.status();
      expect(metadata.map(({ nodeId }) => nodeId)).not.toContain(lost);
      expect((await voters()).names).toHaveLength(3);
      expect(damagedReplicas).toEqual([]);
    });
    await cluster.node('kill', other);
    await expectWrites();
    await cluster.node('start', other);
    await soon(60_000, async () => expect((await voters()).names).toHaveLength(3));
  }, 300_000);

  it('one is lost with its disk and replaced, another dies: nothing is lost, writes go on', async () => {
    const { leader: lost } = await voters();
    const [zone = ''] = lost.split('-');
    await cluster.node('kill', lost);
    rmSync(cluster.nodeDirectory(serverNameOf(lost)), { recursive: true });
    const added = await replace(lost, zone);
    expect(serverNameOf(added)).toBe(`${zone}-metadata-2`);
    const { names } = await voters();
    expect(names).toHaveLength(3);
    expect(names).not.toContain(lost);

    const [second = ''] = names.filter((name) => name !== added);
    await cluster.node('kill', second);
    await expectWrites();
    await workload.verify();
    expect(workload.violations).toEqual([]);
    await cluster.node('start', second);
  }, 300_000);

  it('three become five, a voter moves to another zone, two of them die: nothing is lost', async () => {
    const added = [await addProcess('b'), await addProcess('c')];
    const nodes = added.map(({ nodeId, address }) => `${nodeId}=${nodeId.slice(0, 1)}@${address}`);
    await cluster.azimuth('metadata', 'add', ...nodes.flatMap((node) => ['--node', node]));
    const { names } = await voters();
    expect(names).toHaveLength(5);

    const inB = names.filter((name) => name.startsWith('b-'));
    expect(inB).toHaveLength(2);
    const moved = await replace(inB[0] ?? '', 'a');
    const after = (await voters()).names;
    expect(after).toHaveLength(5);
    expect(after).toContain(moved);

    const inC = after.filter((name) => name.startsWith('c-'));
    await cluster.node('kill', ...inC);
    await expectWrites();
    await soon(30_000, () =>
      expect(cluster.azimuth('metadata', 'remove', moved)).rejects.toThrow(/quorum/),
    );
    await workload.stop();
    expect(await workload.verify()).toBeGreaterThan(10);
    expect(workload.violations).toEqual([]);
  }, 300_000);
});
