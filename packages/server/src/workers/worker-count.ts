import type { Machine } from '@azimuth/common';

export const WORKERS_MAX = 256;

const MIB = 1024 * 1024;
/** The smallest default worker count. With fewer, IPC costs more than the extra core gains. */
const WORKERS_MIN = 3;
/** Cap on the default worker count. Beyond it, single-threaded metadata is the bottleneck. */
const DEFAULT_WORKERS_MAX = 32;
/** Memory budgeted for the main process and the metadata, curator and replication roles. */
const BASE_BYTES = 1_024 * MIB;
const BYTES_OF_WORKER = 256 * MIB;

/** One worker for each core, as far as the memory allows. 1 means a single process. Pure. */
export function defaultWorkerCount({ cores, memoryBytes }: Machine): number {
  const fitting = (memoryBytes - BASE_BYTES) / BYTES_OF_WORKER;
  const count = Math.floor(Math.min(cores, fitting, DEFAULT_WORKERS_MAX));
  return count < WORKERS_MIN ? 1 : count;
}

/**
 * Returns the worker processes per server when `serverCount` development servers share a machine.
 * If a production server would be multi-process here, so are they: each gets at least two. Pure.
 */
export function sharedWorkerCount(machine: Machine, serverCount: number): number {
  const count = defaultWorkerCount(machine);
  return count === 1 ? 1 : Math.max(2, Math.floor(count / serverCount));
}
