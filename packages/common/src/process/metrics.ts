import { collectDefaultMetrics, Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';

/**
 * How often the delay of the event loop is sampled. Each sample wakes the process: at the default
 * of 10 ms, the samples alone caused a quarter of the CPU use of an idle cluster. Delays longer
 * than this interval are still seen.
 */
const EVENT_LOOP_SAMPLE_MS = 1_000;

/**
 * Adds the metrics that every process has: CPU, memory, garbage collection, and the delay of its
 * event loop as `nodejs_eventloop_lag_*`. The event loop values are the times between two samples,
 * so subtract {@link EVENT_LOOP_SAMPLE_MS} to get the delay.
 */
export function collectProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({
    register: registry,
    eventLoopMonitoringPrecision: EVENT_LOOP_SAMPLE_MS,
  });
}

/** Returns functions that add a metric to `registry`, under the name `prefix` + `name`. */
export function metricsIn(registry: Registry, prefix: string) {
  const registers = [registry];
  return {
    counter: <Label extends string = never>(name: string, help: string, ...labelNames: Label[]) =>
      new Counter({ name: prefix + name, help, labelNames, registers }),
    gauge: <Label extends string = never>(name: string, help: string, ...labelNames: Label[]) =>
      new Gauge({ name: prefix + name, help, labelNames, registers }),
  };
}
