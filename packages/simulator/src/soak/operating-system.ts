/** Inspects real processes and files, which may vanish at any moment. Linux only: see proc(5). */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { isSystemError } from '@azimuth/common';

import type { InspectedFile } from '../deployment';

const BLOCK_BYTES = 512;

/** The ids of the processes of a process group that have not exited. */
export function processesOfGroup(groupId: number | null): number[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return pids.filter((pid) => {
    const stat = readProc(pid, 'stat');
    const [state, , group] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return Number(group) === groupId && state !== 'Z';
  });
}

/** The resident anonymous memory. Mapped files are left out, because the workers share them. */
export function memoryBytesOf(pid: number): number {
  return 1024 * Number(/^RssAnon:\s*(\d+) kB/m.exec(readProc(pid, 'status'))?.[1] ?? 0);
}

/** How long the main thread has been runnable without a core. 0 when the kernel does not tell. */
export function runQueueDelayMsOf(pid: number): number {
  return Number(readProc(pid, 'schedstat').split(' ')[1] ?? 0) / 1e6;
}

export function descriptorCountOf(pid: number): number {
  return unlessGone(() => readdirSync(`/proc/${pid}/fd`).length, 0);
}

/** Signals a process, or with a negative id its group, unless it has exited. */
export function signal(pid: number, name: NodeJS.Signals): void {
  unlessGone(() => process.kill(pid, name), true);
}

type File = InspectedFile & { readonly inode: number; readonly allocatedBytes: number };

export function filesBelow(directory: string): File[] {
  return unlessGone(() => readdirSync(directory), []).flatMap((name) => {
    const path = join(directory, name);
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isFile() !== true) return stats?.isDirectory() === true ? filesBelow(path) : [];
    const read = (): Buffer => unlessGone(() => readFileSync(path), Buffer.alloc(0));
    const allocatedBytes = stats.blocks * BLOCK_BYTES;
    return { path, sizeBytes: stats.size, inode: stats.ino, allocatedBytes, read };
  });
}

function readProc(pid: number, name: string): string {
  return unlessGone(() => readFileSync(`/proc/${pid}/${name}`, 'utf8'), '');
}

/** Runs `read`, or returns `fallback` if the file or process is gone (or exiting: EACCES). */
function unlessGone<Result>(read: () => Result, fallback: Result): Result {
  try {
    return read();
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES'].some((code) => isSystemError(error, code))) return fallback;
    throw error;
  }
}
