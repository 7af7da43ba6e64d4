import type { Clock } from '@azimuth/common';
import type { Address } from '@azimuth/rpc';

import { Door, forward } from './door';

const PROBE_INTERVAL_MS = 1_000;
/**
 * A region is left after this many probes in a row that no gateway answered as ready. The election
 * of a leader takes fewer, and must not move clients: what they wrote may arrive late elsewhere.
 */
const SILENT_PROBES_MAX = 8;

/** A region, at the address of its front door. */
export interface DoorRegion extends Address {
  /** Base URLs of the admin ports of its gateways. */
  readonly gateways: () => readonly string[];
}

/** What the gateways of a region say. `silent`: none is ready. */
export type RegionHealth = 'active' | 'passive' | 'silent';

/** Decides which of several regions clients should use. Pure. */
export class RegionChoice {
  #current = 0;
  #silentProbes = 0;

  /** Index of the region. */
  get current(): number {
    return this.#current;
  }

  /** Takes the health of each region. Returns true when the choice changes. */
  note(seen: readonly RegionHealth[]): boolean {
    const own = seen[this.#current];
    this.#silentProbes = own === 'silent' ? this.#silentProbes + 1 : 0;
    if (own === 'active' || (own === 'silent' && this.#silentProbes < SILENT_PROBES_MAX)) {
      return false;
    }
    const next = seen.indexOf('active');
    if (next < 0) return false;
    this.#current = next;
    this.#silentProbes = 0;
    return true;
  }
}

/**
 * The failover endpoint: a TCP proxy to the front door of the region that takes writes, like a load
 * balancer that asks `/active`. After a switch it closes the connections to the old region, so that
 * clients do not read there what is out of date.
 *
 * @throws StoreError UNAVAILABLE when the port is taken.
 */
export async function openActiveDoor(
  address: Address,
  regions: readonly DoorRegion[],
  clock: Clock,
): Promise<Door> {
  const choice = new RegionChoice();
  const door = new Door(async (client) => {
    const region = regions[choice.current];
    if (region === undefined || (await forward(client, region)) === null) client.destroy();
  });
  const check = async (): Promise<void> => {
    const seen = await Promise.all(regions.map((region) => healthOf(region, door)));
    if (choice.note(seen)) door.cutConnections();
  };
  // The region may have changed before this start.
  await check();
  await door.listen(address);
  door.checkEvery(PROBE_INTERVAL_MS, clock, check);
  return door;
}

async function healthOf({ gateways }: DoorRegion, door: Door): Promise<RegionHealth> {
  const isAny = async (path: string): Promise<boolean> =>
    (await Promise.all(gateways().map((url) => door.statusOf(`${url}${path}`)))).includes(200);
  if (await isAny('/active')) return 'active';
  return (await isAny('/readyz')) ? 'passive' : 'silent';
}
