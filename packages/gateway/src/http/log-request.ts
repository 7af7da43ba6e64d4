import { ADMISSION_LIMITS } from '@azimuth/admin';
import type { RequestLog } from '@azimuth/admin';
import type { StoreError } from '@azimuth/common';
import type { ServedRequest } from '@azimuth/jobs';

import type { RequestMetrics } from './request-metrics';
import type { RequestSpans } from './request-spans';

/** Counts an S3 request for the console's charts, and adds it to the request trace if active. */
export function logRequest(
  log: RequestLog,
  served: ServedRequest,
  { status, spans, timeMs }: { status: number; spans: RequestSpans | null; timeMs: number },
): void {
  const { requestId, operation, head, notes, durationMs, receivedBytes, sentBytes } = served;
  // Skip admin API calls, or the trace and the console would mostly show their own polling.
  if (notes.service === 'admin') return;
  if (notes.service === undefined) log.count(status, served.turnAroundMs, receivedBytes, sentBytes);
  if (spans === null) return;
  log.trace({
    timeMs,
    requestId,
    operation,
    bucket: head.bucket,
    key: notes.key ?? head.key,
    principal: served.principal.arn,
    sourceIp: served.client.sourceIp,
    status,
    errorCode: notes.errorCode ?? null,
    receivedBytes,
    sentBytes,
    durationMs,
    spans: [...spans.durations],
  });
}

/** Counts an overload rejection for cluster status and alerts, unless a rate limit caused it. */
export function countRejection(
  { requestLog, metrics }: { readonly requestLog: RequestLog; readonly metrics: RequestMetrics },
  { detail }: StoreError,
): void {
  // Match by prefix, because the name of a per-sender limit has a suffix.
  const limit = ADMISSION_LIMITS.find((name) => String(detail['limit']).startsWith(name));
  if (limit === undefined) return;
  requestLog.noteRejection(limit);
  metrics.rejections.inc({ limit });
}
