import { readdirSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';

/** A tenth of the share of another thread. With none at all, a full memory table would stop writes. */
const NICE_STEP = 10;

const NO_KEY = Buffer.from([0]);

let isFirstOpen = true;

/**
 * Opens a store. The first call also lowers the CPU priority of LevelDB's compaction thread, so
 * that a busy machine slows compactions down, and not requests. RocksDB has
 * `LowerThreadPoolCPUPriority` for this. LevelDB has no option, but it starts the one thread of a
 * process with the first compaction, and on Linux each thread has its own priority
 * (setpriority(2)). The priority stays unless exactly one thread appears.
 */
export async function openWithLowPriority(
  database: { compactRange(from: Buffer, to: Buffer): Promise<void> },
  open: () => Promise<void>,
): Promise<void> {
  if (!isFirstOpen) return open();
  isFirstOpen = false;
  const before = new Set(threadIds());
  await open();
  await database.compactRange(NO_KEY, NO_KEY);
  const [thread, other] = threadIds().filter((id) => !before.has(id));
  if (thread === undefined || other !== undefined) return;
  try {
    setPriority(thread, Math.min(getPriority(thread) + NICE_STEP, constants.priority.PRIORITY_LOW));
  } catch {
    // A sandbox may forbid it, and nothing depends on it.
  }
}

/** Empty on other systems than Linux. */
function threadIds(): number[] {
  try {
    return readdirSync('/proc/self/task').map(Number);
  } catch {
    return [];
  }
}
