import type { Clock } from '../clock';
import { addTo, getOrAdd } from '../collections';

/** How long queued tasks may run per event loop iteration. The rest wait for the next (T1). */
const ROUND_MS_MAX = 20;
/** Most time slices per event loop iteration, which bounds its cost however many callers wait. */
const SLICES_PER_ROUND_MAX = 256;
/** A task that blocks the thread at least this long is then paused for as long as it ran (T2). */
const LONG_SLICE_MS_MIN = 5;
/** The longest pause that the scheduler imposes on an account or request for using the CPU. */
const PAUSE_MS_MAX = 1_000;
/** How long background work may run before it must pause to leave the thread to others (T4). */
const BACKGROUND_SLICE_MS = 4;
/** The pause of background work, as a multiple of its CPU time (T4). */
const BACKGROUND_PAUSE_FACTOR = 2;
/** Most small tasks (up to 2 ms each) that an account or request runs per event loop turn (T5). */
const STEPS_PER_ROUND_MAX = 8;

/** The unit of fair queuing: a name, such as an account, or an object that stands for a request. */
type Flow = string | object;

/** A long computation, run in short, synchronous pieces. Its methods reject after an abort. */
export interface BackgroundTask {
  /** Runs one synchronous piece of the task when its account's CPU share allows. */
  run<T>(piece: () => T): Promise<T>;
  /** Collects an iterator's items, computing each one as a separately scheduled piece of work. */
  collect<T>(items: Iterator<T>): Promise<T[]>;
}

const schedulers = new WeakMap<Clock, ThreadScheduler>();

/** Returns the one scheduler of the thread on which `clock` runs its timers. */
export function schedulerOf(clock: Clock): ThreadScheduler {
  if (clock.inner !== undefined) return schedulerOf(clock.inner);
  return getOrAdd(schedulers, clock, () => new ThreadScheduler(clock));
}

/**
 * A cooperative scheduler for work that a tenant can make expensive, such as evaluating policies.
 * It keeps the rounds (iterations) of the event loop short, because a write needs a dozen of them,
 * and Raft shares the thread. See docs/decisions/0053-limiters.md.
 *
 * A flow is an account or a request. A slice is what it runs after `yield`, until it waits for I/O.
 *
 * T1 No slice begins in a round that is long already.
 * T2 After a long slice, its flow pauses for as long. So it gets half of the thread at most, and
 *    the rounds in between are short.
 * T3 Flows get their slices round-robin, whatever the length of their queues.
 * T4 All background tasks of an account are one flow, which gets a third of the thread at most.
 * T5 In every round, even a long one, a flow may run a fixed number of small tasks (`step`).
 */
export class ThreadScheduler {
  readonly #clock: Clock;
  /** Callers waiting for CPU time, by account or request, least recently run first. */
  readonly #runQueue = new Map<Flow, Set<() => void>>();
  /** Callers of `step` that hit its limit per event loop iteration, and await the next one. */
  readonly #stepQueue = new Map<Flow, (() => void)[]>();
  readonly #paused = new Set<Flow>();
  /** Each account's background CPU time since its last pause. Bounded by the number of accounts. */
  readonly #backgroundMs = new Map<Flow, number>();
  /** The number of callers in the run queue that are not being throttled. */
  #runnableCount = 0;
  #scheduledCount = 0;
  /** For this event loop iteration: when work began, and the `step` calls by account or request. */
  #round: { startMs: number | null; readonly steps: Map<Flow, number> } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Yields the thread until the next time slice of `flow`, an account or a request. */
  yield(flow: Flow): Promise<void> {
    return new Promise((resolve) => {
      getOrAdd(this.#runQueue, flow, () => new Set()).add(resolve);
      if (!this.#paused.has(flow)) this.#runnableCount += 1;
      this.#schedule();
    });
  }

  /** Yields only if `flow` is throttled or this event loop iteration has run too long. */
  maybeYield(flow: Flow): Promise<void> | undefined {
    return this.#paused.has(flow) || this.#isRoundLong() ? this.yield(flow) : undefined;
  }

  /** Admits a small task, such as a body chunk. Returns a promise only if `flow` must wait (T5). */
  step(flow: Flow): Promise<void> | undefined {
    const { steps } = this.#currentRound();
    if ((steps.get(flow) ?? 0) >= STEPS_PER_ROUND_MAX)
      return new Promise((resolve) => void getOrAdd(this.#stepQueue, flow, () => []).push(resolve));
    addTo(steps, flow);
    return undefined;
  }

  /** Returns a background task of an account, scheduled separately from its requests. */
  background(account: string, signal?: AbortSignal): BackgroundTask {
    const flow = `background ${account}`;
    const run = async <T>(piece: () => T): Promise<T> => {
      while (this.#pauseIfSpent(flow)) {
        await this.yield(flow);
        signal?.throwIfAborted();
      }
      const startMs = this.#clock.monotonicMs();
      const result = piece();
      addTo(this.#backgroundMs, flow, this.#clock.monotonicMs() - startMs);
      return result;
    };
    const collect = async <T>(items: Iterator<T>): Promise<T[]> => {
      const all: T[] = [];
      for (;;) {
        const next = await run(() => items.next());
        if (next.done === true) return all;
        all.push(next.value);
      }
    };
    return { run, collect };
  }

  #schedule(): void {
    while (this.#scheduledCount < Math.min(this.#runnableCount, SLICES_PER_ROUND_MAX)) {
      this.#scheduledCount += 1;
      let [flow, startMs]: [Flow | null, number] = [null, 0];
      // The first callback resumes a waiting caller. The second runs as soon as that caller yields,
      // and so measures how long it held the thread.
      this.#clock.defer(() => {
        this.#scheduledCount -= 1;
        [flow, startMs] = [this.#beginSlice(), this.#clock.monotonicMs()];
      });
      this.#clock.defer(() => {
        const sliceMs = this.#clock.monotonicMs() - startMs;
        if (flow !== null && sliceMs >= LONG_SLICE_MS_MIN) this.#pause(flow, sliceMs);
      });
    }
  }

  /** Resumes the next waiting caller, round-robin, and returns its queue's key; null if none. */
  #beginSlice(): Flow | null {
    for (const [flow, queue] of this.#runQueue) {
      const [resume] = queue;
      if (resume === undefined || this.#paused.has(flow)) continue;
      if (this.#isRoundLong()) return null;
      queue.delete(resume);
      this.#runnableCount -= 1;
      this.#runQueue.delete(flow);
      if (queue.size > 0) this.#runQueue.set(flow, queue);
      resume();
      return flow;
    }
    return null;
  }

  /** Pauses background work that has used up its CPU time (T4). Returns whether it is paused. */
  #pauseIfSpent(flow: Flow): boolean {
    if (this.#paused.has(flow)) return true;
    const spentMs = this.#backgroundMs.get(flow) ?? 0;
    if (spentMs < BACKGROUND_SLICE_MS) return false;
    this.#backgroundMs.delete(flow);
    this.#pause(flow, BACKGROUND_PAUSE_FACTOR * spentMs);
    return true;
  }

  #pause(flow: Flow, pauseMs: number): void {
    if (this.#paused.has(flow)) return;
    this.#paused.add(flow);
    this.#runnableCount -= this.#runQueue.get(flow)?.size ?? 0;
    this.#clock.schedule(Math.min(pauseMs, PAUSE_MS_MAX), () => {
      this.#paused.delete(flow);
      this.#runnableCount += this.#runQueue.get(flow)?.size ?? 0;
      this.#schedule();
    });
  }

  #isRoundLong(): boolean {
    const [round, nowMs] = [this.#currentRound(), this.#clock.monotonicMs()];
    round.startMs ??= nowMs;
    return nowMs - round.startMs >= ROUND_MS_MAX;
  }

  #currentRound() {
    if (this.#round === null) {
      this.#round = { startMs: null, steps: new Map() };
      this.#clock.defer(() => this.#endRound());
    }
    return this.#round;
  }

  #endRound(): void {
    this.#round = null;
    this.#schedule();
    for (const [flow, queue] of this.#stepQueue) {
      const admitted = queue.splice(0, STEPS_PER_ROUND_MAX);
      if (queue.length === 0) this.#stepQueue.delete(flow);
      this.#currentRound().steps.set(flow, admitted.length);
      for (const resume of admitted) resume();
    }
  }
}
