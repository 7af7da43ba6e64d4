import { assert } from '@azimuth/common';

import type { Deployment, Region, Server, Settings, Topology } from '../deployment';
import { Machine } from '../host/machine';
import type { World } from '../host/machine';
import { SimulatedServer } from './simulated-server';

const CLIENT_ADDRESS = '10.0.0.1';
const MIB = 1024 * 1024;
/** Buffer pools are kept small to allocate quickly, and to test backpressure with small objects. */
const SMALL_ARENAS = {
  bodyMemoryBytes: 16 * MIB,
  arenaBytes: 16 * MIB,
  repairArenaBytes: 16 * MIB,
};

export interface SimulatedDeployment extends Deployment {
  readonly world: World;
}

/** Provisions the machines of a topology. No server is started yet. */
export function deploy(world: World, topology: Topology): SimulatedDeployment {
  return {
    world,
    client: new Machine(world, CLIENT_ADDRESS).spawn('client').host,
    regions: topology.regions.map(
      (region, index) => new SimulatedRegion(world, topology, region, index + 1),
    ),
  };
}

/** Downcasts `server`, asserting that it is simulated. */
export function simulated(server: Server): SimulatedServer {
  assert(server instanceof SimulatedServer, 'not a simulated server');
  return server;
}

class SimulatedRegion implements Region {
  readonly name: string;
  /** The root credentials. Equal in both regions, so that one command can address both. */
  readonly accessKey = 'SIMULATEDROOTKEY0001';
  readonly secretKey = 'q7Hn2vXc9LmR4tYb8KdW3sZf6GpJ1aUe5oNi0xCy';
  servers: readonly SimulatedServer[] = [];
  readonly #world: World;
  readonly #number: number;
  readonly #diskCount: number;
  #serverCount = 0;

  constructor(
    world: World,
    topology: Topology,
    { name, zones }: Topology['regions'][number],
    number: number,
  ) {
    this.name = name;
    this.#world = world;
    this.#number = number;
    this.#diskCount = topology.disksPerServer;
    const settings = {
      ...SMALL_ARENAS,
      ...topology.settings,
      region: name,
      accessKey: this.accessKey,
      secretKey: this.secretKey,
      clusterSecret: world.random.bytes(32).toString('hex'),
      join: zones.length === 1 ? [] : zones.map((_, index) => this.#addressOf(index + 1)),
      // SSE-C requires HTTPS, so the clients act as a proxy that has terminated TLS.
      trustedProxies: [CLIENT_ADDRESS],
    };
    for (const zone of zones) this.#provision(zone, settings);
  }

  addServer(zone: string): Server {
    const join = this.servers.map(({ machine }) => machine.address);
    const added = this.#provision(zone, { ...this.servers[0]?.settings, join });
    // Add the new server to everyone's `join` setting. The first server's may be empty, so after
    // losing its disks it would bootstrap a second cluster.
    for (const server of this.servers.filter((each) => each !== added))
      server.settings = { ...server.settings, join: [...join, simulated(added).machine.address] };
    return added;
  }

  removeServer(server: Server): Promise<void> {
    this.servers = this.servers.filter((each) => each !== server);
    simulated(server).losePower();
    return Promise.resolve();
  }

  #provision(zone: string, settings: Settings): Server {
    const ordinal = (this.#serverCount += 1);
    const server = new SimulatedServer(this.#world, {
      region: this,
      name: `r${this.#number}-${zone}${ordinal}`,
      zone,
      address: this.#addressOf(ordinal),
      diskCount: this.#diskCount,
      settings,
    });
    this.servers = [...this.servers, server];
    return server;
  }

  #addressOf(ordinal: number): string {
    return `10.0.${this.#number}.${ordinal}`;
  }
}
