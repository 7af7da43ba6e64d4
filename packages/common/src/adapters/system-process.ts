import { collectProcessMetrics } from '../process/metrics';
import type { Process } from '../process/process';
import { hasSpareDescriptors } from '../process/resource-exhaustion';
import { createLogger } from './pino-logger';
import { descriptorLimit, usableMachine } from './usable-machine';

/** This Node.js process. */
export const systemProcess: Process = {
  pid: process.pid,
  machineClock: { monotonicMs: () => Number(process.hrtime.bigint()) / 1e6 },
  isRunning(pid) {
    try {
      return process.kill(pid, 0);
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'EPERM';
    }
  },
  usableMachine,
  descriptorLimit,
  hasSpareDescriptors,
  createLogger,
  collectMetrics: collectProcessMetrics,
  exit: (code) => process.exit(code),
};
