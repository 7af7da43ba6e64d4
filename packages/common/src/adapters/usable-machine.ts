import { readFileSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { posix } from 'node:path';

import type { Machine } from '../process/process';

/** Returns the usable CPU and memory, with cgroup limits: Node 20 ignores the CPU limit. */
export function usableMachine(): Machine {
  const limits = cgroupLimits(readOrEmpty);
  return {
    cores: Math.min(availableParallelism(), limits.cores),
    memoryBytes: Math.min(totalmem(), limits.memoryBytes),
  };
}

/** The descriptor limit assumed without `/proc`: macOS's `OPEN_MAX`, the lowest supported. */
const ASSUMED_DESCRIPTOR_LIMIT = 10_240;

/**
 * How many files and sockets this process may have open: the soft `RLIMIT_NOFILE`, which Node
 * raises to the hard limit at startup.
 *
 * @param limits the text of `/proc/self/limits`; see proc_pid_limits(5)
 */
export function descriptorLimit(limits = readOrEmpty('/proc/self/limits')): number {
  return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? ASSUMED_DESCRIPTOR_LIMIT);
}

/**
 * The lowest limits of this process's control groups and their parents; Infinity without one.
 *
 * @param read returns the text of a file; empty when it is missing
 * @see https://docs.kernel.org/admin-guide/cgroup-v2.html, and "CFS Bandwidth Control" for version 1
 */
export function cgroupLimits(read: (path: string) => string): Machine {
  const directories = read('/proc/self/cgroup')
    .split('\n')
    .flatMap((line) => {
      const [, controllers = '', path = '/'] = line.split(':');
      return withParents(path).map((each) => posix.join('/sys/fs/cgroup', controllers, each));
    });
  const lowest = (limitIn: (file: (name: string) => number[]) => number | undefined): number => {
    const limits = directories.map((directory) =>
      limitIn((name) => read(posix.join(directory, name)).split(' ').map(Number)),
    );
    // Skip unlimited cgroups, whose files contain `max` or -1.
    return Math.min(...limits.filter((limit): limit is number => limit !== undefined && limit > 0));
  };
  const ratio = ([quota = 0, period = 0]: readonly number[]): number => quota / period;
  return {
    cores: Math.min(
      lowest((file) => ratio(file('cpu.max'))),
      lowest((file) => ratio([...file('cpu.cfs_quota_us'), ...file('cpu.cfs_period_us')])),
    ),
    memoryBytes: Math.min(
      lowest((file) => file('memory.max')[0]),
      lowest((file) => file('memory.limit_in_bytes')[0]),
    ),
  };
}

function withParents(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === path ? [path] : [path, ...withParents(parent)];
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
