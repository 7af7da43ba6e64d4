import { required } from '@azimuth/common';
import type { ByteSink } from '@azimuth/common';
import { listenerLine } from '@azimuth/jobs';
import { decodePercent, invalidArgument } from '@azimuth/s3-protocol';

import { requireEvents } from '../configuration/reports/notification';
import type { Operation } from '../operation';
import type { S3Request } from '../request';

/** A ping also finds out that the client is gone, or has lost its right. */
const PING_SECONDS_MAX = 10;
const PING = '{"Records":null}\n';
/** `mc mirror --watch` asks for these too. MinIO sends them only to listeners of all buckets. */
const BUCKET_EVENTS = ['s3:BucketCreated:*', 's3:BucketRemoved:*'];

/**
 * MinIO's stream of the changes to a bucket, as lines of JSON. The first line is a ping, and each
 * change after it follows. See docs/operations/bucket-events.md.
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
    const asked = rawQuery.filter(({ name }) => decodePercent(name) === 'events');
    const events = [...new Set(asked.map(({ value }) => decodePercent(value)))];
    requireEvents(events, BUCKET_EVENTS);
    const filter = { events, prefix: query.get('prefix') ?? '', suffix: query.get('suffix') ?? '' };
    const pingMs = parsePingMs(query);
    const accountId = accounts.byCanonicalId(bucket.owner)?.accountId ?? '';

    const write = async (sink: ByteSink): Promise<void> => {
      let sentMs = -Infinity;
      for await (const batch of tails.follow(bucket, metadata, signal)) {
        // Its versioning may have changed.
        const source = { bucket: view.knownBucket(bucket.name) ?? bucket, accountId, region };
        const lines = batch.map((event) => listenerLine(source, event, filter)).join('');
        if (lines === '' && clock.monotonicMs() - sentMs < pingMs) continue;
        await sink(Buffer.from(lines || PING));
        sentMs = clock.monotonicMs();
      }
    };
    // Some proxies would hold the lines back.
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
