import { getOrAdd } from '@azimuth/common';
import type { Random } from '@azimuth/common';

import { Link } from './link';
import type { Latency } from './link';
import type { SimulatedProcess } from './scheduler';
import { TcpStack } from './tcp-stack';
import type { NetworkMachine } from './tcp-stack';

/** The simulated network: machines by IPv4 address, the links between them, and their faults. */
export class Fabric {
  readonly random: Random;
  readonly #machines = new Map<string, NetworkMachine>();
  readonly #links = new Map<string, Link>();

  constructor(random: Random) {
    this.random = random;
  }

  /** Powers on the machine at `address`, and returns a TCP stack for one of its processes. */
  attach(process: SimulatedProcess, address: string): TcpStack {
    this.powerOn(address);
    return new TcpStack(this, process, address);
  }

  /** Drops all packets in one direction. Returns the function that heals the partition. */
  partition(from: string, to: string): () => void {
    return this.#addFault(from, this.link(from, to).partitions, {});
  }

  /** Adds latency in one direction. Returns the function that removes it. */
  delay(from: string, to: string, latency: Latency): () => void {
    return this.#addFault(from, this.link(from, to).latencies, { ...latency });
  }

  /** Powers off a machine. Call it before its processes are killed, or their peers get resets. */
  powerOff(address: string): void {
    const machine = this.machine(address);
    machine.hasPower = false;
    machine.powerLossCount += 1;
    machine.listeners.clear();
    for (const connection of machine.connections) connection.vanish();
  }

  /** Powers on a machine. Nothing listens yet, and connections from its last boot get resets. */
  powerOn(address: string): void {
    this.machine(address).hasPower = true;
  }

  /** Resets each connection of a machine at both ends, with the probability `share`. */
  resetConnections(address: string, share = 1): void {
    for (const connection of this.machine(address).connections) {
      if (this.random.next() < share) connection.injectReset();
    }
  }

  link(from: string, to: string): Link {
    const create = (): Link => new Link(this.machine(from), this.machine(to), this.random);
    return getOrAdd(this.#links, `${from} ${to}`, create);
  }

  machine(address: string): NetworkMachine {
    return getOrAdd(this.#machines, address, () => ({
      address,
      hasPower: false,
      powerLossCount: 0,
      ephemeralPortCount: 0,
      listeners: new Map(),
      connections: new Set(),
    }));
  }

  #addFault<Fault>(from: string, faults: Set<Fault>, fault: Fault): () => void {
    faults.add(fault);
    for (const connection of this.machine(from).connections) connection.reportImpairment();
    return () => void faults.delete(fault);
  }
}
