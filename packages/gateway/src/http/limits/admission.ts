/** Admission control: how clients share a gateway. See docs/operations/rate-limits.md. */
import type { DataPath } from '@azimuth/cluster-client';
import {
  accountOf,
  admissionTimeout,
  FairSemaphore,
  PreAuthQueue,
  schedulerOf,
} from '@azimuth/common';
import type { ByteSink, ByteSource, Clock, QueueTimeout, ThreadScheduler } from '@azimuth/common';
import {
  ANONYMOUS,
  ANONYMOUS_SENDER,
  controlSenderOf,
  senderAccountOf,
  senderOf,
} from '@azimuth/iam';
import type { Authorizer, Principal } from '@azimuth/iam';
import type { BucketRecord } from '@azimuth/records';
import { S3Error } from '@azimuth/s3-protocol';

import type { OperationContext } from '../../s3/operation';
import type { IncomingBody } from '../incoming-body';
import { meteredMetadata } from '../witnessed-metadata';
import type { Congestion } from './congestion';
import type { Charges, RateLimits } from './rate-limits';

/** Anonymous clients together may take this fraction of the permits that nobody else holds. */
const ANONYMOUS_SHARE_MAX = 1 / 2;
const ACCOUNT_SHARE_MAX = 7 / 8;
/** Extra concurrency for IAM, console and similar calls, as a share of `requestsInFlightMax`. */
const CONTROL_PART = 1 / 4;
const CONTROL_REQUESTS_MIN = 16;
/** Limit on bodies being read before authentication, such as POST forms. Each may take 1 MiB. */
const AWAITED_BODIES_MAX = 128;
const AWAITED_BODY_MS_MAX = 20_000;
/** How many requests run concurrently while the gateway's thread is congested. */
const CPU_PERMITS = 16;
const CPU_SHARE_MAX = 1 / 4;
/** A listing is CPU-heavy, so it counts as this many requests against `CPU_PERMITS`. */
const LISTING_PERMITS = CPU_PERMITS * CPU_SHARE_MAX;
/** How long a request counts against the CPU concurrency limit. A slower one is not CPU-bound. */
const CPU_PERMIT_MS_MAX = 5_000;
/** Larger uploads mostly wait for the client, so their transfer does not count as CPU-bound. */
const SHORT_WRITE_BYTES_MAX = 128 * 1024;
/** Smaller reads bypass the download concurrency limit: they use less memory than their socket. */
const ADMITTED_READ_BYTES_MIN = 132 * 1024;
/** Bytes that an upload or download moves before it yields the CPU to other accounts. */
const BYTES_PER_STEP = 48 * 1024;
/** After reading a body larger than this, a request yields the CPU before it parses the body. */
const SLICED_BODY_BYTES_MIN = 8 * 1024;
/** Body chunks read between yields to other clients. Even a tiny chunk has a fixed CPU cost. */
const PIECES_PER_SLICE = 1_024;

type Plane = 'data' | 'control';

export interface AdmissionOptions {
  readonly requestsInFlightMax: number;
  /** How many downloads run at a time. Further ones wait. */
  readonly downloadsMax: number;
  readonly rateLimits: RateLimits;
  readonly congestion: Congestion;
  readonly clock: Clock;
}

function shareOf(sender: string): number {
  return sender.startsWith(ANONYMOUS_SENDER) ? ANONYMOUS_SHARE_MAX : ACCOUNT_SHARE_MAX;
}

/** The gateway-wide concurrency limits, shared fairly among accounts and their access keys. */
export class AdmissionControl {
  readonly options: AdmissionOptions;
  /** Permits for in-flight S3 and website requests. */
  readonly data: FairSemaphore;
  /** Permits for in-flight IAM, STS, KMS, admin API and sign-in requests. */
  readonly control: FairSemaphore;
  readonly scheduler: ThreadScheduler;
  readonly downloads: FairSemaphore;
  /** Permits to run, which in-flight requests also need while accounts compete for CPU. */
  readonly cpu = new FairSemaphore({ permits: CPU_PERMITS, share: CPU_SHARE_MAX });
  /**
   * Limits how many unauthenticated request bodies are read at once. POST forms, IAM and STS need
   * the body to check the signature, and a rejected request's body must be drained.
   */
  readonly #awaitedBodies: Record<Plane, PreAuthQueue>;

  constructor(options: AdmissionOptions) {
    this.options = options;
    this.scheduler = schedulerOf(options.clock);
    this.downloads = new FairSemaphore({ permits: options.downloadsMax, share: shareOf });
    this.data = new FairSemaphore({
      name: 'requestsInFlightMax',
      permits: options.requestsInFlightMax,
      share: shareOf,
    });
    this.control = new FairSemaphore({
      name: 'controlRequests',
      permits: Math.max(
        CONTROL_REQUESTS_MIN,
        Math.ceil(CONTROL_PART * options.requestsInFlightMax),
      ),
      share: shareOf,
    });
    const limits = {
      clientsMax: AWAITED_BODIES_MAX,
      timeoutMs: AWAITED_BODY_MS_MAX,
      clock: options.clock,
    };
    this.#awaitedBodies = { data: new PreAuthQueue(limits), control: new PreAuthQueue(limits) };
  }

  /** Await this before each data chunk or metadata call, so that accounts take turns. */
  takeStep(kind: 'chunk' | 'call', sender: string): Promise<void> | undefined {
    return this.scheduler.step(`${kind} ${accountOf(sender)}`);
  }

  /** Wraps an authorizer so that a busy thread serves other accounts between policy evaluations. */
  slicing(authorizer: Authorizer): Authorizer {
    return {
      isAllowed: (request) => {
        const account = senderAccountOf(request.principal, request.target.bucket);
        const slice = this.scheduler.maybeYield(account);
        return slice?.then(() => authorizer.isAllowed(request)) ?? authorizer.isAllowed(request);
      },
    };
  }

  /** Limits how long we wait for a body, until the returned function is called. */
  awaitBody(body: IncomingBody, address: string, plane: Plane = 'data'): () => void {
    return this.#awaitedBodies[plane].enter(
      () => body.stop(new S3Error('RequestTimeout')),
      address,
    );
  }
}

/** The permits that one request holds until its response is sent, and its rate limits. */
export class AdmissionTicket {
  readonly #admission: AdmissionControl;
  readonly #signal: AbortSignal;
  readonly #charges: Charges = new Map();
  #principal = ANONYMOUS;
  #sender: string | null = null;
  #isCopy = false;
  #hasTransferred = false;
  #releaseDownload: (() => void) | null = null;
  #releaseRequest: (() => void) | null = null;
  #endWait: (() => void) | null = null;
  #releaseCpu: (() => void) | null = null;

  constructor(admission: AdmissionControl, signal: AbortSignal) {
    this.#admission = admission;
    this.#signal = signal;
  }

  /** The client identity that is charged for this request's fair share of CPU and memory. */
  get sender(): string {
    return this.#sender ?? ANONYMOUS_SENDER;
  }

  /** True if this request holds a download permit while others of its account wait for one. */
  get isBlockingOthers(): boolean {
    return this.#releaseDownload !== null && this.#admission.downloads.hasWaiting(this.sender);
  }

  /** Starts the timeout for a request body that must be read before authentication. */
  awaitSender(body: IncomingBody, address: string, plane: Plane = 'data'): void {
    this.#endWait = this.#admission.awaitBody(body, address, plane);
  }

  /** Admits a request whose signature is verified. @throws StoreError OVERLOADED */
  admit(principal: Principal): void {
    this.#endWait?.();
    this.#principal = principal;
    this.#acquirePlane(senderOf(principal));
    this.#admission.options.rateLimits.admit(principal, null, this.#charges);
  }

  /** Admits an authenticated control plane request. @throws StoreError OVERLOADED */
  admitControl(principal: Principal): void {
    this.#endWait?.();
    this.#principal = principal;
    this.#acquirePlane(controlSenderOf(principal), this.#admission.control);
    this.#admission.options.rateLimits.admitControl(principal);
  }

  /**
   * Charges an authorized request to its bucket's rate limits. Concurrent anonymous requests are
   * limited per bucket owner, so that a flood on one public bucket cannot starve other accounts.
   *
   * @throws StoreError OVERLOADED
   */
  useBucket(bucket: BucketRecord | null): void {
    if (bucket === null) return;
    if (this.#sender === ANONYMOUS_SENDER) this.#acquirePlane(senderOf(this.#principal, bucket));
    this.#admission.options.rateLimits.admit(this.#principal, bucket, this.#charges);
  }

  /**
   * Waits for a CPU permit if accounts compete for the CPU. Listings always need one, which caps
   * their concurrency: too many would time out at the metadata nodes and cause a retry storm.
   *
   * @throws StoreError CANCELLED
   */
  acquireCpu(operation = ''): Promise<void> | undefined {
    // Track contention by account, so that one account's access keys do not count as rivals.
    const { kind, canonicalId } = this.#principal;
    const account = kind === 'anonymous' ? this.sender : canonicalId;
    const isCongested = this.#admission.options.congestion.meets(account);
    if (operation.startsWith('List')) return this.#awaitCpu(isCongested ? LISTING_PERMITS : 1);
    return isCongested ? this.#awaitCpu(1) : undefined;
  }

  /** Stops counting this request against the limit on concurrent CPU-bound requests. */
  releaseCpu(): void {
    this.#releaseCpu?.();
    this.#releaseCpu = null;
  }

  release(): void {
    this.#endWait?.();
    this.releaseCpu();
    this.#releaseDownload?.();
    this.#releasePlane();
  }

  /**
   * Wraps a request body so that reading it regularly yields the thread to other requests.
   *
   * @param address the client IP, used as the scheduling key until the sender is authenticated
   */
  sliced(body: ByteSource, address: string): ByteSource {
    const takeSlice = (): Promise<void> =>
      this.#admission.scheduler.yield(accountOf(this.#sender ?? address));
    return {
      async readInto(sink) {
        let [sizeBytes, pieces] = [0, 0];
        await body.readInto((chunk) => {
          sizeBytes += chunk.length;
          pieces += 1;
          return pieces % PIECES_PER_SLICE === 0
            ? takeSlice().then(() => sink(chunk))
            : sink(chunk);
        });
        if (sizeBytes > SLICED_BODY_BYTES_MIN) await takeSlice();
      },
    };
  }

  /** Wraps `context` so that transfers and metadata calls count against the requester's limits. */
  meter(context: OperationContext): OperationContext {
    const { dataPath } = context;
    const metered: DataPath = {
      write: (source, options) => {
        if (options.sizeBytes > SHORT_WRITE_BYTES_MAX) this.releaseCpu();
        const isAnonymous = this.#principal.kind === 'anonymous';
        return dataPath.write(
          { readInto: (sink) => source.readInto(this.#rateLimited(sink)) },
          Object.assign(
            { sender: this.sender, isAnonymous, admission: this.#beginTransfer() },
            options,
          ),
        );
      },
      read: async (body, range, sink, signal) => {
        // A server-side copy is throttled as an upload, so its read skips the download limits.
        if (this.#isCopy) return dataPath.read(body, range, sink, signal, this.sender);
        const timeout = this.#beginTransfer();
        if (range.to - range.from >= ADMITTED_READ_BYTES_MIN) {
          const { downloads } = this.#admission;
          this.#releaseDownload ??= await downloads.acquire(this.sender, 1, this.#signal, timeout);
        }
        return dataPath.read(body, range, this.#rateLimited(sink), signal, this.sender);
      },
      discard: (blobs) => dataPath.discard(blobs),
    };
    const onCopySource = (bucket: BucketRecord): void => {
      // Rate limits count a copy's bytes only when they are written, not also when they are read.
      this.#isCopy = true;
      this.useBucket(bucket);
    };
    // Under load, let other accounts run before each metadata call: one request may make 1,000.
    const step = (): Promise<void> | undefined =>
      this.#admission.options.congestion.isContended()
        ? this.#admission.takeStep('call', this.sender)
        : undefined;
    const metadata = meteredMetadata(context.metadata, () => this.sender, step);
    return { ...context, dataPath: metered, metadata, onCopySource };
  }

  /**
   * Returns the timeout for waiting for buffer memory. Only a request's first read or write of
   * object data has one, so that overload never fails a request midway.
   */
  #beginTransfer(): QueueTimeout | undefined {
    if (this.#hasTransferred) return undefined;
    this.#hasTransferred = true;
    return admissionTimeout('bodyMemoryBytes', this.#admission.options.clock);
  }

  #rateLimited(sink: ByteSink): ByteSink {
    const { rateLimits, congestion } = this.#admission.options;
    let passedBytes = 0;
    const pass: ByteSink = (chunk, hasMore) => {
      passedBytes += chunk.length;
      if (passedBytes < BYTES_PER_STEP) return sink(chunk, hasMore);
      passedBytes = 0;
      // Under load, yield to the event loop even if only one client is active. Node accepts one
      // connection per iteration, so long iterations would delay new clients, and disk I/O too.
      const isCongested = congestion.load.isBusy();
      const step = isCongested ? this.#admission.takeStep('chunk', this.sender) : undefined;
      return step?.then(() => sink(chunk, hasMore)) ?? sink(chunk, hasMore);
    };
    const charge = async (chunk: Uint8Array, hasMore?: boolean): Promise<void> => {
      await rateLimits.transfer(chunk.length, this.#charges, this.#signal);
      await pass(chunk, hasMore);
    };
    return (chunk, hasMore) => (this.#charges.size > 0 ? charge : pass)(chunk, hasMore);
  }

  async #awaitCpu(count: number): Promise<void> {
    const { cpu, options } = this.#admission;
    const release = await cpu.acquire(this.sender, count, this.#signal);
    const cancelTimer = options.clock.schedule(CPU_PERMIT_MS_MAX, () => this.releaseCpu());
    this.#releaseCpu = () => {
      cancelTimer();
      release();
    };
  }

  #acquirePlane(sender: string, plane = this.#admission.data): void {
    this.#releasePlane();
    this.#releaseRequest = plane.acquireOrThrow(sender);
    this.#sender = sender;
  }

  #releasePlane(): void {
    this.#releaseRequest?.();
    this.#sender = null;
  }
}
