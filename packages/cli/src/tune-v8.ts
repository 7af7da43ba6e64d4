import { setFlagsFromString } from 'node:v8';

/**
 * Sets up V8 for a process that serves requests for a long time. Its defaults suit a browser.
 * `docs/decisions/0019-measured-for-speed.md` has the measurements.
 */
export function tuneV8(): void {
  const flags = [
    // V8 derives the growth of its heap from objects alone, but buffers count towards the limit. A
    // metadata node marked its heap twice a second. 300 is the most that V8 itself would choose.
    '--heap-growing-percent=300',
    // Large transfers outlive young collections. V8 would conclude that all requests do, and create
    // the objects of small ones in the old generation from then on.
    '--no-allocation-site-pretenuring',
    // Little survives a young collection, and the other cores have work of their own.
    '--no-parallel-scavenge',
  ];
  for (const flag of flags) setFlagsFromString(flag);
}
