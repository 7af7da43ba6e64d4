import type { CallOptions } from '@azimuth/cluster-client';
import { FairSemaphore, decryptText, RateLimiter } from '@azimuth/common';
import type { ByteSource, Clock, Network } from '@azimuth/common';
import { accessOf, clusterRootPrincipal, VersionDecision } from '@azimuth/iam';
import type { Authorizer } from '@azimuth/iam';
import type { Caller, ObjectContext } from '@azimuth/objects';
import type { BucketRecord } from '@azimuth/records';
import { objectLockOf } from '@azimuth/s3-protocol';

import { sourceSecretPurpose } from './import-documents';
import type { SourceRecord } from './import-documents';
import { SourceStore } from './source/source-store';
import type { SourceBucket } from './source/source-version';

const PERMITS = 64;
const PERMITS_PER_STREAM_MAX = 8;
const BYTES_PER_PERMIT = 256 * 1024;
/** A throttled import runs fewer copies to keep each this fast, or storage nodes may time out. */
const STREAM_BYTES_PER_SECOND_MIN = 1024 ** 2;

/** The dependencies of a bucket import. Its object reads never fall back to the source store. */
export interface ImportContext extends ObjectContext {
  readonly authorizer: Authorizer;
  readonly network: Network;
}

export interface BucketWork {
  readonly context: ImportContext;
  readonly bucket: BucketRecord;
  /** The requester on whose behalf the import reads and writes here, with its abort signal. */
  readonly caller: Caller & Pick<CallOptions, 'sender'>;
  readonly there: SourceBucket;
  readonly link: SourceLink;
  /** Collects notes on the attributes that imported versions lose, such as a storage class. */
  readonly remarks: Set<string>;
}

/** The connections to the source, and the limits that all transfers over them share. */
export class SourceLink {
  readonly record: SourceRecord;
  readonly source: SourceStore;
  readonly #permits = new FairSemaphore({ permits: PERMITS, share: 1 });
  readonly #limiter: RateLimiter | null;

  constructor(record: SourceRecord, source: SourceStore, clock: Clock) {
    const { bytesPerSecond } = record;
    this.record = record;
    this.source = source;
    this.#limiter = bytesPerSecond === null ? null : new RateLimiter(clock, { bytesPerSecond });
  }

  /** Runs a transfer within the import's concurrency limit. Buckets are served round-robin. */
  transfer<Result>(
    { name, signal }: SourceBucket,
    sizeBytes: number,
    run: () => Promise<Result>,
  ): Promise<Result> {
    const bySize = Math.min(PERMITS_PER_STREAM_MAX, Math.ceil(sizeBytes / BYTES_PER_PERMIT));
    const streams = (this.record.bytesPerSecond ?? Infinity) / STREAM_BYTES_PER_SECOND_MIN;
    const byRate = sizeBytes > BYTES_PER_PERMIT / 2 ? Math.ceil(PERMITS / streams) : 0;
    return this.#permits.run(run, name, Math.max(1, bySize, byRate), signal);
  }

  /** Wraps a body so that reading it obeys the import's bandwidth limit. */
  rateLimited(body: ByteSource, signal: AbortSignal): ByteSource {
    const limiter = this.#limiter;
    if (limiter === null) return body;
    return {
      readInto: (sink) =>
        body.readInto(async (chunk) => {
          await limiter.take({ bytes: chunk.length }, { signal });
          await sink(chunk);
        }),
    };
  }
}

/** Opens the store being imported. @throws StoreError DECRYPTION_FAILED for a wrong `rootKey` */
export function openSource(
  record: SourceRecord,
  {
    view,
    network,
    clock,
    rootKey,
  }: Pick<ImportContext, 'view' | 'network' | 'clock'> & { readonly rootKey: Buffer },
  limits?: ConstructorParameters<typeof SourceStore>[2],
): SourceStore {
  const { endpoint: url, sealedSecretKey } = record;
  const secretKey = decryptText(rootKey, sourceSecretPurpose(url), sealedSecretKey);
  const { clusterId } = view.map().settings;
  return new SourceStore({ ...record, url, secretKey, clusterId }, { network, clock }, limits);
}

/** Caches the connection to the source, and replaces it when an operator changes the source. */
export class SourceLinks {
  readonly #open: (record: SourceRecord) => SourceLink;
  #current: { readonly settings: string; readonly link: SourceLink } | null = null;

  constructor(open: (record: SourceRecord) => SourceLink) {
    this.#open = open;
  }

  of(record: SourceRecord): SourceLink {
    // Every change of settings re-encrypts the secret key, so the ciphertext is our cache key.
    const settings = record.sealedSecretKey;
    if (this.#current?.settings === settings) return this.#current.link;
    this.close();
    this.#current = { settings, link: this.#open(record) };
    return this.#current.link;
  }

  close(): void {
    this.#current?.link.source.close();
    this.#current = null;
  }
}

export function workOn(
  bucket: BucketRecord,
  link: SourceLink,
  context: ImportContext,
  signal: AbortSignal,
): BucketWork {
  const { view, authorizer, clock, region } = context;
  const principal = { ...clusterRootPrincipal(view.map().settings.clusterId), service: 'import' };
  const [query, headers] = [new Map(), new Map()];
  const facts = { sourceIp: '', isSecure: true, signature: null, query, headers };
  const access = accessOf(authorizer, principal, { ...facts, nowMs: clock.wallMs() }, clock);
  const decision = new VersionDecision(() => Promise.resolve(null));
  const hasObjectLock = objectLockOf(bucket) !== null;
  const there = { source: link.source, name: bucket.name, hasObjectLock, region, signal };
  // `sender` is the key for fair queuing, so the import gets its own share of listing capacity.
  const caller = { principal, access, decision, signal, sender: 'import' };
  return { context, bucket, caller, there, link, remarks: new Set() };
}
