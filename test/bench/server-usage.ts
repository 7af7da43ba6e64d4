import { readdirSync, readFileSync } from 'node:fs';

export interface MeasuredProcess {
  readonly role: string;
  readonly pid: number;
  /** The admin endpoint of an Azimuth process. Absent for other stores. */
  readonly admin?: string;
}

/** Resources that the servers have used since their start. */
export interface Usage {
  readonly cpuSecondsByRole: ReadonlyMap<string, number>;
  /** Shard bytes that the storage nodes received and sent. */
  readonly shardBytes: number;
  readonly residentBytesByRole: ReadonlyMap<string, number>;
}

/** `USER_HZ` is 100 on every Linux that supports Node.js. */
const TICKS_PER_SECOND = 100;
const PAGE_BYTES = 4096;

/** Reads the CPU times of the server processes, so that the client and other load do not count. */
export async function readUsage(processes: readonly MeasuredProcess[]): Promise<Usage> {
  const cpuSecondsByRole = new Map<string, number>();
  const residentBytesByRole = new Map<string, number>();
  let shardBytes = 0;
  for (const { role, pid, admin } of processes) {
    // The program name in parentheses may contain spaces. The next field is the state (proc(5)).
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const seconds = (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
    cpuSecondsByRole.set(role, (cpuSecondsByRole.get(role) ?? 0) + seconds);
    const resident = Number(fields[21]) * PAGE_BYTES;
    residentBytesByRole.set(role, Math.max(residentBytesByRole.get(role) ?? 0, resident));
    if (admin !== undefined && ['storage', 'server'].includes(role))
      shardBytes += await readShardBytes(admin);
  }
  return { cpuSecondsByRole, residentBytesByRole, shardBytes };
}

/** A process and all that it has started. */
export function withChildren(pid: number): number[] {
  const children = readdirSync(`/proc/${pid}/task`).flatMap(
    (thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').match(/\d+/g) ?? [],
  );
  return [pid, ...children.map(Number).flatMap(withChildren)];
}

/** The memory of all processes. Pages that several of them share count once (`Pss`). */
export function memoryBytesOf(processes: readonly MeasuredProcess[]): number {
  return processes.reduce((sum, { pid }) => {
    const [, kib] = /^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))!;
    return sum + 1024 * Number(kib);
  }, 0);
}

async function readShardBytes(admin: string): Promise<number> {
  const text = await (await fetch(`${admin}/metrics`)).text();
  let sum = 0;
  for (const line of text.split('\n')) {
    const match = /^azimuth_storage_(?:received|sent)_bytes_total(?:\{[^}]*\})? (\S+)$/.exec(line);
    if (match !== null) sum += Number(match[1]);
  }
  return sum;
}
