import { seededRandom } from '@azimuth/common';
import { fieldsExcept } from '@azimuth/records';
import type { RepairReport, RootCommands } from '@azimuth/records';
import { MemoryMetadataClient } from '@azimuth/testkit';

import type { CuratorContext } from '../src/curator-context';
import { curatorJobs } from '../src/curator-jobs';
import type { FakeCluster } from './fake-cluster';

type Groups = RootCommands['OpenGroups']['args']['groups'];

/** A fake cluster with the real root group, and a curator whose real jobs run when they are told. */
export class RealRoot {
  readonly #cluster: FakeCluster;
  readonly #root: MemoryMetadataClient;
  readonly #context: CuratorContext;
  #jobs: ReturnType<typeof curatorJobs> = [];
  #starts = 1;

  private constructor(cluster: FakeCluster, root: MemoryMetadataClient, context: CuratorContext) {
    this.#cluster = cluster;
    this.#root = root;
    const metadata = { ...context.metadata, root: root.root, queryRoot: root.queryRoot };
    this.#context = { ...context, metadata };
    this.changeCurator();
  }

  /** Registers the nodes of the cluster's map, and opens the groups. */
  static async begin(cluster: FakeCluster, groups: Groups, context = cluster.context()) {
    const hardware = cluster.map;
    const options = { clock: context.clock, random: seededRandom(2), settings: hardware.settings };
    const story = new RealRoot(cluster, await MemoryMetadataClient.create(options), context);
    for (const nodeId of hardware.nodes.keys()) await story.restart(nodeId, hardware);
    for (const group of groups) await story.#root.root('OpenGroups', { groups: [group] });
    cluster.map = story.#root.view.map();
    return story;
  }

  readonly command: MemoryMetadataClient['root'] = async (name, args) => {
    const result = await this.#root.root(name, args);
    this.#cluster.map = this.#root.view.map();
    return result;
  };

  async stop(nodeId: string): Promise<void> {
    const { incarnation } = this.#cluster.map.nodes.get(nodeId)!;
    await this.command('SetNodeState', { nodeId, incarnation, state: 'down' });
  }

  async restart(nodeId: string, map = this.#cluster.map): Promise<void> {
    this.#starts += 1;
    const known = fieldsExcept(map.nodes.get(nodeId)!, new Set(['state', 'downSinceMs']));
    const disks = [...map.disks.values()]
      .filter((disk) => disk.nodeId === nodeId)
      .map(({ diskId, capacityBytes, state }) => ({ diskId, capacityBytes, state }));
    const node = { ...known, incarnation: `i${this.#starts}` };
    await this.command('RegisterNode', { node: node as never, disks });
  }

  /** Another curator takes over. It knows only what the root group has stored. */
  changeCurator(): void {
    this.#context.progress.forget();
    this.#jobs = curatorJobs(this.#context);
  }

  /** Runs each of these jobs once. */
  async run(...names: string[]): Promise<void> {
    for (const name of names) {
      for (const job of this.#jobs)
        if (job.name === name && 'run' in job) await job.run(this.#context.signal);
    }
  }

  async report(): Promise<RepairReport> {
    await this.run('progress');
    return (await this.#root.queryRoot('GetRepair', {}))!.report!;
  }
}
