import { FairShareQuota, required, StoreError } from '@azimuth/common';
import {
  decodeRecord,
  DETAILED_CONSUMER,
  encodeRecord,
  SERIALS_PER_RECOVERY,
} from '@azimuth/records';
import type {
  EventDetails,
  EventLogFilter,
  EventLogSummary,
  IndexCommands,
  NoticeKind,
  VersionEvent,
  VersionEventKind,
  VersionHead,
} from '@azimuth/records';

import { LIFECYCLE } from '../command-context';
import type { CommandContext } from '../command-context';
import type { Counters } from '../counters';
import type { CheckedStore } from '../engine/checked-store';
import { BUCKET_ID_BYTES, bucketBytes, plainKey } from './record-keys';
import type { KeyAddress } from './versions/version-store';

/** Granularity at which event sizes count towards the size limit of the event logs. */
const UNIT_BYTES = 256;
const DEFAULT_LIMITS: EventLogLimits = { perBucket: 1_000_000, perGroup: 10_000_000 };
export const CONSUMERS_MAX = 32;
/** Maximum events that one command deletes when a consumer advances, to keep its apply short. */
const REMOVED_PER_ADVANCE_MAX = 1_000;
const EMPTY_LOG = { first: 0, next: 0, units: 0, consumers: new Map<string, number>() };

/** Retention limits for the event logs of one index group. */
export interface EventLogLimits {
  /** Maximum number of events in one bucket's log. */
  readonly perBucket: number;
  /** Maximum total size of an index group's event logs, in units of `UNIT_BYTES`. */
  readonly perGroup: number;
}

type NoticeFacts = Partial<Pick<EventDetails, 'uploadId' | 'partNumber' | 'sizeBytes' | 'etag'>>;
type StoredLog = [first: number, next: number, [string, number][], owner: string, units: number];
type StoredEvent = [
  event: VersionEventKind,
  key: string,
  versionId: string,
  sequence: number,
  timeMs: number,
  cause?: 'lifecycle' | null,
  details?: EventDetails,
];
type EventLeftover = IndexCommands['SetEventConsumer']['result'];

interface BucketLog {
  /** The account whose limit on stored event bytes applies to this log. */
  readonly owner: string;
  /** Position of the oldest event in the log. */
  readonly first: number;
  readonly next: number;
  /** Approximate total size of the events, in multiples of `UNIT_BYTES`. */
  readonly units: number;
  /** For each consumer, the position of the first event that it has not handled yet. */
  readonly consumers: ReadonlyMap<string, number>;
}

/**
 * The changes to the versions of a bucket, in order, for all registered consumers.
 *
 * E1 An event is written atomically with its change. A bucket without consumers has no log.
 * E2 Positions have no gaps. An event is removed once every consumer has passed it.
 * E3 Events are limited in number per bucket and in size per account, so that a stopped consumer
 *    cannot fill the volume. At a limit, a growing log drops its oldest events. A consumer whose
 *    position is before `first` has missed events and must rescan the whole bucket.
 * E4 Each disaster recovery adds an offset to the positions that consumers see, but not to stored
 *    ones. So a position saved before the recovery cannot skip events written after it.
 */
export class EventLog {
  readonly #records: CheckedStore;
  readonly #counters: Pick<Counters, 'recoveryEpoch'>;
  readonly #limits: EventLogLimits;
  readonly #logs = new Map<string, BucketLog>();
  /** The ids of `#logs` in order; null after a change. Consumers list the logs all the time. */
  #sortedIds: readonly string[] | null = null;
  /** Divides the index group's event log capacity among accounts. */
  readonly #quota: FairShareQuota;

  constructor(records: CheckedStore, counters: Counters, limits = DEFAULT_LIMITS) {
    this.#records = records;
    this.#counters = counters;
    this.#limits = limits;
    this.#quota = new FairShareQuota(limits.perGroup);
  }

  /** Added to event positions. Each disaster recovery raises it to skip any lost ones (E4). */
  get #jump(): number {
    return this.#counters.recoveryEpoch * SERIALS_PER_RECOVERY;
  }

  /** Caches the state of each bucket's event log, so that appending needs no disk read. */
  async load(): Promise<void> {
    this.#logs.clear();
    this.#sortedIds = null;
    this.#quota.clear();
    const keys = { from: Buffer.from('f', 'latin1'), to: Buffer.from('g', 'latin1') };
    await this.#records.readAll(keys, (key, content) => {
      const [first, next, consumers, owner, units] = decodeRecord(content) as StoredLog;
      const log = { owner, first, next, units, consumers: new Map(consumers) };
      this.#logs.set(key.toString('hex', 1), log);
      this.#quota.add(owner, units);
      this.#sortedIds = null;
    });
  }

  append(
    event: VersionEventKind,
    at: KeyAddress,
    head: VersionHead,
    context: CommandContext,
  ): void {
    const log = this.#logs.get(at.bucketId);
    if (log === undefined || log.consumers.size === 0) return;
    const fields: unknown[] = [event, at.key, head.versionId, head.sequence, context.nowMs];
    const cause = context.actor === LIFECYCLE ? LIFECYCLE.name : null;
    if (isNotified(log)) fields.push(cause, detailsOf(event, head, context));
    else if (cause !== null) fields.push(cause);
    this.#add(at, log, fields);
  }

  /** Records an event that changes no version, if the bucket has notifications. */
  notice(event: NoticeKind, at: KeyAddress, facts: NoticeFacts, context: CommandContext): void {
    const log = this.#logs.get(at.bucketId);
    if (log === undefined || !isNotified(log)) return;
    const { index: logIndex, nowMs, request } = context;
    const details = { logIndex, sizeBytes: 0, etag: '', storageClass: '', request, ...facts };
    this.#add(at, log, [event, at.key, '', 0, nowMs, null, details satisfies EventDetails]);
  }

  #add(at: KeyAddress, log: BucketLog, fields: readonly unknown[]): void {
    const content = encodeRecord(fields);
    this.#records.put(eventKey(at.bucketId, log.next), content);
    const size = log.next - log.first;
    const units = Math.ceil(content.length / UNIT_BYTES);
    const excess = this.#quota.fits(log.owner, units) ? size + 1 - this.#limits.perBucket : size;
    const grown = { ...log, next: log.next + 1, units: log.units + units };
    this.#write(at.bucketId, grown, units + 1, excess);
  }

  /**
   * Registers a consumer for all events from now on, or removes it. After the last consumer has
   * left, each call removes a part of the log: repeat it until `leftover` is 0.
   *
   * @throws StoreError INVALID_ARGUMENT when the bucket has `CONSUMERS_MAX` consumers.
   */
  setConsumer(args: IndexCommands['SetEventConsumer']['args']): EventLeftover {
    const { bucketId, consumer, isActive, owner = bucketId } = args;
    const log = this.#logs.get(bucketId) ?? { owner, ...EMPTY_LOG };
    const consumers = new Map(log.consumers);
    if (!isActive) consumers.delete(consumer);
    else if (!consumers.has(consumer)) {
      if (consumers.size >= CONSUMERS_MAX) {
        throw new StoreError('INVALID_ARGUMENT', { limit: 'event consumers of the bucket' });
      }
      consumers.set(consumer, log.next);
    }
    return this.#write(bucketId, { ...log, consumers });
  }

  /**
   * Records that the consumer has handled all events before `position`. It never moves back.
   *
   * @throws StoreError NOT_FOUND for an unknown consumer; INVALID_ARGUMENT beyond the log's end
   */
  advance(args: IndexCommands['AdvanceEventConsumer']['args']): { readonly next: number } {
    const { bucketId, consumer } = args;
    const position = args.position - this.#jump;
    const log = this.#logs.get(bucketId);
    const before = log?.consumers.get(consumer);
    if (log === undefined || before === undefined) throw new StoreError('NOT_FOUND', { consumer });
    if (position > log.next) throw new StoreError('INVALID_ARGUMENT', { position });
    const consumers = new Map(log.consumers);
    consumers.set(consumer, Math.max(before, position));
    this.#write(bucketId, { ...log, consumers });
    return { next: log.next + this.#jump };
  }

  /** The size of the events that wait in the log of a bucket. */
  sizeBytes(bucketId: string): number {
    return (this.#logs.get(bucketId)?.units ?? 0) * UNIT_BYTES;
  }

  find(bucketId: string): EventLogSummary | null {
    const log = this.#logs.get(bucketId);
    return log === undefined ? null : summaryOf(bucketId, log, this.#jump);
  }

  /** Returns summaries of the buckets' event logs, by ascending bucket id, after the id `after`. */
  summaries(
    after: string | null,
    limit: number,
    filter: EventLogFilter = {},
  ): readonly EventLogSummary[] {
    const isSelected = selectorOf(filter);
    this.#sortedIds ??= [...this.#logs.keys()].sort();
    return this.#sortedIds
      .filter((bucketId) => after === null || bucketId > after)
      .filter((bucketId) => isSelected(required(this.#logs.get(bucketId), 'event log')))
      .slice(0, limit)
      .flatMap((bucketId) => this.find(bucketId) ?? []);
  }

  /** Events from `position` on, ascending. Fewer than `limit` only at the end of the log. */
  async read(bucketId: string, position: number, limit: number): Promise<readonly VersionEvent[]> {
    const jump = this.#jump;
    const from = eventKey(bucketId, Math.max(0, position - jump));
    const to = eventKey(bucketId, Number.MAX_SAFE_INTEGER);
    const page = await this.#records.readPage({ from, to }, limit);
    return page.map(([key, content]) =>
      decodeEvent(key, decodeRecord(content) as StoredEvent, jump),
    );
  }

  /**
   * Saves a log's state and deletes up to `removedMax` of its oldest events: those that all
   * consumers have handled, and the first `excess` events even if unhandled.
   */
  #write(
    bucketId: string,
    log: BucketLog,
    removedMax = REMOVED_PER_ADVANCE_MAX,
    excess = 0,
  ): EventLeftover {
    const needed = Math.min(log.next, ...log.consumers.values());
    const removable = Math.max(0, needed - log.first, excess);
    const first = log.first + Math.min(removable, removedMax);
    for (let position = log.first; position < first; position += 1) {
      this.#records.delete(eventKey(bucketId, position));
    }
    const key = plainKey('f', bucketBytes(bucketId));
    const kept = log.next - first;
    const isAbandoned = log.consumers.size === 0;
    const before = this.#logs.get(bucketId);
    const units = kept === 0 ? 0 : Math.round((log.units * kept) / (log.next - log.first));
    this.#quota.add(log.owner, units - (before?.units ?? 0));
    if (before === undefined || isAbandoned) this.#sortedIds = null;
    if (kept === 0 && isAbandoned) {
      this.#logs.delete(bucketId);
      this.#records.delete(key);
    } else {
      this.#logs.set(bucketId, { ...log, first, units });
      this.#records.putRecord(key, [first, log.next, [...log.consumers], log.owner, units]);
    }
    return { leftover: isAbandoned ? kept : 0 };
  }
}

function selectorOf({ consumerPrefix, waitingFor }: EventLogFilter): (log: BucketLog) => boolean {
  if (consumerPrefix === undefined && waitingFor === undefined) return () => true;
  const namesOf = new Map<string, Set<string>>();
  for (const [owner, name] of waitingFor ?? [])
    namesOf.set(owner, (namesOf.get(owner) ?? new Set<string>()).add(name));
  return ({ owner, first, next, consumers }) => {
    const names = namesOf.get(owner);
    if (waitingFor !== undefined && (names === undefined || first === next)) return false;
    for (const [name, position] of consumers) {
      const isWaiting = names === undefined || (position < next && names.has(name));
      if (isWaiting && name.startsWith(consumerPrefix ?? '')) return true;
    }
    return false;
  };
}

function isNotified({ consumers }: BucketLog): boolean {
  return [...consumers.keys()].some((name) => name.startsWith(DETAILED_CONSUMER));
}

function detailsOf(
  event: VersionEventKind,
  { sizeBytes, etag, storageClass, accessTier, restore, retention }: VersionHead,
  { index, request }: CommandContext,
): EventDetails {
  return {
    logIndex: index,
    sizeBytes,
    etag,
    storageClass,
    accessTier,
    restoredUntilMs: restore?.expiresMs,
    request,
    ...(event === 'lock-changed' && { retention }),
  };
}

function summaryOf(bucketId: string, log: BucketLog, jump: number): EventLogSummary {
  const consumers = [...log.consumers].map(([name, at]) => ({ name, position: at + jump }));
  return { bucketId, first: log.first + jump, next: log.next + jump, consumers };
}

function eventKey(bucketId: string, position: number): Buffer {
  const suffix = Buffer.allocUnsafe(8);
  suffix.writeBigUInt64BE(BigInt(position));
  return plainKey('e', Buffer.concat([bucketBytes(bucketId), suffix]));
}

function decodeEvent(key: Buffer, stored: StoredEvent, jump: number): VersionEvent {
  const [event, objectKey, versionId, sequence, timeMs, cause, details] = stored;
  const position = Number(key.readBigUInt64BE(1 + BUCKET_ID_BYTES)) + jump;
  return {
    position,
    event,
    key: objectKey,
    versionId,
    sequence,
    timeMs,
    ...(cause && { cause }),
    ...(details && { details }),
  };
}
