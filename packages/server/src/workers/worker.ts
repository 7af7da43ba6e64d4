import { StoreError, systemProcess, untilBeatMs, waitForDescriptors } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';

import type { Channel } from '../channel';
import { ConnectionQueue } from './connection-queue';
import type { Health, MainCalls, WorkerCalls, WorkerSpec } from './protocol';
import type { Launch, WorkerProcess } from './worker-process';

const POLL_UNTIL_READY_MS = 100;
/** A worker that has not responded for this long gets no new connections. */
const STALLED_MS = 1_000;
export const HUNG_MS = 30_000;
/** How long a starting worker may be unresponsive. It may be blocked reading a long log. */
export const START_HUNG_MS = 600_000;
/** A worker that has run for this long is replaced without backoff. */
const STABLE_MS = 10_000;
const BACKOFF_MS = 100;
const BACKOFF_MS_MAX = 10_000;

export interface WorkerOptions {
  readonly name: string;
  readonly launch: Launch;
  /** Returns the spec for a process that is starting. Throws to prevent the start. */
  readonly specOf: (isReplacement: boolean) => WorkerSpec;
  readonly calls: Omit<MainCalls, 'accept' | 'noteClosed'>;
  /** Called when the worker process has exited or is stalled. */
  readonly onUnavailable: () => void;
  /** Called when restarting the worker process fails, with the count of consecutive failures. */
  readonly onFailedStart: (error: unknown, failures: number) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Supervises one worker process, and replaces it when it exits or hangs. */
export class Worker implements Channel<WorkerCalls> {
  readonly name: string;
  readonly connections = new ConnectionQueue();
  /** The worker's last health report, polled each second; null before its first startup. */
  health: Health | null = null;
  isRunning = false;
  readonly #options: WorkerOptions;
  readonly #stop = new AbortController();
  #process: WorkerProcess | null = null;
  #unresponsiveMs = 0;
  #supervised: Promise<void> | undefined;

  constructor(options: WorkerOptions) {
    this.name = options.name;
    this.#options = options;
  }

  /** True when the worker is running, responsive and ready. */
  get isAvailable(): boolean {
    return this.isRunning && this.#unresponsiveMs < STALLED_MS && this.health?.whyNotReady === null;
  }

  /** Launches the process and supervises it from then on. Throws if the first launch fails. */
  async start(): Promise<void> {
    this.#supervised = this.#supervise(await this.#launch(false));
  }

  readonly call: Channel<WorkerCalls>['call'] = (name, ...args) =>
    this.isRunning && this.#process !== null
      ? this.#process.call(name, ...args)
      : Promise.reject(new StoreError('UNAVAILABLE', { worker: this.name, sent: false }));

  /** Sends a one-way call, even to a worker that is starting, so that it misses no update. */
  readonly tell: Channel<WorkerCalls>['tell'] = (name, ...args) =>
    this.#process?.tell(name, ...args);

  /** Stops the worker, and resolves when its process has exited. Never rejects. */
  async stop(): Promise<void> {
    this.#stop.abort();
    const process = this.#process;
    await this.call('stop').then(
      () => process?.release(),
      () => process?.kill(),
    );
    await this.#supervised;
    for (const { socket } of this.connections.takeBack()) socket.destroy();
  }

  async #launch(isReplacement: boolean): Promise<WorkerProcess> {
    const { launch, specOf, calls } = this.#options;
    const { connections } = this;
    const spec = specOf(isReplacement);
    const process = launch(this.name, {
      ...calls,
      accept: (id) => connections.accept(id),
      noteClosed: (id) => connections.noteClosed(id),
    });
    this.#process = process;
    this.#options.logger.info({ worker: this.name, pid: process.pid }, 'starting a worker');
    this.#watch(process);
    try {
      this.health = await process.call('start', spec);
    } catch (error) {
      process.kill();
      await process.ended;
      throw error;
    }
    [this.isRunning, this.#unresponsiveMs] = [true, 0];
    connections.setReceiver(process);
    return process;
  }

  async #supervise(first: WorkerProcess): Promise<void> {
    const { name: worker, clock, logger } = this.#options;
    let crashes = 0;
    for (let process: WorkerProcess | null = first; process !== null;) {
      const startedMs = clock.monotonicMs();
      const cause = await process.ended;
      this.isRunning = false;
      this.connections.setReceiver(null);
      if (this.#stop.signal.aborted) return;
      logger.error({ worker, pid: process.pid, cause }, 'a worker has exited; replacing it');
      this.#options.onUnavailable();
      crashes = clock.monotonicMs() - startedMs < STABLE_MS ? crashes + 1 : 0;
      process = await this.#replace(crashes);
    }
  }

  /** Launches a replacement process, with backoff. Returns null if the worker is stopped first. */
  async #replace(crashes: number): Promise<WorkerProcess | null> {
    const { name: worker, clock, logger } = this.#options;
    const isStopped = (): boolean => this.#stop.signal.aborted;
    for (let failures = 0; ;) {
      const pauseMs = Math.min(BACKOFF_MS_MAX, BACKOFF_MS * (2 ** (crashes + failures) - 1));
      await clock.sleep(pauseMs, this.#stop.signal).catch(() => undefined);
      await waitForDescriptors({ clock, process: systemProcess }, this.#stop.signal);
      if (isStopped()) return null;
      try {
        const process = await this.#launch(true);
        logger.info({ worker, pid: process.pid }, 'a worker has been replaced');
        return process;
      } catch (error) {
        if (isStopped()) return null;
        logger.error({ worker, error }, 'cannot start a worker');
        this.#options.onFailedStart(error, (failures += 1));
      }
    }
  }

  /**
   * Polls the worker's health until it exits, and kills it if it hangs. Sums the poll intervals
   * instead of reading the clock, so that suspending the machine kills no worker.
   */
  #watch(process: WorkerProcess): void {
    const { name: worker, clock, logger } = this.#options;
    this.#unresponsiveMs = 0;
    let [isPolling, offeredId] = [false, this.connections.offeredId];
    const poll = (pausedMs: number): void => {
      const stuckId = offeredId === this.connections.offeredId ? offeredId : null;
      offeredId = this.connections.offeredId;
      this.#unresponsiveMs = isPolling || stuckId !== null ? this.#unresponsiveMs + pausedMs : 0;
      if (this.isRunning && this.#unresponsiveMs >= STALLED_MS) this.#options.onUnavailable();
      if (this.#unresponsiveMs >= (this.isRunning ? HUNG_MS : START_HUNG_MS)) {
        logger.error({ worker, pid: process.pid }, 'a worker does not respond; killing it');
        process.kill();
        return;
      }
      const onHealth = (health: Health): void => {
        isPolling = false;
        // Ignore the health of a starting worker, which does not know its disks yet.
        if (this.isRunning) this.health = health;
        this.#unresponsiveMs = 0;
        // The worker has not accepted socket `stuckId`, sent before this health call. IPC is
        // ordered, so the socket was lost, as happens when the worker is out of file descriptors.
        if (stuckId !== null) this.connections.abandon(stuckId);
      };
      if (!isPolling) process.call('health').then(onHealth, () => undefined);
      isPolling = true;
      schedule();
    };
    let cancel = (): void => undefined;
    const schedule = (): void => {
      const pauseMs =
        this.isRunning && this.health?.whyNotReady === null
          ? untilBeatMs(clock)
          : POLL_UNTIL_READY_MS;
      // `poll` adds up the pauses to time out a hung worker. Round them up, or the sum could fall
      // just short of the timeout and delay detection by one poll.
      cancel = clock.schedule(pauseMs, () => poll(Math.ceil(pauseMs / 100) * 100));
    };
    schedule();
    void process.ended.finally(() => cancel());
  }
}
