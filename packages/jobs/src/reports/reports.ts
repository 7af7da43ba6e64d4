import { abandonedConsumersJob } from '@azimuth/cluster-client';
import type { Documents } from '@azimuth/cluster-client';
import { BEAT_MS, StoreError, withTimeout } from '@azimuth/common';
import { DETAILED_CONSUMER, REPORTS_LEASE } from '@azimuth/records';
import type { BucketRecord } from '@azimuth/records';
import {
  createJobMetrics,
  JobOwnership,
  JobRunner,
  memoized,
  selectBuckets,
} from '@azimuth/runtime';
import type { Job, JobHost, OwnershipTerm, WorkShare } from '@azimuth/runtime';
import { Counter, Gauge } from 'prom-client';
import type { Registry } from 'prom-client';

import { Dispatcher } from '../notifications/dispatcher';
import type { Subscription } from '../notifications/dispatcher';
import { Notifier } from '../notifications/notifier';
import { auditSchedules, writeDueAudit } from './audit/bucket-audit';
import type { AuditSchedule } from './audit/bucket-audit';
import { inventoriesOf } from './inventory/inventory';
import { InventorySchedule } from './inventory/inventory-schedule';
import { AccessLogs, DELIVERY_SLOTS } from './logs/access-logs';
import { deliverToChosen, reasonOf, REPORT_KINDS, REPORT_OUTCOMES } from './report-context';
import type { ReportContext } from './report-context';
import type { ServedRequest } from './served-request';
import { AuditTrail } from './trail/audit-trail';

const DISPATCH_MS = 200;
const SWEEP_MS = 30_000;
/** Maximum S3 Inventory reports generated at once. Each buffers an output file in memory. */
const INVENTORY_SLOTS = 4;
const INVENTORY_TRANQUILITY = 10;
const FAILURE_PAUSE_MS = 10_000;
/** How long report jobs run on without work, so that they can delete unused event log cursors. */
const AFTER_WORK_MS = 3 * SWEEP_MS;
const LAST_FLUSH_MS = 3_000;

interface ReportsOptions {
  readonly logIntervalMs: number;
  /** Whether this worker polls for the lease on cluster-wide jobs. One per server is enough. */
  readonly mayLead: boolean;
}

/**
 * The background work of a gateway. Each gateway delivers the logs of its own requests. One elected
 * gateway also sends event notifications, and writes inventory and audit reports. The others help
 * with the notifications when it falls behind.
 */
export class Reports {
  readonly #reports: ReportContext;
  readonly #logs: AccessLogs;
  readonly #trail: AuditTrail;
  readonly #notifier: Notifier;
  readonly #dispatcher: Dispatcher;
  readonly #schedules: Documents<AuditSchedule>;
  readonly #stop = new AbortController();
  readonly #flushing: Promise<unknown>;
  readonly #leading: Promise<unknown>;
  readonly #ownership: JobOwnership;
  readonly #host: JobHost;
  readonly #subscriptions: () => readonly Subscription[];

  constructor(
    parts: Omit<ReportContext, 'count'>,
    { logIntervalMs, mayLead }: ReportsOptions,
    registry: Registry,
  ) {
    const { context, logger } = parts;
    const { signal } = this.#stop;
    const { reports, notifications } = registerMetrics(registry, () => this.#dispatcher.backlog);
    this.#reports = {
      ...parts,
      count: (report, outcome, amount = 1) => reports.inc({ report, outcome }, amount),
    };
    // Export each counter at zero first, or an alert on its increase would miss the first failure.
    for (const report of REPORT_KINDS)
      for (const outcome of REPORT_OUTCOMES) reports.inc({ report, outcome }, 0);
    this.#host = {
      clock: context.clock,
      logger,
      jobMetrics: createJobMetrics('gateway', registry),
      beatMs: BEAT_MS,
      onFailure: (error, fields) =>
        logger.warn(
          { ...fields, reason: reasonOf(error, this.#reports) },
          'job failed; will retry',
        ),
    };
    this.#subscriptions = this.#followSubscriptions();
    this.#logs = new AccessLogs(this.#reports, logIntervalMs);
    this.#trail = new AuditTrail(this.#reports, logIntervalMs);
    this.#schedules = auditSchedules(context);
    this.#notifier = new Notifier({
      ...context,
      logger,
      count: (target, outcome) => notifications.inc({ target, outcome }),
      writeDeadLetter: (bucket, key, body) =>
        deliverToChosen(bucket, key, Buffer.from(body), context, signal),
    });
    this.#ownership = ownershipOf(this.#reports);
    this.#dispatcher = new Dispatcher({
      ...context,
      logger,
      subscriptions: this.#subscriptions,
      onBug: (error) => parts.boundary.report('background', error),
      onBehind: () => void this.#ownership.requestHelp(),
    });
    const flushes = [
      {
        name: 'access-logs',
        intervalMs: BEAT_MS,
        slots: DELIVERY_SLOTS,
        partitions: () => this.#logs.due(),
      },
      job('audit-trail', BEAT_MS, (running) => this.#trail.flush(running)),
    ];
    this.#flushing = new JobRunner(flushes, this.#host).run(signal);
    this.#leading = mayLead ? this.#keepLease(signal) : Promise.resolve();
  }

  record(served: ServedRequest): void {
    this.#logs.record(served);
    this.#trail.record(served);
  }

  /** Stops, and spends up to a few seconds flushing buffered access logs and audit events. */
  async close(): Promise<void> {
    const { context, logger } = this.#reports;
    const last = new AbortController();
    this.#stop.abort(new StoreError('CANCELLED'));
    const flushed = this.#flushing.then(() =>
      Promise.all([
        this.#logs.flush(last.signal, true),
        this.#trail.flush(last.signal, true),
        this.#leading,
      ]),
    );
    await withTimeout(flushed, LAST_FLUSH_MS, context.clock).catch(() =>
      logger.warn({}, 'stopped before all logs and events were delivered'),
    );
    last.abort();
    context.targets.close();
  }

  #followSubscriptions(): () => readonly Subscription[] {
    const { view, accounts, region } = this.#reports.context;
    const sources = selectBuckets(
      view,
      ({ configurations }) => 'notification' in configurations || 'logging' in configurations,
    );
    const subscriptionsOf = (bucket: BucketRecord): Subscription[] => {
      const accountId = accounts.byCanonicalId(bucket.owner)?.accountId ?? '';
      const notifications = this.#notifier.subscriptionsOf({ bucket, region, accountId });
      return [...notifications, ...this.#logs.subscriptionsOf(bucket)];
    };
    // Subscriptions also depend on the notification targets, which are in `view.documents()`.
    return memoized(
      () => [sources(), view.documents(), view.identities()],
      () => sources().flatMap(subscriptionsOf),
    );
  }

  /** Runs the notification and report jobs under a lease, which is released when they are idle. */
  #keepLease(signal: AbortSignal): Promise<unknown> {
    const { context, logger } = this.#reports;
    const { clock, view } = context;
    const inventoried = selectBuckets(view, (bucket) => inventoriesOf(bucket).length > 0);
    const hasWork = (): boolean =>
      this.#schedules.all().size + this.#subscriptions().length + inventoried().length > 0;
    let neededUntilMs = -Infinity;
    const isNeeded = (): boolean => {
      if (hasWork()) neededUntilMs = clock.monotonicMs() + AFTER_WORK_MS;
      return clock.monotonicMs() < neededUntilMs;
    };
    const host = { ...this.#host, view };
    const work = async ({ share, signal: term }: OwnershipTerm): Promise<void> => {
      if (share.isLeader)
        logger.info({}, 'this gateway now sends notifications and writes inventories');
      const jobs = [this.#dispatchJob(share), ...(share.isLeader ? this.#leaderJobs() : [])];
      await new JobRunner(jobs, host).run(term);
      await this.#dispatcher.stop();
    };
    return this.#ownership.run(work, { ...host, isNeeded }, signal);
  }

  #dispatchJob(share: WorkShare): Job {
    return job('notifications', DISPATCH_MS, (signal) =>
      this.#subscriptions().length > 0
        ? this.#dispatcher.dispatch((group) => share.owns(group), signal)
        : this.#dispatcher.stop(),
    );
  }

  #leaderJobs(): readonly Job[] {
    const { context } = this.#reports;
    const inventories = new InventorySchedule(this.#reports);
    const removeAbandoned = abandonedConsumersJob(context, ({ bucketId, name }) =>
      this.#dispatcher.isAbandoned(bucketId, name),
    );
    return [
      job('abandoned-consumers', SWEEP_MS, removeAbandoned),
      job('bucket-audit', BEAT_MS, (signal) =>
        writeDueAudit(this.#schedules, this.#reports, signal),
      ),
      {
        name: 'inventories',
        intervalMs: BEAT_MS,
        slots: INVENTORY_SLOTS,
        tranquility: INVENTORY_TRANQUILITY,
        partitions: () => inventories.due(),
      },
    ];
  }
}

function ownershipOf({ context, logger, nodeId }: ReportContext): JobOwnership {
  // Writing reports and decrypting notification URLs need the cluster's root keys.
  const isFit = (): boolean => context.keys.kms.keyring.rootKey.isComplete;
  const leader = { holder: `${nodeId}/${context.random.bytes(4).toString('hex')}`, isFit };
  const member = { holder: nodeId, isFit };
  return new JobOwnership({ ...context, logger, name: REPORTS_LEASE, leader, member });
}

function job(
  name: string,
  intervalMs: number,
  run: (signal: AbortSignal) => Promise<void> | void,
): Job {
  return { name, intervalMs, retryMs: FAILURE_PAUSE_MS, run };
}

function registerMetrics(
  registry: Registry,
  backlog: () => ReadonlyMap<string, number>,
): Record<'reports' | 'notifications', Counter> {
  const registers = [registry];
  new Gauge({
    name: 'azimuth_gateway_notification_backlog_events',
    help: 'Events that wait for a target. Each gateway counts those that it sends.',
    labelNames: ['target'],
    registers,
    collect() {
      this.reset();
      for (const [consumer, events] of backlog())
        this.set({ target: consumer.slice(DETAILED_CONSUMER.length) }, events);
    },
  });
  return {
    reports: new Counter({
      name: 'azimuth_gateway_reports_total',
      help: 'Deliveries of logs, inventories and audits, and the lines or events that were dropped.',
      labelNames: ['report', 'outcome'],
      registers,
    }),
    notifications: new Counter({
      name: 'azimuth_gateway_notifications_total',
      help: 'Attempts to deliver an event, and gaps in the event log.',
      labelNames: ['target', 'outcome'],
      registers,
    }),
  };
}
