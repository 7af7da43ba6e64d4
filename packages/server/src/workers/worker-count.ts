import type { Machine } from '@azimuth/common';

/** The most workers that an operator may ask for. */
export const WORKERS_MAX = 256;

const MIB = 1024 * 1024;
/** With fewer, the messages between the processes cost more than the second core gives. */
const WORKERS_MIN = 3;
/** More would wait for the one thread of the metadata. */
const DEFAULT_WORKERS_MAX = 32;
/** For the main process, the metadata, the curator and replication. */
const BASE_BYTES = 1_024 * MIB;
const BYTES_OF_WORKER = 256 * MIB;

/** One worker for each core, as far as the memory allows. 1 means a single process. Pure. */
export function defaultWorkerCount({ cores, memoryBytes }: Machine): number {
  const fitting = (memoryBytes - BASE_BYTES) / BYTES_OF_WORKER;
  const count = Math.floor(Math.min(cores, fitting, DEFAULT_WORKERS_MAX));
  return count < WORKERS_MIN ? 1 : count;
}

/**
 * The workers of each of several servers on one machine. They keep workers wherever a single server
 * would have them, so that a development cluster runs as production does. Pure.
 */
export function sharedWorkerCount(machine: Machine, serverCount: number): number {
  const count = defaultWorkerCount(machine);
  return count === 1 ? 1 : Math.max(2, Math.floor(count / serverCount));
}
