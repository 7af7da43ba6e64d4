import { readFileSync } from 'node:fs';

/**
 * Field positions in `/proc/PID/stat`, counted after the program name, which may contain spaces.
 */
const STATE_FIELD = 0;
const START_FIELD = 19;

/**
 * The start time of a process, in kernel clock ticks. The kernel reuses process ids, but a process
 * id together with its start time is unique. Null when the process has exited, or without `/proc`.
 */
export function processStart(pid: number): number | null {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    // A zombie process has exited, but its parent has not reaped it yet.
    return fields[STATE_FIELD] === 'Z' ? null : Number(fields[START_FIELD]);
  } catch {
    return null;
  }
}

/** True while the process with this id and start time is alive. */
export function isSameProcess(pid: number, start: number | null): boolean {
  if (start !== null) return processStart(pid) === start;
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
