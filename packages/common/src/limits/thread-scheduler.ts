import type { Clock } from '../clock';
import { addTo, getOrAdd } from '../collections';

/** An event loop iteration that has run this long starts no further time slice (T1). */
const ROUND_MS_MAX = 20;
/** Most time slices per event loop iteration, which bounds its cost however many callers wait. */
const SLICES_PER_ROUND_MAX = 256;
/** A caller that runs this long is then paused for as long (T2). GC pauses are mostly shorter. */
const LONG_SLICE_MS_MIN = 5;
/** The longest pause that the scheduler imposes on an account or request for using the CPU. */
const PAUSE_MS_MAX = 1_000;
/** The CPU time after which background work pauses (T4). */
const BACKGROUND_SLICE_MS = 4;
/** The pause of background work, as a multiple of its CPU time (T4). */
const BACKGROUND_PAUSE_FACTOR = 2;
/** Most short steps (up to 2 ms) that an account or request runs per event loop iteration (T5). */
const STEPS_PER_ROUND_MAX = 8;

/** The unit of fair queuing: a name, such as an account, or an object that stands for a request. */
type Flow = string | object;

/** A long computation that runs in short, synchronous pieces. Rejects when its signal aborts. */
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
 * A cooperative scheduler for work whose cost a tenant chooses: large documents, slow policies,
 * 1,000 rules for 1,000 versions. It keeps the rounds (iterations) of the event loop short, because
 * a write needs a dozen of them, and Raft shares the thread. See docs/decisions/0053-limiters.md.
 *
 * A slice is what a caller runs after `yield`, until it waits for I/O.
 *
 * T1 No slice begins in a round that is long already.
 * T2 After a long slice, its flow pauses for as long. So it gets half of the thread at most, and
 *    the rounds in between are short.
 * T3 Flows get their slices round-robin, whatever the length of their queues.
 * T4 All background tasks of an account are one flow, which gets a third of the thread at most.
 * T5 A flow runs a fixed number of steps in each round, also in a long one.
 */
export class ThreadScheduler {
  readonly #clock: Clock;
  /** The callers that wait for a slice. The flow that ran least recently is first. */
  readonly #runQueue = new Map<Flow, Set<() => void>>();
  /** Callers that have used up their work units for this event loop iteration, by flow. */
  readonly #stepQueue = new Map<Flow, (() => void)[]>();
  readonly #paused = new Set<Flow>();
  /** Each background flow's CPU time since its last pause. Bounded by the number of accounts. */
  readonly #backgroundMs = new Map<Flow, number>();
  /** The callers in the run queue whose flow is not paused. */
  #runnableCount = 0;
  #scheduledCount = 0;
  /** This event loop iteration: the start of its first time slice, and each flow's work units. */
  #round: { startMs: number | null; readonly steps: Map<Flow, number> } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Yields the thread, and resolves when the flow's next time slice begins. */
  yield(flow: Flow): Promise<void> {
    return new Promise((resolve) => {
      getOrAdd(this.#runQueue, flow, () => new Set()).add(resolve);
      if (!this.#paused.has(flow)) this.#runnableCount += 1;
      this.#schedule();
    });
  }

  /** Like `yield`, for work that is mostly short. Returns undefined when it may run at once. */
  maybeYield(flow: Flow): Promise<void> | undefined {
    return this.#paused.has(flow) || this.#isRoundLong() ? this.yield(flow) : undefined;
  }

  /**
   * Admits one small unit of work, such as a body chunk. Each flow may run `STEPS_PER_ROUND_MAX` of
   * them per scheduling round. Returns a promise to wait for, or undefined to run at once.
   */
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
      // One immediate resumes a caller, and the next measures it: nothing else runs in between.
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

  /** Resumes the next waiting caller and returns its account or request; null if none may run. */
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

  /** Pauses a background flow that has used up its slice (T4). Returns whether it is paused. */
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
