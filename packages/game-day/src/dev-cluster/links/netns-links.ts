import { hasCode, StoreError } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { LOOPBACK } from '../dev-layout';
import type { DevNode } from '../dev-layout';
import {
  abandonedNamespaces,
  buildScripts,
  filterScript,
  freeNetwork,
  layOutNetns,
  NETWORKS,
  removalScript,
  shapingScript,
  UNSHAPED_SCRIPT,
} from './netns-layout';
import type { NetnsLayout } from './netns-layout';
import { RegionLinks } from './region-links';
import type { RunTool } from '../system-tool';

/** Directory where iproute2 keeps named namespaces. */
const NAMESPACE_DIRECTORY = '/var/run/netns';

export interface NetnsLinksOptions {
  readonly nodes: readonly DevNode[];
  readonly region: string;
  readonly launcherPid: number;
  readonly canDelay: boolean;
  readonly runTool: RunTool;
  readonly random: Random;
}

/** The network features that this machine allows us to use. */
export type NetnsAbility =
  | { readonly canUse: false; readonly reason: string }
  | {
      readonly canUse: true;
      /** True when the kernel has netem and can delay packets. */
      readonly canDelay: boolean;
    };

/**
 * Links between processes that each have their own network namespace. The kernel drops the packets
 * of a cut link, so new and open connections stall as in a real network partition.
 */
export class NetnsLinks extends RegionLinks {
  readonly #layout: NetnsLayout;
  readonly #run: RunTool;
  /** The last `tc` script of each node. */
  readonly #shaping = new Map<string, string>();
  /** Serializes the changes of the kernel's rules. */
  #changes: Promise<void> = Promise.resolve();

  private constructor(layout: NetnsLayout, { runTool, canDelay }: NetnsLinksOptions) {
    super(layout.nodes, canDelay);
    this.#layout = layout;
    this.#run = runTool;
  }

  /** Creates the network. @throws StoreError UNAVAILABLE, after undoing any partial setup */
  static async open(options: NetnsLinksOptions): Promise<NetnsLinks> {
    const { nodes, region, launcherPid: pid, runTool, random } = options;
    const listed = await runTool(['ip', '-o', 'link', 'show']);
    const network = freeNetwork(listed, random.below(NETWORKS));
    if (network === null)
      throw new StoreError('UNAVAILABLE', { reason: `all ${NETWORKS} test networks are in use` });
    const layout = layOutNetns(nodes, { pid, region, network });
    const links = new NetnsLinks(layout, options);
    try {
      for (const { namespace, script } of buildScripts(layout)) {
        await runTool([...ip(namespace), '-batch', '-'], script);
      }
    } catch (error) {
      await links.close();
      throw error;
    }
    return links;
  }

  override hostOf(nodeId: string): string {
    return this.#layout.nodes.find((each) => each.nodeId === nodeId)?.address ?? LOOPBACK;
  }

  override commandPrefixOf(nodeId: string): readonly string[] {
    const node = this.#layout.nodes.find((each) => each.nodeId === nodeId);
    return node === undefined ? [] : within(node.namespace);
  }

  async close(): Promise<void> {
    // Ignore errors: after an incomplete setup, some of these objects do not exist.
    await this.#run(['ip', '-force', '-batch', '-'], removalScript(this.#layout)).catch(
      () => undefined,
    );
  }

  protected override apply(): Promise<void> {
    const change = this.#changes.then(() => this.#tellKernel());
    this.#changes = change.catch(() => undefined);
    return change;
  }

  async #tellKernel(): Promise<void> {
    const { switchName, nodes } = this.#layout;
    const filter = filterScript(this.#layout, this.rules);
    await this.#run([...within(switchName), 'nft', '-f', '-'], filter);
    await Promise.all(
      nodes.map(({ nodeId, namespace }) =>
        this.#shape(nodeId, ['tc', '-netns', namespace, '-batch', '-']),
      ),
    );
  }

  async #shape(nodeId: string, tc: readonly string[]): Promise<void> {
    const script = shapingScript(this.#layout, nodeId, this.rules);
    const before = this.#shaping.get(nodeId) ?? '';
    if (script === before) return;
    // Ignore errors in removing the old rules: the kernel may have applied them only partly.
    if (before !== '') await this.#run(tc, UNSHAPED_SCRIPT).catch(() => undefined);
    this.#shaping.set(nodeId, script);
    if (script !== '') await this.#run(tc, script);
  }
}

/** Tests all required kernel features in a temporary namespace, and removes it afterwards. */
export async function tryNetns(runTool: RunTool, launcherPid: number): Promise<NetnsAbility> {
  const namespace = `azimuth-${launcherPid}-trial`;
  try {
    await runTool(['ip', 'netns', 'add', namespace]);
    await runTool([...ip(namespace), '-batch', '-'], TRIAL_DEVICES);
    await runTool([...within(namespace), 'nft', '-f', '-'], TRIAL_FILTER);
    const netem = ['tc', '-netns', namespace, 'qdisc', 'add', 'dev', 'lo', 'root', 'netem'];
    const canDelay = await runTool([...netem, 'delay', '1ms']).then(
      () => true,
      () => false,
    );
    return { canUse: true, canDelay };
  } catch (error) {
    if (!hasCode(error, 'UNAVAILABLE')) throw error;
    return { canUse: false, reason: error.reason };
  } finally {
    await runTool(['ip', 'netns', 'del', namespace]).catch(() => undefined);
  }
}

/** Removes the network namespaces that killed `azimuth dev` processes left behind. */
export async function removeAbandonedNetns(
  runTool: RunTool,
  isAlive: (launcherPid: number) => boolean,
): Promise<void> {
  const names = abandonedNamespaces(await runTool(['ip', 'netns', 'list']), isAlive);
  if (names.length === 0) return;
  const script = names.map((name) => `netns del ${name}\n`).join('');
  // Ignore errors: another launcher may be removing the same namespaces.
  await runTool(['ip', '-force', '-batch', '-'], script).catch(() => undefined);
}

const TRIAL_DEVICES =
  'link set lo up\nlink add trial0 type veth peer name trial1\n' +
  'link add bridge0 type bridge\nlink set trial0 master bridge0\n';
const TRIAL_FILTER =
  'table bridge trial {\nchain forward {\ntype filter hook forward priority 0;\n' +
  'ip saddr . ip daddr { 198.18.0.1 . 198.18.0.2 } numgen random mod 10 < 1 drop\n}\n}\n';

function ip(namespace: string | null): readonly string[] {
  return namespace === null ? ['ip'] : ['ip', '-netns', namespace];
}

/** Command prefix that runs a program in the namespace. `nsenter` execs it, so the PID is kept. */
function within(namespace: string): readonly string[] {
  return ['nsenter', `--net=${NAMESPACE_DIRECTORY}/${namespace}`, '--'];
}
