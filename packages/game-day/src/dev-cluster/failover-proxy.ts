import type { Clock, HostPort } from '@azimuth/common';

import { forward, TcpProxy } from './tcp-proxy';

const PROBE_INTERVAL_MS = 1_000;
/**
 * Consecutive probes without a ready gateway before failing over to another region. A leader
 * election takes fewer, and must not move clients, whose writes may not have replicated yet.
 */
const FAILED_PROBES_MAX = 8;

/** A region behind the failover proxy, at the address of its load balancer. */
export interface FailoverTarget extends HostPort {
  /** Base URLs of the admin ports of the region's gateways. */
  readonly gateways: () => readonly string[];
}

/** A region's mode, as its gateways report it. `unresponsive`: no gateway is ready. */
export type RegionHealth = 'active' | 'passive' | 'unresponsive';

/** Decides which of several regions clients should use. Pure. */
export class RegionChoice {
  #current = 0;
  #failedProbes = 0;

  /** Index of the region that clients should use now. */
  get current(): number {
    return this.#current;
  }

  /** Records one health probe of each region. Returns true if clients must switch regions. */
  note(seen: readonly RegionHealth[]): boolean {
    const own = seen[this.#current];
    this.#failedProbes = own === 'unresponsive' ? this.#failedProbes + 1 : 0;
    if (own === 'active' || (own === 'unresponsive' && this.#failedProbes < FAILED_PROBES_MAX)) {
      return false;
    }
    const next = seen.indexOf('active');
    if (next < 0) return false;
    this.#current = next;
    this.#failedProbes = 0;
    return true;
  }
}

/**
 * Opens the failover endpoint: a TCP proxy to the load balancer of the region that takes writes,
 * found by probing `/active`. A failover closes the connections to the old region, to prevent stale
 * reads.
 *
 * @throws StoreError UNAVAILABLE when the port is taken.
 */
export async function openFailoverProxy(
  address: HostPort,
  regions: readonly FailoverTarget[],
  clock: Clock,
): Promise<TcpProxy> {
  const choice = new RegionChoice();
  const proxy = new TcpProxy(async (client) => {
    const region = regions[choice.current];
    if (region === undefined || (await forward(client, region)) === null) client.destroy();
  });
  const check = async (): Promise<void> => {
    const seen = await Promise.all(regions.map((region) => healthOf(region, proxy)));
    if (choice.note(seen)) proxy.cutConnections();
  };
  // Find the active region before accepting clients: a failover may have happened already.
  await check();
  await proxy.listen(address);
  proxy.checkEvery(PROBE_INTERVAL_MS, clock, check);
  return proxy;
}

async function healthOf({ gateways }: FailoverTarget, proxy: TcpProxy): Promise<RegionHealth> {
  const isAny = async (path: string): Promise<boolean> =>
    (await Promise.all(gateways().map((url) => proxy.statusOf(`${url}${path}`)))).includes(200);
  if (await isAny('/active')) return 'active';
  return (await isAny('/readyz')) ? 'passive' : 'unresponsive';
}
