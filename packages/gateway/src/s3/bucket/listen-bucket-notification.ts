import { required } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';
import { listenerLine } from '@azimuth/jobs';
import { decodePercent, invalidArgument } from '@azimuth/s3-protocol';

import { requireEvents } from '../configuration/reports/notification';
import type { Operation } from '../operation';
import type { S3Request } from '../request';

/** Longest interval between pings, which also detect disconnects and revoked access. */
const PING_SECONDS_MAX = 10;
const PING = '{"Records":null}\n';
/** `mc mirror --watch` subscribes to these. Like MinIO, we accept them but never send them. */
const BUCKET_EVENTS = ['s3:BucketCreated:*', 's3:BucketRemoved:*'];

/**
 * MinIO's API for streaming a bucket's events as JSON lines. A first line without events tells the
 * client that all changes from then on will be delivered. See docs/operations/bucket-events.md.
 *
 * @see https://github.com/minio/minio/blob/master/cmd/listen-notification-handlers.go
 */
export const listenBucketNotification: Operation = {
  name: 'ListenBucketNotification',
  isEndless: true,
  limitation: 'reads make no events',

  handle(request, { tails, metadata, view, accounts, region, clock }) {
    const { query, rawQuery, signal } = request;
    const bucket = required(request.bucketRecord, 'bucket');
    const requested = rawQuery.filter(({ name }) => decodePercent(name) === 'events');
    const events = [...new Set(requested.map(({ value }) => decodePercent(value)))];
    requireEvents(events, BUCKET_EVENTS);
    const filter = { events, prefix: query.get('prefix') ?? '', suffix: query.get('suffix') ?? '' };
    const pingMs = parsePingMs(query);
    const accountId = accounts.byCanonicalId(bucket.owner)?.accountId ?? '';

    const write = async (sink: ByteSink): Promise<void> => {
      let sentMs = -Infinity;
      for await (const batch of tails.follow(bucket, metadata, signal)) {
        // Use the latest bucket record, because its versioning state may have changed.
        const source = { bucket: view.knownBucket(bucket.name) ?? bucket, accountId, region };
        const lines = batch.map((event) => listenerLine(source, event, filter)).join('');
        if (lines === '' && clock.monotonicMs() - sentMs < pingMs) continue;
        await sink(Buffer.from(lines || PING));
        sentMs = clock.monotonicMs();
      }
    };
    // Disable proxy buffering, which would delay events.
    const headers = { 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' };
    return Promise.resolve({ status: 200, headers, body: { kind: 'stream', write } });
  },
};

function parsePingMs(query: S3Request['query']): number {
  const text = query.get('ping') ?? String(PING_SECONDS_MAX);
  if (!/^[1-9]\d{0,8}$/.test(text))
    throw invalidArgument('ping must be a whole number of seconds, at least 1', 'ping', text);
  return Math.min(Number(text), PING_SECONDS_MAX) * 1000;
}
