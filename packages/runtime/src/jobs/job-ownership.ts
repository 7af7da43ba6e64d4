import { Documents } from '@azimuth/cluster-client';
import type { ClusterView, MetadataClient } from '@azimuth/cluster-client';
import { StoreError, untilBeatMs } from '@azimuth/common';
import type { Clock, Logger } from '@azimuth/common';
import { CALL_FOR_HELP } from '@azimuth/records';

import type { Job } from './job';
import { JobRunner } from './job-runner';
import type { JobHost } from './job-runner';
import { Lease, RENEW_INTERVAL_MS, RENEW_TIMEOUT_MS } from './lease';
import { Membership } from './membership';

/** How long a job works without a break before it asks other processes to share the work. */
const BUSY_MS = 20_000;
/**
 * Lifetime of a busy process's request that others share its jobs. It is long because renewing the
 * request is costly: the change is sent to every process that watches the root Raft group.
 */
const HELP_TTL_MS = 5 * 60_000;

/** The partitions of the background jobs that this process owns. They can change at any time. */
export interface WorkShare {
  /** True if this process leads the processes that share the jobs. */
  readonly isLeader: boolean;
  memberCount(): number;
  owns(partitionId: string): boolean;
}

/** An uninterrupted period during which this process owns a share of the background jobs. */
export interface OwnershipTerm {
  /** Aborts when this process stops owning the work. */
  readonly signal: AbortSignal;
  readonly share: WorkShare;
  /** Readings of cluster time at the last lease renewal. {@link Lease} defines each of them. */
  readonly clocks: Readonly<Record<'leaderNowMs' | 'trustedNowMs' | 'elapsedMs', () => number>>;
}

interface OwnershipOptions {
  readonly metadata: MetadataClient;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Name of the lease that elects these jobs' leader. Members' lease names start with it. */
  readonly name: string;
  /** This process's candidacy for leader. Absent when the work has no leader. */
  readonly leader?: Candidate;
  /** This process's offer to share the work. If a leader is elected, it must ask for help first. */
  readonly member?: Candidate;
}

interface Candidate {
  /** Identifies this process among those that compete for the lease. */
  readonly holder: string;
  /** False while this process would fail at the work. It then leaves the lease to others. */
  readonly isFit?: () => boolean;
}

interface OwnershipHost extends JobHost {
  /** False while there is no work. The lease is then left to expire. */
  readonly isNeeded?: () => boolean;
  /** Called when this process's share of the jobs' work may have changed. */
  readonly onRebalance?: () => void;
}

type Work = (term: OwnershipTerm) => Promise<void>;

/**
 * Uses leases to decide who runs a set of jobs: one elected leader, several processes (members)
 * that each own some partitions of the work, or both. Ownership can briefly overlap, so jobs must
 * be idempotent. See docs/decisions/0054-job-ownership.md.
 *
 * C1 While there is a leader, each partition has an owner: unless the leader shares the work as one
 *    of the members, it owns all partitions.
 * C2 With the `leader` option, processes are members only while a busy process asks for help.
 * C3 A process starts work under a new lease only after its work under the old one has ended.
 */
export class JobOwnership {
  readonly #options: OwnershipOptions;
  readonly #leaderLease: Lease | undefined;
  readonly #memberLease: Lease | undefined;
  readonly #membership: Membership;
  /** By lease name, the wall time until which a busy process wants others to share its jobs. */
  readonly #helpRequests: Documents<number>;
  #isJoined = false;
  #term: { readonly lease: Lease; readonly abort: AbortController } | null = null;
  #workEnded = Promise.resolve();

  constructor(options: OwnershipOptions) {
    const { name, leader, member } = options;
    // The leader always counts as fit for a member lease. Without that lease it would own all
    // partitions of the jobs, and duplicate the work of the other processes (C1).
    const isFit = (): boolean => this.#isLeader || (member?.isFit?.() ?? true);
    this.#options = options;
    this.#leaderLease = leader && new Lease({ ...options, ...leader });
    this.#memberLease =
      member && new Lease({ ...options, ...member, name: `${name}/${member.holder}`, isFit });
    this.#membership = new Membership(member?.holder ?? '');
    this.#helpRequests = new Documents(options, CALL_FOR_HELP);
  }

  /** The number of processes that share the work, at least 1. */
  get memberCount(): number {
    return this.#isMember ? Math.max(1, this.#membership.members.length) : 1;
  }

  /** The metadata leader's time at our last lease renewal, even if that lease has since ended. */
  get leaderNowMs(): number {
    return (this.#isLeader ? this.#leaderLease : this.#memberLease)?.leaderNowMs ?? 0;
  }

  /** Runs `work` whenever this process holds a lease. Resolves once `signal` has stopped it. */
  async run(work: Work, host: OwnershipHost, signal: AbortSignal): Promise<void> {
    const [leader, member] = [this.#leaderLease, this.#memberLease];
    const schedule = { name: 'lease', intervalMs: RENEW_INTERVAL_MS };
    const onBeat = { ...host, beatMs: RENEW_INTERVAL_MS };
    // Renew the leader lease in its own loop, so that a slow `#participate` cannot let it expire.
    const loops: JobRunner[] = [];
    if (leader !== undefined) {
      const run = () => this.#campaign(leader, work, host, signal);
      loops.push(new JobRunner([{ ...schedule, run }], onBeat));
    }
    if (member !== undefined) {
      const run = () => this.#participate(member, work, host, signal);
      const { view } = this.#options;
      loops.push(new JobRunner([{ ...schedule, wakesOnChange: true, run }], { ...onBeat, view }));
    }
    await Promise.all(loops.map((loop) => loop.run(signal)));
    this.#endTerm();
    await this.#workEnded;
  }

  /** Wraps a job so that it asks other processes to share the work when it stays busy. */
  watch(job: Job): Job {
    let cancel: () => void = () => undefined;
    const onBusy = (isBusy: boolean): void => {
      cancel();
      if (!isBusy) return;
      cancel = this.#options.clock.schedule(BUSY_MS, () => {
        onBusy(true);
        void this.requestHelp();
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

  /** Asks other processes to take on some of our jobs. Best effort: never rejects. */
  async requestHelp(): Promise<void> {
    const { clock, logger, name } = this.#options;
    const isRecent = (untilMs?: number): boolean => this.#helpLeftMs(untilMs) > HELP_TTL_MS / 2;
    if (isRecent()) return;
    // Recheck inside the update, because another process may have just asked for help too.
    await this.#helpRequests
      .update(name, (last) =>
        isRecent(last ?? 0) ? last : Math.floor(clock.wallMs()) + HELP_TTL_MS,
      )
      .catch((error: unknown) => logger.info({ error }, 'cannot call for help; will retry'));
  }

  get #isLeader(): boolean {
    return this.#leaderLease?.isHeld === true;
  }

  get #isMember(): boolean {
    return this.#isJoined && this.#memberLease?.isHeld === true;
  }

  /** Tries once to become or remain the leader. */
  async #campaign(
    lease: Lease,
    work: Work,
    host: OwnershipHost,
    signal: AbortSignal,
  ): Promise<void> {
    const beforeMs = lease.leaderNowMs;
    try {
      if (host.isNeeded?.() ?? true) await lease.renew(signal);
      // The clock stepped back. Restart the jobs, whose schedules are based on the wrong time.
      if (lease.leaderNowMs < beforeMs) this.#endTerm();
    } finally {
      if (!signal.aborted) this.#updateTerm(work);
    }
  }

  /** Renews the lease that gives this process a share of the jobs, for as long as it is needed. */
  async #participate(
    lease: Lease,
    work: Work,
    host: OwnershipHost,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, leader } = this.#options;
    const { isNeeded = () => true, onRebalance } = host;
    const isWanted = leader === undefined ? isNeeded : () => this.#helpLeftMs() > 0;
    try {
      while (isWanted()) {
        await lease.renew(signal);
        if (await this.#refreshMembers(signal)) onRebalance?.();
        signal.throwIfAborted();
        this.#isJoined = true;
        this.#updateTerm(work);
        await clock.sleep(untilBeatMs(clock, RENEW_INTERVAL_MS), signal);
      }
    } finally {
      this.#isJoined = false;
      if (this.#term?.lease === lease) this.#endTerm();
    }
  }

  /** Rereads which live processes share the job, from their leases. True if that set changed. */
  async #refreshMembers(signal: AbortSignal): Promise<boolean> {
    const { metadata, clock, logger, name } = this.#options;
    try {
      const options = { signal, timeoutMs: RENEW_TIMEOUT_MS };
      const leases = await metadata.queryRoot('ListLeases', { prefix: `${name}/` }, options);
      this.#membership.observe(leases, clock.monotonicMs());
    } catch (error) {
      logger.debug({ error }, 'cannot list the members');
    }
    const isChanged = this.#membership.refresh(clock.monotonicMs());
    if (isChanged) logger.info({ members: this.#membership.members }, 'the members have changed');
    return isChanged;
  }

  /** The lease under which this process should work now, if any. */
  #activeLease(): Lease | undefined {
    if (this.#isLeader) return this.#leaderLease;
    const isFit = this.#options.member?.isFit?.() ?? true;
    return this.#isMember && isFit ? this.#memberLease : undefined;
  }

  /** Stops `work` if this process lost its lease, and starts it anew if it has another one. */
  #updateTerm(work: Work): void {
    const lease = this.#activeLease();
    if (lease === this.#term?.lease) return;
    this.#endTerm();
    if (lease === undefined) return;
    const [abort, isLeader] = [new AbortController(), lease === this.#leaderLease];
    const share: WorkShare = {
      isLeader,
      memberCount: () => this.memberCount,
      owns: (id) => (this.#isMember ? this.#membership.owns(id) : isLeader),
    };
    const clocks = {
      leaderNowMs: () => lease.leaderNowMs,
      trustedNowMs: () => lease.trustedNowMs,
      elapsedMs: () => lease.elapsedMs,
    };
    this.#term = { lease, abort };
    this.#workEnded = this.#workEnded.then(() => work({ signal: abort.signal, share, clocks }));
    this.#options.logger.info({ lease: lease.name, isHeld: true }, 'the lease changed');
  }

  #endTerm(): void {
    if (this.#term === null) return;
    const { lease, abort } = this.#term;
    this.#term = null;
    abort.abort(new StoreError('CANCELLED'));
    this.#options.logger.info({ lease: lease.name, isHeld: false }, 'the lease changed');
  }

  /**
   * Time left on the request that other processes help with this job. An expiry over twice the TTL
   * away must come from a wrong clock, and yields 0.
   */
  #helpLeftMs(untilMs = this.#helpRequests.all().get(this.#options.name) ?? 0): number {
    const leftMs = untilMs - this.#options.clock.wallMs();
    return leftMs <= 2 * HELP_TTL_MS ? leftMs : 0;
  }
}
