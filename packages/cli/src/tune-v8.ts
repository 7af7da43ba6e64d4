import { constants, PerformanceObserver } from 'node:perf_hooks';
import type { NodeGCPerformanceDetail } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** Target heap growth between two full garbage collections, clamped by `GROWTH_PERCENT`. */
const GROWTH_BYTES = 64 * 1024 * 1024;
/** Bounds of V8's `--heap-growing-percent`. V8 itself never chooses more than 300. */
const GROWTH_PERCENT = { min: 60, max: 300 };

/**
 * Sets up V8 for a process that serves requests for a long time. Its defaults suit a browser.
 * `docs/decisions/0019-measured-for-speed.md` has the measurements.
 */
export function tuneV8(): void {
  const flags = [
    // JS objects live long during large transfers. With pretenuring, V8 would then allocate the
    // short-lived objects of small requests in the old generation too.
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
 * Lets the heap grow by about `GROWTH_BYTES` between full GCs. V8 derives its default limit from JS
 * objects alone but counts buffers against it, so a small heap gets two full GCs a second. A fixed
 * high growth factor would avoid that too, but waste memory on a large heap.
 */
function setHeapGrowth(): void {
  const { min, max } = GROWTH_PERCENT;
  const percent = Math.round((100 * GROWTH_BYTES) / getHeapStatistics().used_heap_size);
  setFlagsFromString(`--heap-growing-percent=${Math.max(min, Math.min(max, percent))}`);
}
