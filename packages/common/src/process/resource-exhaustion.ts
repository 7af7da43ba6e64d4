import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

import type { Clock } from '../clock';

const CODES: readonly unknown[] = ['EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS'];
/** Enough to reopen a disk, or a small metadata node. */
const SPARE_DESCRIPTORS = 32;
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

/** True when the process can open some more files right now. It finds out by trying. */
export function hasSpareDescriptors(): boolean {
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

/** Resolves when the process {@link hasSpareDescriptors}, or when `signal` aborts. */
export async function waitForDescriptors(clock: Clock, signal: AbortSignal): Promise<void> {
  while (!signal.aborted && !hasSpareDescriptors()) {
    await clock.sleep(POLL_MS, signal).catch(() => undefined);
  }
}
