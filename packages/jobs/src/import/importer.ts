import { BEAT_MS, isBug, StoreError } from '@azimuth/common';
import { IMPORT_LEASE } from '@azimuth/records';
import { JobOwnership, JobRunner } from '@azimuth/runtime';
import type { Job, JobHost, OwnershipTerm, Partition } from '@azimuth/runtime';
import { toS3Error } from '@azimuth/s3-protocol';

import { isRequested, runTimeSlice } from './buckets/bucket-pass';
import { followSettings } from './buckets/follow-settings';
import type { Configure } from './buckets/follow-settings';
import { openNewBuckets } from './buckets/open-buckets';
import { openSource, SourceLink, SourceLinks, workOn } from './import-context';
import type { BucketWork, ImportContext } from './import-context';
import { boundedLines, ImportDocuments, SOURCE } from './import-documents';
import type { BucketImport } from './import-documents';
import { SourceError } from './source/source-store';

const POLL_MS = 250;
const BUCKET_SLOTS = 16;
const SETTINGS_MS = 60_000;
const FAILURE_PAUSE_MS = 3_000;
/** Pause between background scans of a source bucket, as a multiple of the last one's duration. */
const REST_FACTOR = 4;
const REST_MS_MIN = 10_000;
const REST_MS_MAX = 3_600_000;
/** Each imported bucket adds this much to the minimum pause between scans, to limit Raft writes. */
const REST_MS_PER_BUCKET = 1_000;

export interface ImporterParts extends Pick<JobHost, 'logger'> {
  readonly nodeId: string;
  readonly configure: Configure;
  readonly onBug: (error: unknown) => void;
}

/** The background import job. Every gateway has one, but only the lease holder works. */
export class Importer {
  readonly #context: ImportContext;
  readonly #parts: ImporterParts;
  readonly #documents: ImportDocuments;
  readonly #links: SourceLinks;
  readonly #stop = new AbortController();
  /** By bucket id, when its objects (`pass`) and its settings are next synced from the source. */
  readonly #dueMs = { pass: new Map<string, number>(), settings: new Map<string, number>() };
  readonly #running: Promise<void>;

  constructor(context: ImportContext, parts: ImporterParts) {
    const { clock, random, view } = context;
    const { logger, nodeId } = parts;
    this.#context = context;
    this.#parts = parts;
    this.#documents = new ImportDocuments(context);
    this.#links = new SourceLinks((record) => {
      const rootKey = context.keys.kms.keyring.rootKey.decryptionKeys();
      return new SourceLink(record, openSource(record, { ...context, rootKey }), clock);
    });
    const onFailure: JobHost['onFailure'] = (error, fields) =>
      logger.warn({ ...fields, reason: this.#reasonOf(error) }, 'the import failed; will retry');
    const host = { clock, logger, view, beatMs: BEAT_MS, onFailure };
    const holder = `${nodeId}/${random.bytes(4).toString('hex')}`;
    const lead = async ({ signal }: OwnershipTerm): Promise<void> => {
      await new JobRunner(this.#jobs(), host).run(signal);
      this.#links.close();
      for (const due of Object.values(this.#dueMs)) due.clear();
    };
    const isNeeded = (): boolean => this.#documents.sources.all().size > 0;
    const ownership = new JobOwnership({
      ...context,
      logger,
      name: IMPORT_LEASE,
      leader: { holder },
    });
    this.#running = ownership.run(lead, { ...host, isNeeded }, this.#stop.signal);
  }

  async close(): Promise<void> {
    this.#stop.abort(new StoreError('CANCELLED'));
    await this.#running;
  }

  /** Creates the import jobs. Jobs are paused by name, so they share one to pause together. */
  #jobs(): Job[] {
    const each = { name: 'import', intervalMs: POLL_MS, slots: 2 * BUCKET_SLOTS };
    const discover = async (signal: AbortSignal): Promise<void> => {
      const source = this.#link()?.source;
      if (source !== undefined)
        await openNewBuckets({ ...this.#context, documents: this.#documents, source, signal });
    };
    return [
      {
        ...each,
        partitions: () => this.#due('pass', (work, record) => this.#runSlice(work, record)),
      },
      { ...each, partitions: () => this.#due('settings', (work) => this.#followSettings(work)) },
      {
        name: 'import',
        intervalMs: SETTINGS_MS,
        retryMs: SETTINGS_MS,
        isDelayed: true,
        run: discover,
      },
    ];
  }

  #due(
    kind: 'pass' | 'settings',
    run: (work: BucketWork, record: BucketImport) => Promise<number>,
  ): Partition[] {
    const { clock, view } = this.#context;
    const dueMs = kind === 'pass' ? this.#dueMs.pass : this.#dueMs.settings;
    const due = [...this.#documents.buckets.all()].filter(([, record]) => {
      const isAwaited = kind === 'pass' && isRequested(record) && record.failure === null;
      return isAwaited || clock.monotonicMs() >= (dueMs.get(record.bucketId) ?? 0);
    });
    // The job has `2 * BUCKET_SLOTS` slots, and tasks with the same `account` may use half. So at
    // most `BUCKET_SLOTS` buckets run at once.
    return due.map(([name, { bucketId }]) => ({
      ...{ id: name, account: 'import' },
      run: async (signal) => {
        dueMs.set(bucketId, clock.monotonicMs() + FAILURE_PAUSE_MS);
        const [record, bucket] = [await this.#documents.buckets.read(name), view.knownBucket(name)];
        if (record?.isClosing !== false || bucket?.bucketId !== record.bucketId) return;
        try {
          const link = this.#link();
          const restMs = link && (await run(workOn(bucket, link, this.#context, signal), record));
          dueMs.set(bucketId, clock.monotonicMs() + (restMs ?? FAILURE_PAUSE_MS));
        } catch (error) {
          if (!signal.aborted) await this.#noteFailure(bucket, dueMs, error);
        }
      },
    }));
  }

  /** Continues a bucket's import for a limited time. Returns the ms to wait before continuing. */
  async #runSlice(work: BucketWork, record: BucketImport): Promise<number> {
    const { clock, view } = this.#context;
    if (record.last === null || isRequested(record)) await this.#followSettings(work);
    const bucket = view.knownBucket(work.bucket.name) ?? work.bucket;
    const now = workOn(bucket, work.link, this.#context, work.caller.signal);
    const pass = await runTimeSlice(now, this.#documents, record);
    if (pass === null) return 0;
    const isPlain = record.last !== null && pass.depth === 'listing';
    const shareMs = isPlain ? REST_FACTOR * (clock.wallMs() - pass.startedMs) : 0;
    return Math.max(REST_MS_MIN, Math.min(shareMs, REST_MS_MAX), this.#restMsOfAll());
  }

  async #followSettings(work: BucketWork): Promise<number> {
    await followSettings(work, this.#documents, this.#parts.configure);
    return Math.max(SETTINGS_MS, this.#restMsOfAll());
  }

  async #noteFailure(bucket: BucketWork['bucket'], dueMs: Map<string, number>, error: unknown) {
    const reason = this.#reasonOf(error);
    const pauseMs = Math.max(FAILURE_PAUSE_MS, this.#restMsOfAll());
    dueMs.set(bucket.bucketId, this.#context.clock.monotonicMs() + pauseMs);
    this.#parts.logger.warn({ bucket: bucket.name, reason }, 'the import failed; will retry');
    await this.#documents.change(bucket, ({ failure }) => {
      return { failure: { reason, count: (failure?.count ?? 0) + 1 } };
    });
  }

  #restMsOfAll(): number {
    return REST_MS_PER_BUCKET * this.#documents.buckets.all().size;
  }

  #link(): SourceLink | undefined {
    const record = this.#documents.sources.all().get(SOURCE);
    return record && this.#links.of(record);
  }

  #reasonOf(error: unknown): string {
    if (error instanceof SourceError) return boundedLines([error.message]).join();
    if (isBug(error)) this.#parts.onBug(error);
    const { code, message } = toS3Error(error);
    const what = code === 'InternalError' ? String(error) : `${code}: ${message}`;
    return boundedLines([`this cluster cannot take it (see \`azimuth status\`): ${what}`]).join();
  }
}
