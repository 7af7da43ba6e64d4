import { join } from 'node:path';

import { Documents } from '@azimuth/cluster-client';
import type { DocumentAccess } from '@azimuth/cluster-client';
import {
  FairShareQuota,
  formatUuid,
  gzip,
  invalidArgument,
  StoreError,
  writeDurably,
} from '@azimuth/common';

import { deliverToChosen, reasonOf } from '../report-context';
import type { ChosenBucket, ReportContext } from '../report-context';
import type { ServedRequest } from '../served-request';
import { EMPTY_CHAIN, nextTrailFile } from './trail-chain';
import type { ChainAnchor, ChainEnd, TrailFile } from './trail-chain';
import { isDataEvent, isReadOnly, isTrailProbe, privilegedEvent, trailEvent } from './trail-event';
import { TrailOutbox } from './trail-outbox';
import type { Pending } from './trail-outbox';

/** Target size of an audit log file. It may be sent to a message broker, so keep it under 1 MiB. */
const FILE_LENGTH = 256 * 1024;
const WAITING_LENGTH_MAX = 64 * 1024 * 1024;
const ANCHORS_MAX = 5_000;
const NO_ACCOUNT = '';
export const TRAIL_NAME = 'default';

export interface TrailSettings {
  /** Identifies where audit logs go. When it changes, each gateway starts a new hash chain. */
  readonly trailId: string;
  readonly destination:
    | { readonly bucket: ChosenBucket }
    | { readonly directory: string }
    | { readonly target: string };
  readonly dataEvents: 'none' | 'writes' | 'all';
  /** Incremented to request a test. Gateways that can write the audit log report the new value. */
  readonly probe: number;
}

export function trailDocuments(access: DocumentAccess) {
  return {
    settings: new Documents<TrailSettings>(access, 'audit-trail'),
    anchors: new Documents<ChainAnchor>(access, 'audit-chain'),
    outbox: new TrailOutbox(access),
  };
}

interface Chain {
  readonly id: string;
  readonly trailId: string;
  end: ChainEnd;
  /** The last `TrailSettings.probe` that this gateway echoed to prove it can write audit files. */
  probe: number;
  /** The audit file being delivered. Later files include its hash, so retries must not alter it. */
  unsent: (TrailFile & { readonly records: number; readonly droppedEvents: number }) | null;
}

/** Buffers one gateway's audit events in memory, and delivers them as hash-chained files. */
export class AuditTrail {
  readonly #reports: ReportContext;
  readonly #documents: ReturnType<typeof trailDocuments>;
  readonly #intervalMs: number;
  readonly #waiting: { readonly accountId: string; readonly text: string }[] = [];
  readonly #quota = new FairShareQuota(WAITING_LENGTH_MAX);
  #droppedEvents = 0;
  /** When the waiting events must be delivered, by the monotonic clock. */
  #dueMs = Infinity;
  /** The last settings seen, used to deliver the remaining events after auditing is turned off. */
  #settings: TrailSettings | null = null;
  #chain: Chain | null = null;
  /** Admin audit events that this gateway took from a cluster-wide queue and has yet to log. */
  #claimed: Pending | null = null;

  constructor(reports: ReportContext, intervalMs: number) {
    this.#reports = reports;
    this.#documents = trailDocuments(reports.context);
    this.#intervalMs = intervalMs;
  }

  /** The audit settings, or null if off. The request that turns auditing off gets the old ones. */
  #settingsFor({ operation, notes }: ServedRequest): TrailSettings | null {
    const isLast = operation === 'RemoveAuditTrail' && notes.errorCode === undefined;
    return this.#documents.settings.all().get(TRAIL_NAME) ?? (isLast ? this.#settings : null);
  }

  record(served: ServedRequest): void {
    const settings = this.#settingsFor(served);
    if (settings === null || !isWanted(served, settings)) return;
    const { clock, random, region, view, accounts } = this.#reports.context;
    const isChange =
      !isDataEvent(served) && !isReadOnly(served) && served.notes.errorCode === undefined;
    this.#settings = settings;
    const timeMs = clock.wallMs();
    const ownerId = accounts.byCanonicalId(
      view.knownBucket(served.head.bucket ?? '')?.owner ?? '',
    )?.accountId;
    const text = JSON.stringify(
      trailEvent(served, { eventId: formatUuid(random.bytes(16)), timeMs, region, ownerId }),
    );
    this.#enqueue(served.principal.accountId, text, isChange);
  }

  #enqueue(accountId: string, text: string, isChange: boolean): void {
    const { clock } = this.#reports.context;
    // Cap each account's queued events, so that its flood cannot crowd out other accounts.
    // Configuration changes get the higher cap, `overhead`, so that a flood cannot hide them.
    if (!this.#quota.fits(accountId, text.length, isChange ? 'overhead' : 'share')) {
      this.#droppedEvents += 1;
      this.#reports.count('audit-trail', 'dropped');
      return;
    }
    this.#waiting.push({ accountId, text });
    this.#quota.add(accountId, text.length);
    this.#dueMs =
      isChange || this.#quota.used > FILE_LENGTH
        ? 0
        : Math.min(this.#dueMs, clock.monotonicMs() + this.#intervalMs);
  }

  /**
   * Writes the buffered audit events if they are due or the gateway is stopping (`isLast`). If a
   * test of the audit trail was requested, also reports that this gateway can write it.
   */
  async flush(signal: AbortSignal, isLast = false): Promise<void> {
    const { count, logger } = this.#reports;
    const settings = this.#documents.settings.all().get(TRAIL_NAME) ?? this.#settings;
    if (settings === null) return;
    this.#settings = settings;
    if (!isLast) await this.#claimOutbox();
    const isDue = this.#isDue(isLast);
    const isProbed = this.#probe() > (this.#chain?.probe ?? 0);
    if (!isDue && !isProbed && !(isLast && this.#chain !== null)) return;
    try {
      const chain = await this.#chainOf(settings);
      if (isDue) await this.#deliver(chain, settings, signal);
      if (this.#claimed !== null) await this.#documents.outbox.remove(this.#claimed);
      this.#claimed = null;
      const probe = this.#probe();
      await this.#anchor({ ...chain, probe }, chain.end, isLast);
      chain.probe = probe;
    } catch (error) {
      this.#dueMs = 0;
      count('audit-trail', 'failed');
      logger.warn(
        { events: this.#waiting.length, reason: reasonOf(error, this.#reports) },
        'cannot deliver audit events',
      );
    }
  }

  #isDue(isLast: boolean): boolean {
    const { clock } = this.#reports.context;
    if (this.#claimed !== null) return true;
    return this.#waiting.length > 0 && (isLast || clock.monotonicMs() >= this.#dueMs);
  }

  async #claimOutbox(): Promise<void> {
    const { context, count } = this.#reports;
    // Claim no more events from the cluster-wide queue while we still hold undelivered ones. If our
    // writes are failing, another gateway can then take them.
    if (this.#claimed !== null || this.#chain?.unsent != null) return;
    this.#claimed = await this.#documents.outbox.claim(context.clock.wallMs());
    if (this.#claimed === null) return;
    const { calls, droppedEvents } = this.#claimed;
    this.#droppedEvents += droppedEvents;
    if (droppedEvents > 0) count('audit-trail', 'dropped', droppedEvents);
    for (const call of calls) {
      const event = privilegedEvent({ ...call, region: context.region });
      this.#enqueue(NO_ACCOUNT, JSON.stringify(event), true);
    }
  }

  async #deliver(chain: Chain, settings: TrailSettings, signal: AbortSignal): Promise<void> {
    this.#dueMs = Infinity;
    for (let left = this.#waiting.length; left > 0;) {
      chain.unsent ??= this.#nextFile(chain);
      const { end, records, droppedEvents } = chain.unsent;
      // Save the audit file's hash in the cluster metadata before delivering the file. In the other
      // order, a crash could leave a file with no saved hash, which would look forged.
      await this.#anchor(chain, end, false);
      await this.#send(settings, chain.id, chain.unsent, signal);
      this.#reports.count('audit-trail', 'delivered');
      for (const { accountId, text } of this.#waiting.splice(0, records)) {
        this.#quota.add(accountId, -text.length);
      }
      this.#droppedEvents -= droppedEvents;
      [chain.end, chain.unsent, chain.probe, left] = [end, null, this.#probe(), left - records];
    }
  }

  #probe(): number {
    return this.#documents.settings.all().get(TRAIL_NAME)?.probe ?? 0;
  }

  async #chainOf({ trailId }: TrailSettings): Promise<Chain> {
    if (this.#chain?.trailId === trailId) return this.#chain;
    if (this.#chain !== null) await this.#anchor(this.#chain, this.#chain.end, true);
    const { anchors } = this.#documents;
    const oldest = [...anchors.all()]
      .sort(([, a], [, b]) => b.timeMs - a.timeMs)
      .slice(ANCHORS_MAX);
    for (const [id] of oldest) await anchors.update(id, () => null);
    const { nodeId, context } = this.#reports;
    this.#chain = {
      id: `${nodeId}-${context.random.bytes(6).toString('hex')}`,
      trailId,
      end: { ...EMPTY_CHAIN, timeMs: context.clock.wallMs() },
      probe: 0,
      unsent: null,
    };
    return this.#chain;
  }

  #nextFile({ id, end }: Chain): NonNullable<Chain['unsent']> {
    let length = 0;
    const records =
      this.#waiting.findIndex(({ text }) => (length += text.length) > FILE_LENGTH) + 1 ||
      this.#waiting.length;
    const droppedEvents = this.#droppedEvents;
    const file = nextTrailFile(
      { id, previous: end, droppedEvents },
      this.#waiting.slice(0, records).map(({ text }) => text),
      this.#reports.context.clock.wallMs(),
    );
    return { ...file, records, droppedEvents };
  }

  async #anchor({ id, trailId, probe }: Chain, end: ChainEnd, isClosed: boolean): Promise<void> {
    await this.#documents.anchors.update(id, () => ({ ...end, trailId, isClosed, probe }));
  }

  async #send(
    { destination }: TrailSettings,
    chainId: string,
    { text, end }: TrailFile,
    signal: AbortSignal,
  ): Promise<void> {
    const { context } = this.#reports;
    const id = `${chainId}-${String(end.length).padStart(10, '0')}`;
    const day = new Date(end.timeMs).toISOString().slice(0, 10).replaceAll('-', '/');
    if ('bucket' in destination) {
      await deliverToChosen(
        destination.bucket,
        `audit-trail/${context.region}/${day}/${id}.json.gz`,
        await gzip(text),
        context,
        signal,
      );
    } else if ('directory' in destination) {
      // Never write into this server's data directories. The destination may have been configured
      // through a server with other data paths, or under release 1.0, which had no such check.
      if (this.#reports.isReservedPath?.(destination.directory) === true)
        throw invalidArgument(`${destination.directory} is reserved for the data of this server`);
      await this.#reports.files.mkdir(join(destination.directory, day), {
        recursive: true,
        mode: 0o700,
      });
      writeDurably(this.#reports.files, join(destination.directory, day, `${id}.json`), text);
    } else {
      const target = context.targets.records.all().get(destination.target);
      if (target === undefined) throw new StoreError('NOT_FOUND', destination);
      await context.targets.publish(destination.target, target, { id, key: chainId, body: text });
    }
  }
}

/** True if the trail records the request. As in CloudTrail, bad signatures are not events. */
function isWanted(served: ServedRequest, { dataEvents }: TrailSettings): boolean {
  if (served.operation === 'Unknown' || served.operation === 'Preflight') return false;
  // Skip successful admin reads: an open console polls the status all day.
  const { service, errorCode } = served.notes;
  if (service === 'admin' && isReadOnly(served) && errorCode === undefined) return false;
  if (isTrailProbe(served.operation, errorCode)) return false;
  return (
    !isDataEvent(served) || dataEvents === 'all' || (dataEvents === 'writes' && !isReadOnly(served))
  );
}
