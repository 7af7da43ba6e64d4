import { Documents } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import { CALL_FOR_HELP } from '@azimuth/records';

import type { Job } from './job';
import { JobRunner } from './job-runner';
import { RENEW_INTERVAL_MS } from './lease';
import type { Candidate } from './lease';
import { Terms } from './terms';
import { WorkerGroup } from './worker-group';

/** A job that works this long without a break calls for help. */
const BUSY_MS = 20_000;
/** A call holds this long. It goes to every watcher of the root group, so it is renewed rarely. */
const CALL_MS = 5 * 60_000;
/** A call is a change of the view, and wakes the loop at once. */
const IDLE_INTERVAL_MS = 3_600_000;

/** The part of the shared jobs that one process does. It can change at any time. */
export interface WorkShare {
  /** True for the holder of the lease, which also counts the work of the others. */
  readonly isLeader: boolean;
  /** The number of processes that share the work. */
  workers(): number;
  owns(partitionId: string): boolean;
}

/** `name` is that of the leader's lease. */
interface OnCallOptions extends Candidate {
  readonly view: ClusterView;
  readonly nodeId: string;
}

/** What a process does for the leader. */
interface Help {
  isLeader(): boolean;
  /** Runs the shared jobs until `term` aborts. */
  run(term: AbortSignal): Promise<void>;
  /** Tells that this process may own other partitions now. */
  onNewShare?(): void;
}

/**
 * A {@link WorkerGroup} that exists only while there is much to do. Otherwise the holder of a lease
 * does all the work, and the other processes cost nothing: they watch the root group anyway.
 *
 * C1 Each partition has an owner while there is a leader. A leader that is no member owns them all.
 * C2 A call ends by itself, unless a busy process renews it.
 */
export class OnCallGroup {
  readonly leaderShare: WorkShare;
  readonly helperShare: WorkShare;
  readonly #options: OnCallOptions;
  readonly #group: WorkerGroup;
  readonly #calls: Documents<number>;
  #isJoined = false;

  constructor(options: OnCallOptions) {
    this.#options = options;
    this.#calls = new Documents(options, CALL_FOR_HELP);
    const group = new WorkerGroup(options);
    this.#group = group;
    const workers = () => (this.#isMember() ? group.size : 1);
    const owns = (id: string) => this.#isMember() && group.owns(id);
    this.helperShare = { isLeader: false, workers, owns };
    this.leaderShare = { isLeader: true, workers, owns: (id) => !this.#isMember() || owns(id) };
  }

  /** See `Lease.leaderNowMs`. */
  get leaderNowMs(): number {
    return this.#group.leaderNowMs;
  }

  /** See `Lease.trustedNowMs`. */
  get trustedNowMs(): number {
    return this.#group.trustedNowMs;
  }

  /** Returns the job, but such that it calls for help when it is busy. */
  watch(job: Job): Job {
    let cancel: () => void = () => undefined;
    const onBusy = (isBusy: boolean): void => {
      cancel();
      if (!isBusy) return;
      cancel = this.#options.clock.schedule(BUSY_MS, () => {
        onBusy(true);
        void this.call();
      });
    };
    if ('partitions' in job) return { ...job, onBusy };
    const run = async (signal: AbortSignal): Promise<void> => {
      onBusy(true);
      try {
        await job.run(signal);
      } finally {
        onBusy(false);
      }
    };
    return { ...job, run };
  }

  /** Answers each call until `signal` aborts. */
  keep(help: Help, signal: AbortSignal): Promise<void> {
    const run = (running: AbortSignal) => this.#answer(help, running);
    const job = { name: 'help', intervalMs: IDLE_INTERVAL_MS, wakesOnChange: true, run };
    return new JobRunner([job], this.#options).run(signal);
  }

  async #answer(help: Help, signal: AbortSignal): Promise<void> {
    const terms = new Terms((term) => {
      help.onNewShare?.();
      return help.run(term);
    });
    try {
      while (this.#leftMs() > 0) {
        if (await this.#group.renew(signal)) help.onNewShare?.();
        this.#isJoined = true;
        terms.follow(this.#isMember() && !help.isLeader());
        await this.#options.clock.sleep(RENEW_INTERVAL_MS, signal);
      }
    } finally {
      this.#isJoined = false;
      await terms.end();
    }
  }

  #isMember(): boolean {
    return this.#isJoined && this.#group.isMember;
  }

  /** A call from a clock that is far ahead counts as none, because it would never end. */
  #leftMs(untilMs = this.#calls.all().get(this.#options.name) ?? 0): number {
    const leftMs = untilMs - this.#options.clock.wallMs();
    return leftMs <= 2 * CALL_MS ? leftMs : 0;
  }

  /** Calls for help. Never rejects: without help, the work only takes longer. */
  async call(): Promise<void> {
    const { clock, logger, name } = this.#options;
    const isRecent = (untilMs?: number): boolean => this.#leftMs(untilMs) > CALL_MS / 2;
    if (isRecent()) return;
    // Many may call before their views show the first call.
    await this.#calls
      .update(name, (last) => (isRecent(last ?? 0) ? last : Math.floor(clock.wallMs()) + CALL_MS))
      .catch((error: unknown) => logger.info({ error }, 'cannot call for help; will retry'));
  }
}
