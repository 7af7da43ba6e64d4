import { FairSemaphore, FairShareQuota } from '@azimuth/common';
import type { BucketRecord } from '@azimuth/records';
import type { Partition } from '@azimuth/runtime';
import { bucketConfiguration, DAY_MS, lifecycleOf, toS3Error } from '@azimuth/s3-protocol';
import type { LoggingConfiguration } from '@azimuth/s3-protocol';

import type { Subscription } from '../../notifications/dispatcher';
import { notificationConsumer } from '../../notifications/notifier';
import { deliver, logDelivery } from '../delivery';
import type { DeliveryContext } from '../delivery';
import { reasonOf } from '../report-context';
import type { ReportContext } from '../report-context';
import type { ServedRequest } from '../served-request';
import { entryOfEvent, entryOfObject, entryOfRequest, formatLogLine } from './access-log-line';
import type { LogEntry } from './access-log-line';

const MIB = 1024 * 1024;
/** Size at which a log file is delivered without waiting for its interval. */
const FILE_BYTES = 4 * MIB;
/** Maximum buffered log bytes per bucket. Further lines are dropped and counted. */
const BUCKET_BYTES_MAX = 16 * MIB;
const ALL_BYTES_MAX = 64 * MIB;
const KEPT_MS_MAX = 3_600_000;
const RETRY_MS = 5_000;
export const DELIVERY_SLOTS = 8;

interface LogFile {
  readonly id: string;
  readonly source: BucketRecord;
  readonly logging: LoggingConfiguration;
  readonly firstMs: number;
  readonly lines: string[];
  sizeBytes: number;
  /** When the file must be delivered, by the monotonic clock. */
  dueMs: number;
  /** S3 key, set at the first delivery attempt. It freezes the file: retries are idempotent. */
  key?: string;
}

/** Collects the access logs of one gateway in memory, and delivers them (I-7). */
export class AccessLogs {
  readonly #reports: ReportContext;
  readonly #intervalMs: number;
  /** Undelivered log files by source bucket id, oldest first. */
  readonly #files = new Map<string, LogFile[]>();
  readonly #quota = new FairShareQuota(ALL_BYTES_MAX);
  #lastId = 0;

  constructor(reports: ReportContext, intervalMs: number) {
    this.#reports = reports;
    this.#intervalMs = intervalMs;
  }

  record(served: ServedRequest): void {
    const { hostId, context } = this.#reports;
    const timeMs = context.clock.wallMs() - served.durationMs;
    this.#add(served.head.bucket, timeMs, () => entryOfRequest(served, hostId));
    for (const object of served.notes.others ?? [])
      this.#add(object.bucket, timeMs, () => entryOfObject(served, object, hostId));
  }

  /** Subscribes to a bucket's events, so that its access log also shows lifecycle actions. */
  subscriptionsOf(bucket: BucketRecord): Subscription[] {
    if (bucketConfiguration(bucket, 'logging') === null || lifecycleOf(bucket) === null) return [];
    return [
      {
        bucketId: bucket.bucketId,
        owner: bucket.owner,
        consumer: notificationConsumer(':access-log'),
        isBlocked: false,
        handle: (events) => {
          for (const event of events)
            this.#add(bucket.name, event.timeMs, () => entryOfEvent(event));
          return Promise.resolve();
        },
        onGap: () => this.#reports.count('access-log', 'dropped'),
      },
    ];
  }

  /** Returns a delivery task for each access log file that is due. `isAll` treats all as due. */
  due(isAll = false): readonly Partition[] {
    const nowMs = this.#reports.context.clock.monotonicMs();
    return [...this.#files.values()]
      .flat()
      .filter(({ dueMs }) => isAll || dueMs <= nowMs)
      .map((file) => ({
        id: file.id,
        account: file.source.owner,
        run: (signal) => this.#deliver(file, signal),
      }));
  }

  /** Delivers the log files that are due, or all. For use once background delivery has stopped. */
  async flush(signal: AbortSignal, isAll = false): Promise<void> {
    const slots = new FairSemaphore({ permits: DELIVERY_SLOTS });
    const deliveries = this.due(isAll).map((delivery) =>
      slots.run(() => delivery.run(signal), delivery.account),
    );
    await Promise.all(deliveries);
  }

  #add(name: string | null, timeMs: number, entryOf: () => LogEntry | null): void {
    const source = name === null ? null : this.#reports.context.view.knownBucket(name);
    const logging = source && bucketConfiguration(source, 'logging');
    const entry = logging && entryOf();
    if (source === null || logging === null || entry === null) return;
    const files = this.#files.get(source.bucketId) ?? [];
    const line = formatLogLine(source, timeMs, entry);
    if (
      !this.#quota.fits(source.owner, line.length) ||
      files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > BUCKET_BYTES_MAX
    ) {
      this.#reports.count('access-log', 'dropped');
      return;
    }
    let file = files.findLast((each) => takesLine(each, source, timeMs));
    if (file === undefined) {
      this.#lastId += 1;
      file = {
        id: String(this.#lastId),
        source,
        logging,
        firstMs: timeMs,
        lines: [],
        sizeBytes: 0,
        dueMs: this.#reports.context.clock.monotonicMs() + this.#intervalMs,
      };
      this.#files.set(source.bucketId, [...files, file]);
    }
    file.lines.push(line);
    file.sizeBytes += line.length;
    this.#quota.add(source.owner, line.length);
    if (file.sizeBytes >= FILE_BYTES) file.dueMs = 0;
  }

  async #deliver(file: LogFile, signal: AbortSignal): Promise<void> {
    const { context, count, logger } = this.#reports;
    const nowMs = context.clock.wallMs();
    const { source, logging, lines } = file;
    try {
      file.key ??= keyOf(file, nowMs, context);
      const delivery = { ...logDelivery(source, logging), key: file.key };
      await deliver(delivery, Buffer.from(lines.join('')), context, signal);
      count('access-log', 'delivered');
    } catch (error) {
      count('access-log', 'failed');
      logger.warn(
        { bucket: source.name, target: logging.bucket, reason: reasonOf(error, this.#reports) },
        'cannot deliver an access log',
      );
      file.dueMs = context.clock.monotonicMs() + RETRY_MS;
      // Retry only temporary failures, or undeliverable logs would fill the buffer of all buckets.
      const isTemporary = signal.aborted || toS3Error(error).status >= 500;
      if (isTemporary && nowMs - file.firstMs < KEPT_MS_MAX) return;
      count('access-log', 'dropped', lines.length);
    }
    const others = this.#files.get(source.bucketId)?.filter((each) => each !== file) ?? [];
    if (others.length === 0) this.#files.delete(source.bucketId);
    else this.#files.set(source.bucketId, others);
    this.#quota.add(source.owner, -file.sizeBytes);
  }
}

function takesLine(
  { key, source, firstMs }: LogFile,
  bucket: BucketRecord,
  timeMs: number,
): boolean {
  return (
    key === undefined &&
    source.configurations['logging'] === bucket.configurations['logging'] &&
    Math.floor(firstMs / DAY_MS) === Math.floor(timeMs / DAY_MS)
  );
}

function keyOf(
  { source, logging: { prefix, keyFormat = 'Simple' }, firstMs }: LogFile,
  nowMs: number,
  { accounts, region, random }: DeliveryContext,
): string {
  const time = new Date(
    keyFormat === 'EventTime' ? Math.floor(firstMs / DAY_MS) * DAY_MS : nowMs,
  ).toISOString();
  const name = `${time.slice(0, 19).replace(/[T:]/g, '-')}-${random.bytes(8).toString('hex').toUpperCase()}`;
  if (keyFormat === 'Simple') return prefix + name;
  const accountId = accounts.byCanonicalId(source.owner)?.accountId;
  return prefix + [accountId, region, source.name, ...time.slice(0, 10).split('-'), name].join('/');
}
