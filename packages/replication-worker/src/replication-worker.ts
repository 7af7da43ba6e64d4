import { abandonedConsumersJob, indexGroupsOf } from '@azimuth/cluster-client';
import type { ClusterView } from '@azimuth/cluster-client';
import { getOrAdd, hasCode, onAbort } from '@azimuth/common';
import { REPLICATION_CONSUMER } from '@azimuth/records';
import { JobRunner, memoized, RENEW_INTERVAL_MS, selectBuckets } from '@azimuth/runtime';
import type {
  Job,
  JobHost,
  JobOwnership,
  OwnershipTerm,
  Partition,
  WorkShare,
} from '@azimuth/runtime';

import type { Destination } from './destination/destination';
import { EventLogWatch } from './event-log-watch';
import { ReplicationStream } from './replication-stream';
import type { StreamContext } from './replication-stream';
import { wantedStreams } from './wanted-streams';
import type { WantedStream } from './wanted-streams';

/** Interval of the sweep for event consumers whose replication rules were deleted. */
const SWEEP_MS = 60_000;
/** Replication work is hashed into at least this many partitions, to spread it over the workers. */
const PARTITIONS_MIN = 128;

export interface WorkerContext
  extends Omit<StreamContext, 'indexGroups' | 'logs'>, Pick<JobHost, 'jobMetrics'> {
  readonly view: ClusterView;
  readonly ownership: JobOwnership;
  readonly openDestination: (wanted: WantedStream) => Destination;
}

interface RunningStream {
  readonly wanted: WantedStream;
  readonly stream: ReplicationStream;
  readonly logs: StreamContext['logs'];
  readonly groups: readonly string[];
}

/** Runs this process's share of bucket replication, as rules, destinations and workers change. */
export class ReplicationWorker {
  readonly #context: WorkerContext;
  readonly #signal: AbortSignal;
  #logs: ReadonlyMap<string, EventLogWatch> = new Map();
  /** The bucket replication streams that are running or still shutting down, by id. */
  readonly #running = new Map<string, RunningStream>();
  /** Ids of replication streams whose rules or target changed. They retry failed versions once. */
  readonly #changed = new Set<string>();
  readonly #wanted: () => ReadonlyMap<string, WantedStream>;

  constructor(context: WorkerContext, signal: AbortSignal) {
    this.#context = context;
    this.#signal = signal;
    const sources = selectBuckets(context.view, (bucket) => wantedStreams(bucket).length > 0);
    this.#wanted = memoized(
      () => [sources()],
      () =>
        new Map(
          sources()
            .flatMap(wantedStreams)
            .map((stream) => [stream.id, stream]),
        ),
    );
  }

  /** The number of versions being replicated now, for each pair of bucket and destination. */
  inFlight(): readonly number[] {
    return [...this.#running.values()].map(({ stream }) => stream.inFlight);
  }

  /** Resolves when the signal has aborted and all streams have ended. */
  async run(): Promise<void> {
    const { ownership, logger } = this.#context;
    const destinationOf = (consumer: string): string => consumer.slice(REPLICATION_CONSUMER.length);
    const removeAbandoned = abandonedConsumersJob(
      this.#context,
      ({ bucketId, name }) =>
        name.startsWith(REPLICATION_CONSUMER) &&
        !this.#wanted().has(`${bucketId}/${destinationOf(name)}`),
      ({ bucketId, name }) =>
        logger.info(
          { bucketId, destination: destinationOf(name) },
          'removed the events of a deleted rule',
        ),
    );
    const sweep: Job = {
      name: 'abandoned-consumers',
      intervalMs: SWEEP_MS,
      retryMs: SWEEP_MS,
      isDelayed: true,
      run: removeAbandoned,
    };
    const host = { ...this.#context, beatMs: RENEW_INTERVAL_MS };
    let runner: JobRunner | undefined;
    const replicate = ({ share, signal }: OwnershipTerm): Promise<void> => {
      const job: Job = {
        name: 'replication',
        intervalMs: RENEW_INTERVAL_MS,
        wakesOnChange: true,
        // Each task runs until its replication rule changes, so a limit would starve other rules.
        slots: Infinity,
        partitions: () => this.#streams(share),
      };
      runner = new JobRunner([job], host);
      return runner.run(signal);
    };
    const isNeeded = (): boolean => this.#wanted().size > 0;
    const onRebalance = (): void => runner?.wake('replication');
    await Promise.all([
      ownership.run(replicate, { ...host, isNeeded, onRebalance }, this.#signal),
      new JobRunner([sweep], host).run(this.#signal),
    ]);
  }

  #watchLogs(): void {
    const groups = indexGroupsOf(this.#context.view.map());
    if (groups.length === this.#logs.size) return;
    this.#logs = new Map(
      groups.map((group) => {
        const known = this.#logs.get(group);
        if (known !== undefined) return [group, known];
        const log = new EventLogWatch(group, this.#context);
        void log.run(this.#signal);
        return [group, log];
      }),
    );
  }

  /** Lists this worker's replication streams, and stops removed, changed or reassigned ones. */
  #streams(share: WorkShare): readonly Partition[] {
    this.#watchLogs();
    const wanted = this.#wanted();
    const groupsOf = this.#ownedGroups(share);
    for (const [id, running] of this.#running) {
      const now = wanted.get(id);
      const isChanged = now !== undefined && now.documents !== running.wanted.documents;
      if (isChanged) this.#changed.add(id);
      const isMoved =
        running.logs !== this.#logs || running.groups.join() !== groupsOf(running.wanted).join();
      if (now === undefined || isChanged || isMoved) running.stream.close();
    }
    const ours = [...wanted.values()].filter((each) => groupsOf(each).length > 0);
    return ours.map((each) => ({
      id: each.id,
      account: each.source.owner,
      run: (ending) => this.#runStream(each, share, ending),
    }));
  }

  /** Maps a replication stream to the index groups whose changes this worker copies for it. */
  #ownedGroups(share: WorkShare): (stream: WantedStream) => readonly string[] {
    const all = [...this.#logs.keys()];
    // With one index group, assign by stream id as release 1.0.0 does, so mixed releases agree.
    if (all.length === 1) return ({ id }) => (share.owns(id) ? all : []);
    const lanes = new Map<number, readonly string[]>();
    return ({ hash }) => {
      const lane = hash % Math.ceil(PARTITIONS_MIN / all.length);
      return getOrAdd(lanes, lane, () => all.filter((group) => share.owns(`${group}/${lane}`)));
    };
  }

  async #runStream(wanted: WantedStream, share: WorkShare, signal: AbortSignal): Promise<void> {
    const { id, source } = wanted;
    const { logger, openDestination } = this.#context;
    const [logs, groups] = [this.#logs, this.#ownedGroups(share)(wanted)];
    if (groups.length === 0) return;
    const stream = new ReplicationStream(source, openDestination(wanted), {
      ...this.#context,
      indexGroups: [...logs.keys()],
      logs: new Map([...logs].filter(([group]) => groups.includes(group))),
    });
    this.#running.set(id, { wanted, stream, logs, groups });
    onAbort(signal, () => stream.close());
    const names = { bucket: source.bucket, destination: source.name };
    logger.info({ ...names, groups }, 'replication begins');
    try {
      // AWS never retries a FAILED version. We do after a rule or target has changed.
      await stream.run({ retriesFailed: this.#changed.delete(id) });
    } catch (error) {
      if (!hasCode(error, 'NOT_FOUND')) throw error;
      logger.warn(names, 'somebody has removed the event consumer; beginning again');
    } finally {
      this.#running.delete(id);
    }
  }
}
