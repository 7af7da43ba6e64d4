import { assert } from '@azimuth/common';

import type { DevNode } from '../dev-layout';
import type { LinkRule, LinkRules } from './link-rule';

/**
 * A region's virtual network, from which the kernel scripts are generated. Each node has its own
 * network namespace. A bridge in a further namespace connects them, so that no host packet filter
 * affects their traffic. A veth pair connects the bridge to the launcher.
 *
 * The addresses come from 198.18.0.0/15, which RFC 2544 reserves for tests. No host on the Internet
 * uses them, and nodes that accept fault injection treat them like loopback.
 */
export interface NetnsLayout {
  /** The network namespace of the Linux bridge that connects the nodes. */
  readonly switchName: string;
  /** The launcher's veth device. Named after the subnet, so only one launcher can own a subnet. */
  readonly uplink: string;
  readonly hostAddress: string;
  readonly nodes: readonly NetnsNode[];
}

export interface NetnsNode extends DevNode {
  readonly namespace: string;
  readonly address: string;
}

/** Number of /24 subnets in the test range 198.18.0.0/15. */
export const NETWORKS = 512;
const NODES_MAX = 250;
const NODE_DEVICE = 'eth0';
const LAUNCHER_NAMESPACE = /^azimuth-(\d+)-/;

/** Assigns each node a network namespace, and an address in the subnet numbered `owner.network`. */
export function layOutNetns(
  nodes: readonly DevNode[],
  owner: { readonly pid: number; readonly region: string; readonly network: number },
): NetnsLayout {
  const { pid, region, network } = owner;
  assert(network >= 0 && network < NETWORKS && nodes.length <= NODES_MAX, 'network too small');
  const prefix = `198.${18 + Math.floor(network / 256)}.${network % 256}`;
  const name = `azimuth-${pid}-${region}`;
  return {
    switchName: `${name}-switch`,
    uplink: `azimuth${network}`,
    hostAddress: `${prefix}.254`,
    nodes: nodes.map((node, index) => ({
      ...node,
      namespace: `${name}-${node.nodeId}`,
      address: `${prefix}.${index + 1}`,
    })),
  };
}

/** Finds the namespaces whose launcher has exited, in the output of `ip netns list`. */
export function abandonedNamespaces(
  listed: string,
  isAlive: (launcherPid: number) => boolean,
): string[] {
  const names = listed.split('\n').map((line) => line.split(' ')[0] ?? '');
  return names.filter((name) => {
    const pid = LAUNCHER_NAMESPACE.exec(name)?.[1];
    return pid !== undefined && !isAlive(Number(pid));
  });
}

/** The first subnet from `first` on that `ip -o link show` lists no device for; null if none. */
export function freeNetwork(listed: string, first: number): number | null {
  const used = new Set([...listed.matchAll(/\bazimuth(\d+)[@:]/g)].map(([, n]) => Number(n)));
  for (let step = 0; step < NETWORKS; step += 1) {
    const network = (first + step) % NETWORKS;
    if (!used.has(network)) return network;
  }
  return null;
}

/** The scripts for `ip -batch`, in order. A null network namespace means this process's own. */
export function buildScripts(
  layout: NetnsLayout,
): readonly { readonly namespace: string | null; readonly script: string }[] {
  const { switchName, uplink, hostAddress, nodes } = layout;
  const vethPairs = nodes.map(
    ({ namespace }, index) =>
      `link add port${index} netns ${switchName} type veth peer name ${NODE_DEVICE} netns ${namespace}`,
  );
  const ports = ['uplink', ...nodes.map((_node, index) => `port${index}`)];
  return [
    {
      namespace: null,
      script: lines([
        `netns add ${switchName}`,
        ...nodes.map(({ namespace }) => `netns add ${namespace}`),
        `link add ${uplink} type veth peer name uplink netns ${switchName}`,
        ...vethPairs,
        `addr add ${hostAddress}/24 dev ${uplink}`,
        `link set ${uplink} up`,
      ]),
    },
    {
      namespace: switchName,
      script: lines([
        'link add bridge0 type bridge',
        ...ports.map((port) => `link set ${port} master bridge0 up`),
        'link set bridge0 up',
      ]),
    },
    ...nodes.map(({ namespace, address }) => ({
      namespace,
      script: lines([
        'link set lo up',
        `addr add ${address}/24 dev ${NODE_DEVICE}`,
        `link set ${NODE_DEVICE} up`,
      ]),
    })),
  ];
}

/** Script for `ip -force -batch` that removes the namespaces, and with them their veth pairs. */
export function removalScript({ uplink, switchName, nodes }: NetnsLayout): string {
  const names = [switchName, ...nodes.map(({ namespace }) => namespace)];
  return lines([`link del ${uplink}`, ...names.map((name) => `netns del ${name}`)]);
}

/**
 * The packet filter of the bridge, for `nft -f -`. It replaces the previous filter atomically. It
 * drops all packets of a cut link and some packets of a lossy link. TCP then retransmits, as on a
 * real network.
 */
export function filterScript(layout: NetnsLayout, rules: LinkRules): string {
  const cut: string[] = [];
  const lossy = new Map<number, string[]>();
  for (const { from, to, rule } of directedLinks(layout, rules)) {
    const link = `${from.address} . ${to.address}`;
    if (rule.isCut) cut.push(link);
    else if (rule.lossRate > 0) {
      lossy.set(rule.lossRate, [...(lossy.get(rule.lossRate) ?? []), link]);
    }
  }
  const chosen = (links: readonly string[]): string =>
    `ip saddr . ip daddr { ${links.join(', ')} }`;
  return lines([
    'table bridge azimuth',
    'delete table bridge azimuth',
    'table bridge azimuth {',
    'chain forward {',
    'type filter hook forward priority 0; policy accept;',
    ...(cut.length === 0 ? [] : [`${chosen(cut)} drop`]),
    ...[...lossy].map(
      ([rate, links]) => `${chosen(links)} numgen random mod 10000 < ${perMyriad(rate)} drop`,
    ),
    '}',
    '}',
  ]);
}

/**
 * Returns a `tc -batch` script, to run in a node's network namespace, that applies the delays and
 * rate limits in `rules` to its outgoing packets. Empty if the node has none.
 */
export function shapingScript(layout: NetnsLayout, nodeId: string, rules: LinkRules): string {
  const shaped = directedLinks(layout, rules).filter(
    ({ from, rule }) =>
      from.nodeId === nodeId && (rule.delayMs > 0 || rule.bytesPerSecond !== null),
  );
  if (shaped.length === 0) return '';
  return lines([
    `qdisc add dev ${NODE_DEVICE} root handle 1: htb default 0`,
    ...shaped.flatMap(({ to, rule }, index) => shapedLink(to, rule, (index + 1).toString(16))),
  ]);
}

/** Removes the settings of `shapingScript`. */
export const UNSHAPED_SCRIPT = `qdisc del dev ${NODE_DEVICE} root\n`;

/** The `tc` rate for a link without a limit: faster than any development cluster needs. */
const UNLIMITED_RATE = '10gbit';
/** Maximum delayed packets in the queue. Further packets are dropped, as in a router. */
const DELAYED_PACKETS_MAX = 20_000;

function shapedLink({ address }: NetnsNode, rule: LinkRule, id: string): string[] {
  const { delayMs, bytesPerSecond } = rule;
  // In tc, "bps" means bytes per second.
  const rate = bytesPerSecond === null ? UNLIMITED_RATE : `${Math.ceil(bytesPerSecond)}bps`;
  const delay = `netem delay ${delayMs}ms limit ${DELAYED_PACKETS_MAX}`;
  return [
    `class add dev ${NODE_DEVICE} parent 1: classid 1:${id} htb rate ${rate} quantum 60000`,
    ...(delayMs > 0 ? [`qdisc add dev ${NODE_DEVICE} parent 1:${id} ${delay}`] : []),
    `filter add dev ${NODE_DEVICE} parent 1: protocol ip u32 match ip dst ${address}/32 flowid 1:${id}`,
  ];
}

function directedLinks(
  { nodes }: NetnsLayout,
  rules: LinkRules,
): { readonly from: NetnsNode; readonly to: NetnsNode; readonly rule: LinkRule }[] {
  return nodes.flatMap((from) =>
    nodes.filter((to) => to !== from).map((to) => ({ from, to, rule: rules.ruleOf(from, to) })),
  );
}

function perMyriad(rate: number): number {
  return Math.max(1, Math.round(rate * 10_000));
}

function lines(all: readonly string[]): string {
  return all.map((line) => `${line}\n`).join('');
}
