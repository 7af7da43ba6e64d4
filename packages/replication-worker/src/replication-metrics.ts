import { metricsIn, sumOf } from '@azimuth/common';
import { Gauge } from 'prom-client';
import type { Registry } from 'prom-client';

export type ReplicationMetrics = ReturnType<typeof createReplicationMetrics>;

/** Registers the replication metrics. `inFlight` returns counts of running copies to be summed. */
export function createReplicationMetrics(registry: Registry, inFlight: () => readonly number[]) {
  new Gauge({
    name: 'azimuth_replication_copies_in_flight',
    help: 'Copies that this worker sends now.',
    registers: [registry],
    collect() {
      this.set(sumOf(inFlight()));
    },
  });
  const { counter } = metricsIn(registry, 'azimuth_replication_');
  return {
    operations: counter('copies_total', 'Versions, delete markers and changes copied.'),
    bytes: counter('bytes_total', 'Size of the copied versions.'),
    failures: counter(
      'failures_total',
      'Versions that became FAILED, and destinations that take no copies, by reason.',
      'reason',
    ),
    retries: counter('retries_total', 'Copies that failed for the moment and are tried again.'),
  };
}
