import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

import { collectDefaultMetrics } from 'prom-client';
import type { Registry } from 'prom-client';

import type { Process } from '../process/process';
import { isResourceExhaustion } from '../process/resource-exhaustion';
import { createLogger } from './pino-logger';
import { descriptorLimit, usableMachine } from './usable-machine';

/** Free file descriptors needed to reopen a disk, or the stores of a small metadata node. */
const SPARE_DESCRIPTORS = 32;
/**
 * How often the delay of the event loop is sampled. Each sample wakes the process: at the default
 * of 10 ms, the samples alone caused a quarter of the CPU use of an idle cluster. Delays longer
 * than this interval are still seen.
 */
const EVENT_LOOP_SAMPLE_MS = 1_000;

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

/** True when the process can open some more files right now. It finds out by trying. */
function hasSpareDescriptors(): boolean {
  const opened: number[] = [];
  try {
    while (opened.length < SPARE_DESCRIPTORS) opened.push(openSync(devNull, 'r'));
    return true;
  } catch (error) {
    return !isResourceExhaustion(error);
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}

/**
 * Adds the metrics that every process has: CPU, memory, garbage collection and event loop lag.
 * Subtract {@link EVENT_LOOP_SAMPLE_MS} from `nodejs_eventloop_lag_*` to get the true lag.
 */
function collectProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: EVENT_LOOP_SAMPLE_MS,
  });
}
