import { sleepOn } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

import { EventQueue } from './event-queue';
import type { Timed } from './event-queue';

/** The true wall time at the start of every simulation: 2030-01-01T00:00:00Z. */
export const EPOCH_MS = 1_893_456_000_000;
/** The virtual duration of an event loop turn. Nonzero, so that time passes for polling code. */
const TURN_MS = 1 / 64;
/** Node runs a timer after 1 ms if its delay is not between 1 and this. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/**
 * Simulated events per turn of the real event loop. Each is an immediate, and so runs to
 * completion: Node drains `nextTick` and promise callbacks between immediates.
 */
const EVENTS_PER_TURN = 256;
const FNV_PRIME = 0x01000193;

interface Event extends Timed {
  /** The event's handler; null once cancelled. */
  callback: (() => void) | null;
  readonly process: SimulatedProcess | null;
  readonly isTimer: boolean;
}

/**
 * The event loop of all simulated processes. It runs one event at a time, and jumps over the time
 * between events, so a run depends only on its inputs.
 */
export class Scheduler {
  /** Virtual time since the start, unaffected by any machine's simulated clock error. */
  nowMs = 0;
  eventCount = 0;
  /** A hash over the time and the process of every event so far. */
  traceHash = 0;
  /** The process whose event ran last; null if that event belonged to no process. */
  current: SimulatedProcess | null = null;
  readonly #queue = new EventQueue<Event>();
  #sequence = 0;
  #lastPid = 0;
  readonly #processes = new Set<SimulatedProcess>();

  /** Starts a process. @param wallOffsetMs returns the error of its machine's wall clock */
  spawn(name: string, wallOffsetMs: () => number = () => 0): SimulatedProcess {
    const process = new SimulatedProcess(this, name, (this.#lastPid += 1), wallOffsetMs);
    this.#processes.add(process);
    process.onExit(() => this.#processes.delete(process));
    return process;
  }

  /** Kills all processes after a run, or their HTTP parsers would keep the run in memory. */
  killAll(): void {
    for (const process of this.#processes) process.kill();
  }

  /**
   * Schedules an event, and returns the function that cancels it. Events of the same time run in
   * the order of these calls.
   *
   * @param process null for the kernel or the wire, which no stall or crash affects
   */
  at(
    atMs: number,
    callback: () => void,
    process: SimulatedProcess | null = null,
    isTimer = false,
  ): () => void {
    const sequence = (this.#sequence += 1);
    const event: Event = { atMs: Math.max(atMs, this.nowMs), sequence, callback, process, isTimer };
    this.#queue.push(event);
    return () => {
      event.callback = null;
    };
  }

  /**
   * Runs events until `goal` settles, and settles like it.
   *
   * @param onError takes what an event throws, so that the run goes on
   * @throws the error of an event; Error when no event is left, which is a deadlock
   */
  async run<Result>(goal: Promise<Result>, onError?: (error: unknown) => void): Promise<Result> {
    const state = { isSettled: false };
    const settle = (): void => void (state.isSettled = true);
    goal.then(settle, settle);
    while (!state.isSettled) {
      await new Promise<void>((resolve, reject: (error: Error) => void) => {
        const step = (): void => {
          if (state.isSettled) return;
          try {
            this.#step(onError);
          } catch (error) {
            settle();
            reject(error as Error);
          }
        };
        for (let count = 0; count < EVENTS_PER_TURN; count += 1) setImmediate(step);
        setImmediate(resolve);
      });
    }
    return goal;
  }

  #step(onError?: (error: unknown) => void): void {
    for (;;) {
      const event = this.#queue.pop();
      if (event === undefined) throw new Error('deadlock: no event is left');
      const { callback, process, atMs } = event;
      if (callback === null || process?.accepts(event) === false) continue;
      this.nowMs = atMs;
      this.current = process;
      this.eventCount += 1;
      this.traceHash = Math.imul(this.traceHash ^ (atMs * 1024), FNV_PRIME) ^ (process?.pid ?? 0);
      try {
        callback();
      } catch (error) {
        if (onError === undefined) throw error;
        onError(error);
      }
      return;
    }
  }
}

/** An operating system process: a set of events that can be stalled or dropped together. */
export class SimulatedProcess {
  readonly scheduler: Scheduler;
  readonly name: string;
  readonly pid: number;
  readonly clock: Clock;
  /** While true, opening a file or a socket fails with EMFILE. */
  isOutOfDescriptors = false;
  /** Tells the process's TCP stack that the process has been frozen, as by SIGSTOP. */
  onStall: (() => void) | undefined;
  #isAlive = true;
  /** The events that became due during a stall; null while the process runs. */
  #overdue: Event[] | null = null;
  readonly #exitListeners = new Set<() => void>();

  /** Internal: create processes with {@link Scheduler.spawn}. */
  constructor(scheduler: Scheduler, name: string, pid: number, wallOffsetMs: () => number) {
    this.scheduler = scheduler;
    this.name = name;
    this.pid = pid;
    const startMs = Math.floor(scheduler.nowMs);
    const monotonicMs = (): number => scheduler.nowMs - startMs;
    this.clock = {
      wallMs: () => Math.floor(EPOCH_MS + scheduler.nowMs + wallOffsetMs()),
      monotonicMs,
      // Computation takes no virtual time, so all elapsed time counts as idle.
      idleMs: monotonicMs,
      schedule: (delayMs, callback) => {
        const afterMs = delayMs >= 1 && delayMs <= TIMER_MS_MAX ? delayMs : 1;
        return scheduler.at(scheduler.nowMs + afterMs, callback, this, true);
      },
      sleep: (delayMs, signal) => sleepOn(this.clock, delayMs, signal),
      defer: (callback) => void this.post(TURN_MS, callback),
    };
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isStalled(): boolean {
    return this.#overdue !== null;
  }

  /** Delivers an I/O completion after `delayMs`. Returns the function that cancels it. */
  post(delayMs: number, callback: () => void): () => void {
    return this.scheduler.at(this.scheduler.nowMs + delayMs, callback, this);
  }

  /** Calls `listener` when this simulated process dies. Returns a function that unregisters it. */
  onExit(listener: () => void): () => void {
    this.#exitListeners.add(listener);
    return () => this.#exitListeners.delete(listener);
  }

  /** SIGKILL: no event of the process runs again. */
  kill(): void {
    this.#isAlive = false;
    this.#overdue = null;
    for (const listener of this.#exitListeners) {
      this.#exitListeners.delete(listener);
      listener();
    }
  }

  /** SIGSTOP: events wait until `resume`. */
  stall(): void {
    if (this.#isAlive) this.#overdue ??= [];
    this.onStall?.();
  }

  /** SIGCONT. As in libuv, the expired timers run before the pending I/O. */
  resume(): void {
    const overdue = this.#overdue ?? [];
    this.#overdue = null;
    for (const event of overdue.sort((a, b) => Number(b.isTimer) - Number(a.isTimer))) {
      this.post(0, () => event.callback?.());
    }
  }

  /** For the scheduler: true when a due event may run now. A stalled process keeps it for later. */
  accepts(event: Event): boolean {
    this.#overdue?.push(event);
    return this.#isAlive && this.#overdue === null;
  }
}
