import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';

export interface JobMetrics {
  readonly runs: Counter<'name' | 'outcome'>;
  readonly partitions: Gauge<'name'>;
}

/** The label is `name`, because Prometheus adds a label `job` of its own. */
export function createJobMetrics(role: string, registry: Registry): JobMetrics {
  return {
    runs: new Counter({
      name: `azimuth_${role}_job_runs_total`,
      help: 'Runs of background jobs and of their partitions: done, failed or paused.',
      labelNames: ['name', 'outcome'],
      registers: [registry],
    }),
    partitions: new Gauge({
      name: `azimuth_${role}_job_partitions`,
      help: 'Partitions of a background job that run, or wait for a slot.',
      labelNames: ['name'],
      registers: [registry],
    }),
  };
}
