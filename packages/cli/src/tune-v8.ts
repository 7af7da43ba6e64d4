import { constants, PerformanceObserver } from 'node:perf_hooks';
import type { NodeGCPerformanceDetail } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** The garbage that may accumulate between two full collections, within `GROWTH_PERCENT`. */
const GROWTH_BYTES = 64 * 1024 * 1024;
/** Bounds of V8's `--heap-growing-percent`. V8 itself never chooses more than 300. */
const GROWTH_PERCENT = { min: 60, max: 300 };

/**
 * Sets up V8 for a process that serves requests for a long time. Its defaults suit a browser.
 * `docs/decisions/0019-measured-for-speed.md` has the measurements.
 */
export function tuneV8(): void {
  const flags = [
    // Large transfers outlive young collections. V8 would conclude that all requests do, and create
    // the objects of small ones in the old generation from then on.
    '--no-allocation-site-pretenuring',
    // Parallel scavenging does not pay: few young objects survive, and the other cores are busy.
    '--no-parallel-scavenge',
  ];
  for (const flag of flags) setFlagsFromString(flag);
  setHeapGrowth();
  new PerformanceObserver((list) => {
    const kinds = list.getEntries().map(({ detail }) => (detail as NodeGCPerformanceDetail).kind);
    if (kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)) setHeapGrowth();
  }).observe({ entryTypes: ['gc'] });
}

/**
 * Sets how far the heap may grow before the next full collection. V8 derives that from objects
 * alone, although buffers count towards the limit, so a small heap was marked twice a second. A
 * fixed high factor would instead quadruple the heap of a gateway with a thousand transfers.
 */
function setHeapGrowth(): void {
  const { min, max } = GROWTH_PERCENT;
  const percent = Math.round((100 * GROWTH_BYTES) / getHeapStatistics().used_heap_size);
  setFlagsFromString(`--heap-growing-percent=${Math.max(min, Math.min(max, percent))}`);
}
