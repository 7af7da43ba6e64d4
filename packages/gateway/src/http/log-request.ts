import { ADMISSION_LIMITS } from '@azimuth/admin';
import type { RequestLog } from '@azimuth/admin';
import type { StoreError } from '@azimuth/common';
import type { ServedRequest } from '@azimuth/jobs';

import type { RequestMetrics } from './request-metrics';
import type { RequestSpans } from './request-spans';

/** Counts an S3 request for the charts of the console, and traces it while somebody watches. */
export function logRequest(
  log: RequestLog,
  served: ServedRequest,
  { status, spans, timeMs }: { status: number; spans: RequestSpans | null; timeMs: number },
): void {
  const { requestId, operation, head, notes, durationMs, receivedBytes, sentBytes } = served;
  // The trace and the console would otherwise show mostly themselves.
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

/** Counts a rejection by an admission queue, for `status` and the alert. Rate limits do not count. */
export function countRejection(
  { requestLog, metrics }: { readonly requestLog: RequestLog; readonly metrics: RequestMetrics },
  { detail }: StoreError,
): void {
  // The share of one sender has a suffix.
  const limit = ADMISSION_LIMITS.find((name) => String(detail['limit']).startsWith(name));
  if (limit === undefined) return;
  requestLog.noteRejection(limit);
  metrics.rejections.inc({ limit });
}
