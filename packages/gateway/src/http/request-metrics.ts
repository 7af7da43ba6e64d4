import { ADMISSION_LIMITS } from '@azimuth/admin';
import { getOrAdd, metricsIn } from '@azimuth/common';
import { Histogram } from 'prom-client';
import type { Registry } from 'prom-client';

const SECONDS_BUCKETS = [
  0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300,
];

export interface RequestMeasure {
  readonly operation: string;
  readonly status: number;
  readonly durationMs: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

export type RequestMetrics = ReturnType<typeof createRequestMetrics>;

/** Creates rate, error and duration metrics per S3 operation. Label lookups are memoized. */
export function createRequestMetrics(registry: Registry) {
  const { counter, gauge } = metricsIn(registry, 'azimuth_s3_');
  const requests = counter(
    'requests_total',
    'Requests served, by operation and HTTP status (0: the client disconnected).',
    'operation',
    'status',
  );
  const duration = new Histogram({
    name: 'azimuth_s3_request_duration_seconds',
    help: 'From the last header byte of the request to the last byte of the response.',
    labelNames: ['operation'],
    buckets: SECONDS_BUCKETS,
    registers: [registry],
  });
  const received = counter(
    'received_bytes_total',
    'Body bytes received from clients, as on the wire.',
    'operation',
  );
  const sent = counter('sent_bytes_total', 'Body bytes sent to clients.', 'operation');
  const seriesOf = memoized((operation: string) => ({
    duration: duration.labels(operation),
    received: received.labels(operation),
    sent: sent.labels(operation),
    withStatus: memoized((status: number) => requests.labels(operation, String(status))),
  }));
  const rejections = counter(
    'admission_rejections_total',
    'Requests that got SlowDown from an admission queue, by the setting that bounds it.',
    'limit',
  );
  // Start at zero: PromQL's `increase()` misses the first increments of a new series.
  for (const limit of ADMISSION_LIMITS) rejections.inc({ limit }, 0);
  return {
    rejections,
    inFlight: gauge('requests_in_flight', 'Requests being served.'),
    ignoredHeaders: counter(
      'ignored_headers_total',
      'Unknown x-amz-* headers that were ignored. The log has their names.',
    ),
    record(measure: RequestMeasure): void {
      const series = seriesOf(measure.operation);
      series.duration.observe(measure.durationMs / 1000);
      if (measure.receivedBytes > 0) series.received.inc(measure.receivedBytes);
      if (measure.sentBytes > 0) series.sent.inc(measure.sentBytes);
      series.withStatus(measure.status).inc();
    },
  };
}

function memoized<Key, Value>(create: (key: Key) => Value): (key: Key) => Value {
  const values = new Map<Key, Value>();
  return (key) => getOrAdd(values, key, () => create(key));
}
