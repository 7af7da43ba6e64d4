import { readdirSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';

/** Added niceness: about a tenth of normal CPU weight. Starving compaction would stall writes. */
const NICE_STEP = 10;

/** The threads that predate LevelDB's compaction thread. Set only during the first open. */
let earlierThreads: ReadonlySet<number> | null | undefined;

/**
 * Opens a LevelDB and lowers the CPU priority of the compaction thread, so requests come first.
 * LevelDB has no option for this. All stores of a process share the thread, so the first open
 * starts it with a flush and calls setpriority(2), provided that exactly one thread appears.
 */
export async function openWithLowPriority(database: {
  open(): Promise<void>;
  flush(): Promise<void>;
}): Promise<void> {
  if (earlierThreads === null) return database.open();
  earlierThreads ??= new Set(threadIds());
  await database.open();
  await database.flush();
  lowerNewThread();
}

function lowerNewThread(): void {
  const [thread, other] = threadIds().filter((id) => earlierThreads?.has(id) === false);
  earlierThreads = null;
  if (thread === undefined || other !== undefined) return;
  try {
    setPriority(thread, Math.min(getPriority(thread) + NICE_STEP, constants.priority.PRIORITY_LOW));
  } catch {
    // A sandbox may forbid setpriority(2). The lower priority is only an optimization.
  }
}

/** Lists this process's thread ids. Empty except on Linux. */
function threadIds(): number[] {
  try {
    return readdirSync('/proc/self/task').map(Number);
  } catch {
    return [];
  }
}
