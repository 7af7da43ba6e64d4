import type { Clock } from '../clock';
import type { Process } from './process';

const CODES: readonly unknown[] = ['EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS'];
const POLL_MS = 1_000;

/**
 * True when `error`, or a cause of it, says that the process or the kernel has run out of file
 * descriptors or memory. That is transient, and says nothing about a disk or its data. A failed
 * fsync never counts, because the kernel may have dropped the dirty pages.
 */
export function isResourceExhaustion(error: unknown): boolean {
  const { code, syscall, cause } = Object(error) as Partial<Record<string, unknown>>;
  if (syscall === 'fsync' || syscall === 'fdatasync') return false;
  if (CODES.includes(code)) return true;
  return cause !== undefined && isResourceExhaustion(cause);
}

/** Resolves when the process has spare descriptors, or when `signal` aborts. */
export async function waitForDescriptors(
  { clock, process }: { readonly clock: Clock; readonly process: Process },
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted && !process.hasSpareDescriptors()) {
    await clock.sleep(POLL_MS, signal).catch(() => undefined);
  }
}
