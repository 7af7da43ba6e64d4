import { seededRandom } from '@azimuth/common';
import type { Process, Random } from '@azimuth/common';
import type { Host } from '@azimuth/runtime';

import { nextSeed } from '../choice';
import type { Recorder } from '../recorder';
import type { Fabric } from './fabric';
import { MachineFiles } from './files/machine-files';
import { SimulatedFiles } from './files/simulated-files';
import { SimulatedKv } from './kv/simulated-kv';
import { secureBytes } from './linked/secure-bytes';
import { simulatedRpc } from './rpc/simulated-rpc';
import type { Scheduler, SimulatedProcess } from './scheduler';
import { simulatedNetwork } from './simulated-network';
import { timelineLogger } from './timeline-logger';

const SIZE = { cores: 2, memoryBytes: 1024 ** 3 };
const DESCRIPTOR_LIMIT = 65_536;

export interface World {
  readonly scheduler: Scheduler;
  readonly fabric: Fabric;
  readonly random: Random;
  readonly recorder: Recorder;
}

/** A simulated machine: its address, disks and wall clock, and the processes that run on it. */
export class Machine {
  readonly address: string;
  readonly files: MachineFiles;
  /** How far this machine's wall clock is ahead of the true time. */
  wallOffsetMs = 0;
  readonly #world: World;
  readonly #random: Random;
  readonly #kv = new SimulatedKv();
  readonly #processes = new Map<number, SimulatedProcess>();

  constructor(world: World, address: string) {
    this.address = address;
    this.#world = world;
    this.#random = seededRandom(nextSeed(world.random));
    this.files = new MachineFiles(seededRandom(nextSeed(world.random)));
  }

  /** Starts a process, and returns it with the `Host` that its code must use. */
  spawn(name: string): { readonly process: SimulatedProcess; readonly host: Host } {
    const { scheduler, fabric } = this.#world;
    const process = scheduler.spawn(name, () => this.wallOffsetMs);
    this.#processes.set(process.pid, process);
    process.onExit(() => this.#processes.delete(process.pid));
    const files = new SimulatedFiles(this.files, process);
    const tcp = fabric.attach(process, this.address);
    const host: Host = {
      clock: process.clock,
      // All processes share one source of `bytes`: separately seeded ones could repeat an id.
      random: { ...seededRandom(nextSeed(this.#random)), bytes: secureBytes },
      process: this.#viewOf(process),
      files,
      kv: this.#kv.attach(process, files),
      network: simulatedNetwork(tcp),
      rpc: simulatedRpc(tcp),
    };
    return { process, host };
  }

  /** Kills all processes without notifying their peers. The next `spawn` boots the machine. */
  losePower(): void {
    this.#world.fabric.powerOff(this.address);
    for (const process of this.#processes.values()) process.kill();
    this.files.losePower();
  }

  #viewOf(process: SimulatedProcess): Process {
    const { scheduler, recorder } = this.#world;
    return {
      pid: process.pid,
      machineClock: { monotonicMs: () => scheduler.nowMs },
      isRunning: (pid) => this.#processes.has(pid),
      usableMachine: () => SIZE,
      descriptorLimit: () => DESCRIPTOR_LIMIT,
      hasSpareDescriptors: () => !process.isOutOfDescriptors,
      createLogger: (_, { role }) => timelineLogger(recorder, process, String(role)),
      collectMetrics: () => undefined,
      exit(code) {
        if (process.isAlive) recorder.note(process.name, `exits with code ${code}`);
        process.kill();
      },
    };
  }
}
