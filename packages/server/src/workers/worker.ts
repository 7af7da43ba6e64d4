import { StoreError, systemProcess, untilBeatMs, waitForDescriptors } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';

import type { Channel } from '../channel';
import { ConnectionQueue } from './connection-queue';
import type { Health, MainCalls, WorkerCalls, WorkerSpec } from './protocol';
import type { Launch, WorkerProcess } from './worker-process';

const POLL_UNTIL_READY_MS = 100;
/** A worker that has not answered for this long gets no new connections. */
const STALLED_MS = 1_000;
export const HUNG_MS = 30_000;
/** A start may read a long log without a pause. */
export const START_HUNG_MS = 600_000;
/** A worker that has run for this long is replaced without a pause. */
const STABLE_MS = 10_000;
const PAUSE_MS = 100;
const PAUSE_MS_MAX = 10_000;

export interface WorkerOptions {
  readonly name: string;
  readonly launch: Launch;
  /** Called for each start. It may refuse one by throwing. */
  readonly specOf: (isReplacement: boolean) => WorkerSpec;
  readonly calls: Omit<MainCalls, 'accept' | 'noteClosed'>;
  /** The process has ended or stalls. */
  readonly onAway: () => void;
  /** @param failures the starts that have failed in a row */
  readonly onFailedStart: (error: unknown, failures: number) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Keeps one worker running: it replaces a process that ends or hangs. */
export class Worker implements Channel<WorkerCalls> {
  readonly name: string;
  readonly connections = new ConnectionQueue();
  /** At most a second old while it runs; null before its first start. */
  health: Health | null = null;
  isRunning = false;
  readonly #options: WorkerOptions;
  readonly #stop = new AbortController();
  #process: WorkerProcess | null = null;
  #silentMs = 0;
  #supervised: Promise<void> | undefined;

  constructor(options: WorkerOptions) {
    this.name = options.name;
    this.#options = options;
  }

  /** True when it would serve a request now. */
  get isAvailable(): boolean {
    return this.isRunning && this.#silentMs < STALLED_MS && this.health?.whyNotReady === null;
  }

  /** @throws the error of the first start */
  async start(): Promise<void> {
    this.#supervised = this.#supervise(await this.#launch(false));
  }

  readonly call: Channel<WorkerCalls>['call'] = (name, ...args) =>
    this.isRunning && this.#process !== null
      ? this.#process.call(name, ...args)
      : Promise.reject(new StoreError('UNAVAILABLE', { worker: this.name, sent: false }));

  /** Also reaches a worker that starts, whose spec may be out of date by now. */
  readonly tell: Channel<WorkerCalls>['tell'] = (name, ...args) =>
    this.#process?.tell(name, ...args);

  /** Resolves when the process has ended. Never rejects. */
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
    [this.isRunning, this.#silentMs] = [true, 0];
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
      logger.error({ worker, pid: process.pid, cause }, 'a worker has ended; replacing it');
      this.#options.onAway();
      crashes = clock.monotonicMs() - startedMs < STABLE_MS ? crashes + 1 : 0;
      process = await this.#replace(crashes);
    }
  }

  /** Returns null when the worker is stopped first. */
  async #replace(crashes: number): Promise<WorkerProcess | null> {
    const { name: worker, clock, logger } = this.#options;
    const isStopped = (): boolean => this.#stop.signal.aborted;
    for (let failures = 0; ;) {
      const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_MS * (2 ** (crashes + failures) - 1));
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
   * Asks for the health until the process has ended. It adds up its own pauses, and does not read
   * the clock, so a machine that was suspended loses no worker.
   */
  #watch(process: WorkerProcess): void {
    const { name: worker, clock, logger } = this.#options;
    this.#silentMs = 0;
    let [isAsked, offeredId] = [false, this.connections.offeredId];
    const poll = (pausedMs: number): void => {
      const stuckId = offeredId === this.connections.offeredId ? offeredId : null;
      offeredId = this.connections.offeredId;
      this.#silentMs = isAsked || stuckId !== null ? this.#silentMs + pausedMs : 0;
      if (this.isRunning && this.#silentMs >= STALLED_MS) this.#options.onAway();
      if (this.#silentMs >= (this.isRunning ? HUNG_MS : START_HUNG_MS)) {
        logger.error({ worker, pid: process.pid }, 'a worker does not answer; killing it');
        process.kill();
        return;
      }
      const answered = (health: Health): void => {
        isAsked = false;
        // While a worker starts, it knows nothing of its disks yet.
        if (this.isRunning) this.health = health;
        this.#silentMs = 0;
        // Messages keep their order, so Node has dropped the offer: the worker had no descriptor.
        if (stuckId !== null) this.connections.abandon(stuckId);
      };
      if (!isAsked) process.call('health').then(answered, () => undefined);
      isAsked = true;
      schedule();
    };
    let cancel = (): void => undefined;
    const schedule = (): void => {
      const pauseMs =
        this.isRunning && this.health?.whyNotReady === null
          ? untilBeatMs(clock)
          : POLL_UNTIL_READY_MS;
      // A pause until the next beat is a little shorter than a beat, but counts as one.
      cancel = clock.schedule(pauseMs, () => poll(Math.ceil(pauseMs / 100) * 100));
    };
    schedule();
    void process.ended.finally(() => cancel());
  }
}
