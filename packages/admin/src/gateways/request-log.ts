/** A gateway's in-memory request statistics and, on demand, traces of single requests. */
import type { Clock } from '@azimuth/common';
import * as z from 'zod';

import { flag, text } from '../operation';
import type { Fields } from '../operation';

export const SLOT_MS = 10_000;
export const SLOTS_KEPT = 360;
/** Number of latency histogram bins. Their upper bounds range from 0.25 ms to 3 minutes. */
const LATENCY_CLASSES = 40;
const FIRST_CLASS_MS = 0.25;
/** How long tracing stays on after the last read of the trace. */
const TRACED_MS = 5_000;
const TRACED_MAX = 4_096;
const TRACED_PER_RESPONSE_MAX = 500;

/** The settings that bound the admission queues of a gateway. */
export const ADMISSION_LIMITS = ['bodyMemoryBytes', 'requestsInFlightMax'] as const;
export type AdmissionLimit = (typeof ADMISSION_LIMITS)[number];

/** S3 request counters for one ten-second time slot. */
export interface ActivitySlot {
  /** The time slot's start, divided by `SLOT_MS`. */
  readonly slot: number;
  requests: number;
  /** Responses with a status of 500 or above. */
  errors: number;
  receivedBytes: number;
  sentBytes: number;
  /** Time-to-first-byte histogram, not cumulative. Bin i ends at `latencyOfClass(i)` ms. */
  readonly latencies: number[];
  /** The gateway limits that caused requests to be rejected. Absent from release 1.0 gateways. */
  limitsReached?: readonly AdmissionLimit[];
}

export interface TracedRequest {
  readonly timeMs: number;
  readonly requestId: string;
  readonly operation: string;
  readonly bucket: string | null;
  readonly key: string | null;
  /** The ARN of the sender; `*` without credentials. */
  readonly principal: string;
  readonly sourceIp: string;
  /** HTTP status; 0 if the client disconnected. */
  readonly status: number;
  readonly errorCode: string | null;
  readonly receivedBytes: number;
  readonly sentBytes: number;
  readonly durationMs: number;
  /** Duration of each step, in completion order. Steps may overlap. */
  readonly spans: readonly (readonly [name: string, durationMs: number])[];
}

/** Trace filter fields. A request must match all that are set. */
export const TRACE_FILTER = {
  bucket: text.optional(),
  prefix: text.optional(),
  operation: text.optional(),
  /** A part of the ARN of the sender, such as an account id or a user name. */
  principal: text.optional(),
  errors: flag,
  slowerThanMs: z.number().nonnegative().default(0),
};
export type TraceFilter = Fields<typeof TRACE_FILTER>;

export function latencyOfClass(latencyClass: number): number {
  return FIRST_CLASS_MS * Math.SQRT2 ** latencyClass;
}

export class RequestLog {
  readonly #clock: Clock;
  #slots: ActivitySlot[] = [];
  /** Ring buffer of traced requests. Request number n is at n modulo `TRACED_MAX`. */
  #traced: TracedRequest[] = [];
  #next = 0;
  #tracedUntilMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True while somebody is tracing requests. Only then must requests record their timings. */
  get isTraced(): boolean {
    return this.#clock.monotonicMs() < this.#tracedUntilMs;
  }

  count(status: number, latencyMs: number, receivedBytes: number, sentBytes: number): void {
    const slot = this.#currentSlot();
    slot.requests += 1;
    if (status >= 500) slot.errors += 1;
    slot.receivedBytes += receivedBytes;
    slot.sentBytes += sentBytes;
    const exact = 2 * Math.log2(Math.max(1, latencyMs / FIRST_CLASS_MS));
    const latencyClass = Math.min(Math.ceil(exact), LATENCY_CLASSES - 1);
    slot.latencies[latencyClass] = (slot.latencies[latencyClass] ?? 0) + 1;
  }

  noteRejection(limit: AdmissionLimit): void {
    const slot = this.#currentSlot();
    const { limitsReached = [] } = slot;
    if (!limitsReached.includes(limit)) slot.limitsReached = [...limitsReached, limit];
  }

  trace(request: TracedRequest): void {
    this.#traced[this.#next % TRACED_MAX] = request;
    this.#next += 1;
  }

  slotsFrom(first: number): readonly ActivitySlot[] {
    return this.#slots.filter(({ slot }) => slot >= first);
  }

  /**
   * Enables request tracing, and returns the matching requests from cursor `from` (null: from now).
   * `skipped` counts the requests that were dropped because the caller polled too slowly.
   */
  readTrace(from: number | null, filter: TraceFilter) {
    this.#tracedUntilMs = this.#clock.monotonicMs() + TRACED_MS;
    const next = this.#next;
    // `from` may exceed the next request number, as a gateway restart resets the numbering.
    const wanted = Math.min(from ?? next, next);
    const first = Math.max(wanted, next - TRACED_MAX);
    const matching = Array.from({ length: next - first }, (_, at) => first + at)
      .flatMap((number) => this.#traced[number % TRACED_MAX] ?? [])
      .filter((request) => matches(request, filter));
    const requests = matching.slice(0, TRACED_PER_RESPONSE_MAX);
    return { requests, next, skipped: first - wanted + matching.length - requests.length };
  }

  #currentSlot(): ActivitySlot {
    const slot = Math.floor(this.#clock.wallMs() / SLOT_MS);
    const last = this.#slots.at(-1);
    if (last?.slot === slot) return last;
    const latencies = Array<number>(LATENCY_CLASSES).fill(0);
    const fresh = { slot, requests: 0, errors: 0, receivedBytes: 0, sentBytes: 0, latencies };
    const isKept = (each: ActivitySlot): boolean =>
      each.slot < slot && each.slot > slot - SLOTS_KEPT;
    this.#slots = [...this.#slots.filter(isKept), fresh];
    return fresh;
  }
}

function matches(request: TracedRequest, filter: TraceFilter): boolean {
  const { bucket, prefix, operation, principal = '', errors, slowerThanMs } = filter;
  return (
    (bucket === undefined || request.bucket === bucket) &&
    (prefix === undefined || request.key?.startsWith(prefix) === true) &&
    (operation === undefined || request.operation === operation) &&
    request.principal.includes(principal) &&
    (!errors || request.status >= 400 || request.status === 0) &&
    request.durationMs >= slowerThanMs
  );
}
