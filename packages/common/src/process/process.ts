import type { Registry } from 'prom-client';

import type { Clock } from '../clock';
import type { LogFields, Logger, LogLevel } from '../logger';

/** The CPU and memory that a process may use. */
export interface Machine {
  readonly cores: number;
  readonly memoryBytes: number;
}

/** The operating system process in which a server runs: its identity, limits, log and exit. */
export interface Process {
  readonly pid: number;
  /** A monotonic clock on which all processes of the machine agree. */
  readonly machineClock: Pick<Clock, 'monotonicMs'>;
  isRunning(pid: number): boolean;
  /** The size of the machine, or the limits of the container. */
  usableMachine(): Machine;
  /** How many files and sockets the process may have open. */
  descriptorLimit(): number;
  /** True when the process can open some more files right now. */
  hasSpareDescriptors(): boolean;
  createLogger(level: LogLevel, fields: LogFields): Logger;
  /** Adds the metrics of the runtime: CPU, memory, garbage collection and event loop delay. */
  collectMetrics(registry: Registry): void;
  /** Exits the process without cleanup. Nothing that the caller does afterwards has an effect. */
  exit(code: number): void;
}
