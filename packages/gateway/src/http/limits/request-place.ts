/** How senders share a gateway. See docs/operations/rate-limits.md. */
import type { DataPath } from '@azimuth/cluster-client';
import {
  accountOf,
  admissionTimeout,
  FairSemaphore,
  getOrAdd,
  SharedPlaces,
  WaitingRoom,
} from '@azimuth/common';
import type { ByteSink, ByteSource, Clock, QueueTimeout } from '@azimuth/common';
import {
  ANONYMOUS,
  ANONYMOUS_SENDER,
  controlSenderOf,
  senderAccountOf,
  senderOf,
  Turns,
} from '@azimuth/iam';
import type { Authorizer, Principal } from '@azimuth/iam';
import type { BucketRecord } from '@azimuth/records';
import { S3Error } from '@azimuth/s3-protocol';

import type { OperationContext } from '../../s3/operation';
import type { IncomingBody } from '../incoming-body';
import { meteredMetadata } from '../witnessed-metadata';
import type { Congestion } from './congestion';
import type { Charges, RateLimits } from './rate-limits';
import { TimeSlices } from './time-slices';

/** Largest shares of the places that others leave: without credentials, and of one account. */
const ANONYMOUS_SHARE_MAX = 1 / 2;
const ACCOUNT_SHARE_MAX = 7 / 8;
/** The capacity of the control plane, in addition to `requestsInFlightMax` and relative to it. */
const CONTROL_PART = 1 / 4;
const CONTROL_REQUESTS_MIN = 16;
/** Each of these bodies may hold 1 MiB of a form. */
const AWAITED_BODIES_MAX = 128;
const AWAITED_BODY_MS_MAX = 20_000;
/** Requests at work in a congested gateway, and the share of one sender. */
const TURNS_MAX = 16;
const TURNS_SHARE_MAX = 1 / 4;
/** A page of a listing costs a congested thread as much as many other requests. */
const TURNS_OF_LISTING = TURNS_MAX * TURNS_SHARE_MAX;
/** A request that takes longer waits for something else than this thread. */
const TURN_MS_MAX = 5_000;
/** A larger write goes at the pace of its client, so only its chunks take turns. */
const WRITE_IN_TURN_BYTES_MAX = 128 * 1024;
/** A smaller read holds no more memory than its connection, and needs no admission. */
const ADMITTED_READ_BYTES_MIN = 132 * 1024;
/** A transfer takes a turn after this many bytes. TLS delivers them in chunks of 16 KiB. */
const BYTES_PER_TURN = 48 * 1024;
/** A larger body may take long to parse. */
const SLICED_BODY_BYTES_MIN = 8 * 1024;
/** A body costs time for each piece, however small. */
const PIECES_PER_SLICE = 1_024;

type Plane = 'data' | 'control';

export interface RequestPlacesOptions {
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

/** Limits what all requests together may occupy in a gateway, by what is known of their senders. */
export class RequestPlaces {
  readonly options: RequestPlacesOptions;
  /** For S3 and websites. */
  readonly shared: SharedPlaces;
  /** For IAM, STS, KMS, the admin API and sign-in. */
  readonly control: SharedPlaces;
  readonly slices: TimeSlices;
  readonly downloads: FairSemaphore;
  /** Each waiting request holds a place, which bounds the queue. */
  readonly turns = new FairSemaphore({ permits: TURNS_MAX, share: TURNS_SHARE_MAX });
  /**
   * Bodies without a verified sender. Forms, IAM and STS requests have their signature in the body.
   * The rest of a refused body counts too.
   */
  readonly #awaitedBodies: Record<Plane, WaitingRoom>;
  /** At most four entries for each account. */
  readonly #steps = new Map<string, Turns>();

  constructor(options: RequestPlacesOptions) {
    this.options = options;
    this.slices = new TimeSlices(options.clock);
    this.downloads = new FairSemaphore({ permits: options.downloadsMax, share: shareOf });
    this.shared = new SharedPlaces({
      limit: 'requestsInFlightMax',
      placesMax: options.requestsInFlightMax,
      share: shareOf,
    });
    this.control = new SharedPlaces({
      limit: 'controlRequests',
      placesMax: Math.max(
        CONTROL_REQUESTS_MIN,
        Math.ceil(CONTROL_PART * options.requestsInFlightMax),
      ),
      share: shareOf,
    });
    const limits = {
      placesMax: AWAITED_BODIES_MAX,
      stayMsMax: AWAITED_BODY_MS_MAX,
      clock: options.clock,
    };
    this.#awaitedBodies = { data: new WaitingRoom(limits), control: new WaitingRoom(limits) };
  }

  /** Lets other accounts run between the chunks, or the metadata calls, of all requests of one. */
  takeStep(kind: 'chunk' | 'call', sender: string): Promise<void> | undefined {
    return getOrAdd(
      this.#steps,
      `${kind} ${accountOf(sender)}`,
      () => new Turns(this.options.clock),
    ).pass();
  }

  /** Returns an authorizer that takes slices of the thread, because a policy may be slow. */
  slicing(authorizer: Authorizer): Authorizer {
    return {
      isAllowed: (request) => {
        const slice = this.slices.pass(senderAccountOf(request.principal, request.target.bucket));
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

/** What one request holds until its answer is sent, and the rate limits that it counts for. */
export class RequestPlace {
  readonly #places: RequestPlaces;
  readonly #signal: AbortSignal;
  readonly #charges: Charges = new Map();
  #principal = ANONYMOUS;
  #sender: string | null = null;
  #isCopy = false;
  #hasTransferred = false;
  #endDownload: (() => void) | null = null;
  #leave: (() => void) | null = null;
  #endWait: (() => void) | null = null;
  #endTurn: (() => void) | null = null;

  constructor(places: RequestPlaces, signal: AbortSignal) {
    this.#places = places;
    this.#signal = signal;
  }

  /** The name under which the request shares places, turns and memory. */
  get sender(): string {
    return this.#sender ?? ANONYMOUS_SENDER;
  }

  /** True for an admitted download while others of its account wait for admission. */
  get isBlockingOthers(): boolean {
    return this.#endDownload !== null && this.#places.downloads.hasWaiting(this.sender);
  }

  /** Waits for a body that tells who the sender is. */
  awaitSender(body: IncomingBody, address: string, plane: Plane = 'data'): void {
    this.#endWait = this.#places.awaitBody(body, address, plane);
  }

  /** Call it when the signature is verified. @throws StoreError OVERLOADED */
  takeFor(principal: Principal): void {
    this.#endWait?.();
    this.#principal = principal;
    this.#enter(senderOf(principal));
    this.#places.options.rateLimits.admit(principal, null, this.#charges);
  }

  /** Like `takeFor`, for a request to the control plane. @throws StoreError OVERLOADED */
  takeControlFor(principal: Principal): void {
    this.#endWait?.();
    this.#principal = principal;
    this.#enter(controlSenderOf(principal), this.#places.control);
    this.#places.options.rateLimits.admitControl(principal);
  }

  /**
   * Call it when the request is authorized. The anonymous clients of each account are one sender,
   * so that a flood of one public bucket leaves room for those of other accounts.
   *
   * @throws StoreError OVERLOADED
   */
  useBucket(bucket: BucketRecord | null): void {
    if (bucket === null) return;
    if (this.#sender === ANONYMOUS_SENDER) this.#enter(senderOf(this.#principal, bucket));
    this.#places.options.rateLimits.admit(this.#principal, bucket, this.#charges);
  }

  /**
   * Waits for a turn while the gateway is congested. A listing always does: it would otherwise
   * wait at a metadata node, where it times out, is sent again and makes the queue longer.
   *
   * @throws StoreError CANCELLED
   */
  takeTurn(operation = ''): Promise<void> | undefined {
    // An account alone is not throttled, however many keys it uses, and while its console polls.
    const { kind, canonicalId } = this.#principal;
    const account = kind === 'anonymous' ? this.sender : canonicalId;
    const isCongested = this.#places.options.congestion.meets(account);
    if (operation.startsWith('List')) return this.#awaitTurn(isCongested ? TURNS_OF_LISTING : 1);
    return isCongested ? this.#awaitTurn(1) : undefined;
  }

  /** Call it when the request no longer works, but waits for its client. */
  endTurn(): void {
    this.#endTurn?.();
    this.#endTurn = null;
  }

  leave(): void {
    this.#endWait?.();
    this.endTurn();
    this.#endDownload?.();
    this.#leaveShared();
  }

  /**
   * Returns a body that is read, and then parsed, in slices of the thread.
   *
   * @param address stands for the sender until that is known
   */
  sliced(body: ByteSource, address: string): ByteSource {
    const takeSlice = (): Promise<void> =>
      this.#places.slices.take(accountOf(this.#sender ?? address));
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

  /** Returns a context whose transfers and queries count for this request. */
  meter(context: OperationContext): OperationContext {
    const { dataPath } = context;
    const metered: DataPath = {
      write: (source, options) => {
        if (options.sizeBytes > WRITE_IN_TURN_BYTES_MAX) this.endTurn();
        const isAnonymous = this.#principal.kind === 'anonymous';
        return dataPath.write(
          { readInto: (sink) => source.readInto(this.#paced(sink)) },
          Object.assign(
            { sender: this.sender, isAnonymous, admission: this.#beginTransfer() },
            options,
          ),
        );
      },
      read: async (body, range, sink, signal) => {
        // A copy is admitted as an upload.
        if (this.#isCopy) return dataPath.read(body, range, sink, signal, this.sender);
        const timeout = this.#beginTransfer();
        if (range.to - range.from >= ADMITTED_READ_BYTES_MIN) {
          const { downloads } = this.#places;
          this.#endDownload ??= await downloads.acquire(this.sender, 1, this.#signal, timeout);
        }
        return dataPath.read(body, range, this.#paced(sink), signal, this.sender);
      },
      discard: (blobs) => dataPath.discard(blobs),
    };
    const onCopySource = (bucket: BucketRecord): void => {
      // The bytes of a copy count once, when they are written.
      this.#isCopy = true;
      this.useBucket(bucket);
    };
    // One request may make a thousand calls, and so outlast its turn.
    const turn = (): Promise<void> | undefined =>
      this.#places.options.congestion.isContended()
        ? this.#places.takeStep('call', this.sender)
        : undefined;
    const metadata = meteredMetadata(context.metadata, () => this.sender, turn);
    return { ...context, dataPath: metered, metadata, onCopySource };
  }

  /** Returns a timeout only for the first transfer: a request is never rejected half way. */
  #beginTransfer(): QueueTimeout | undefined {
    if (this.#hasTransferred) return undefined;
    this.#hasTransferred = true;
    return admissionTimeout('bodyMemoryBytes', this.#places.options.clock);
  }

  #paced(sink: ByteSink): ByteSink {
    const { rateLimits, congestion } = this.#places.options;
    let passedBytes = 0;
    const pass: ByteSink = (chunk, hasMore) => {
      passedBytes += chunk.length;
      if (passedBytes < BYTES_PER_TURN) return sink(chunk, hasMore);
      passedBytes = 0;
      // Also for one sender alone: Node accepts only one connection in each round of its event
      // loop, so long rounds would keep a second sender out. Each disk operation takes a round too.
      const isCongested = congestion.load.isBusy();
      const step = isCongested ? this.#places.takeStep('chunk', this.sender) : undefined;
      return step?.then(() => sink(chunk, hasMore)) ?? sink(chunk, hasMore);
    };
    const charge = async (chunk: Uint8Array, hasMore?: boolean): Promise<void> => {
      await rateLimits.transfer(chunk.length, this.#charges, this.#signal);
      await pass(chunk, hasMore);
    };
    return (chunk, hasMore) => (this.#charges.size > 0 ? charge : pass)(chunk, hasMore);
  }

  async #awaitTurn(count: number): Promise<void> {
    const { turns, options } = this.#places;
    const release = await turns.acquire(this.sender, count, this.#signal);
    const cancelTimer = options.clock.schedule(TURN_MS_MAX, () => this.endTurn());
    this.#endTurn = () => {
      cancelTimer();
      release();
    };
  }

  #enter(sender: string, places = this.#places.shared): void {
    this.#leaveShared();
    this.#leave = places.enter(sender);
    this.#sender = sender;
  }

  #leaveShared(): void {
    this.#leave?.();
    this.#sender = null;
  }
}
