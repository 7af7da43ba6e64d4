import { metricsIn } from '@azimuth/common';
import type { Registry } from 'prom-client';

export type JobMetrics = ReturnType<typeof createJobMetrics>;

/** Registers job metrics. Their label is `name`, because Prometheus adds its own `job` label. */
export function createJobMetrics(role: string, registry: Registry) {
  const { counter, gauge } = metricsIn(registry, `azimuth_${role}_job_`);
  return {
    runs: counter(
      'runs_total',
      'Runs of background jobs and of their partitions: done, failed or paused.',
      'name',
      'outcome',
    ),
    partitions: gauge(
      'partitions',
      'Partitions of a background job that run, or wait for a slot.',
      'name',
    ),
  };
}
