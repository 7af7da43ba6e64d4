import { required } from '@azimuth/common';
import type { VersionEvent, VersionEventKind } from '@azimuth/records';

/** The event kinds that trigger replication. Permanent version deletion does not. */
const COPIED_EVENTS: ReadonlySet<VersionEventKind> = new Set([
  'created',
  'marker-created',
  'tags-changed',
  'acl-changed',
  'lock-changed',
  'copy-requested',
]);

/** A task to replicate one object version, or changes to it, to a destination bucket. */
export interface CopyTask {
  readonly group: string;
  readonly key: string;
  readonly versionId: string;
  readonly sequence: number;
  /** Event log positions of the events that this task handles. */
  readonly positions: readonly number[];
  /** Time of the earliest change that this task replicates. */
  readonly sinceMs: number;
  /** True if this copy was triggered by the version's creation, not by a later change to it. */
  readonly isNew: boolean;
  readonly attempts: number;
}

interface OpenTask extends CopyTask {
  readonly positions: number[];
  attempts: number;
  state: 'waiting' | 'running' | 'postponed';
}

/** One index group's object change events, starting at the oldest that is not yet handled. */
interface OpenEvents {
  readonly events: VersionEvent[];
  /** Positions of events that were handled while an earlier event is still unhandled. */
  readonly done: Set<number>;
  /** Position in the bucket's event log of the next event to be queued. */
  next: number;
}

/**
 * Decides which object versions to replicate next, from logs of change events. Does no I/O.
 *
 * Q1 A key's versions are copied sequentially, in event order. Different keys are independent.
 * Q2 Several events of a version cause one copy, unless the copy has already begun: it may have
 *    read the version before the later event.
 * Q3 The cursor in each log stays at the first unhandled event, so a crash loses no event.
 * Q4 The events buffered beyond that cursor are limited. Until the limit, a version that cannot be
 *    copied blocks no others.
 */
export class CopyQueue {
  readonly #eventsMax: number;
  readonly #groups = new Map<string, OpenEvents>();
  /** The tasks of each key, oldest first. Only the first one may run. */
  readonly #keys = new Map<string, OpenTask[]>();
  /** Tasks that may begin, oldest first. */
  readonly #ready: OpenTask[] = [];

  constructor(eventsMax: number) {
    this.#eventsMax = eventsMax;
  }

  /** True when the queue takes more events of the index group. */
  hasCapacity(group: string): boolean {
    return (this.#groups.get(group)?.events.length ?? 0) < this.#eventsMax;
  }

  /** Queues the versions that an index group's next events require to be replicated. */
  add(group: string, events: readonly VersionEvent[]): void {
    const open = this.#groups.get(group) ?? { events: [], done: new Set(), next: 0 };
    this.#groups.set(group, open);
    for (const event of events) {
      open.events.push(event);
      open.next = event.position + 1;
      if (COPIED_EVENTS.has(event.event) && !event.isMoved) this.#enqueue(group, event);
      else open.done.add(event.position);
    }
    settle(open);
  }

  /** Returns the next version to copy; null when none may begin now. */
  start(): CopyTask | null {
    const task = this.#ready.shift();
    if (task === undefined) return null;
    task.state = 'running';
    return task;
  }

  /** Removes a task that has succeeded or failed permanently, and unblocks its key's next task. */
  finish(task: CopyTask): void {
    const tasks = required(this.#keys.get(task.key), 'tasks of the key');
    tasks.shift();
    const [next] = tasks;
    if (next === undefined) this.#keys.delete(task.key);
    else this.#ready.push(next);
    const open = required(this.#groups.get(task.group), 'events of the index group');
    for (const position of task.positions) open.done.add(position);
    settle(open);
  }

  /** Parks a task that cannot be copied now. Its key is blocked until `resume`. */
  postpone(task: CopyTask): void {
    const open = task as OpenTask;
    open.state = 'postponed';
    open.attempts += 1;
  }

  resume(task: CopyTask): void {
    (task as OpenTask).state = 'waiting';
    this.#ready.push(task as OpenTask);
  }

  /** The position of the first unhandled event in `group`'s event log; null before any event. */
  position(group: string): number | null {
    const open = this.#groups.get(group);
    return open === undefined ? null : (open.events[0]?.position ?? open.next);
  }

  tasks(): readonly CopyTask[] {
    return [...this.#keys.values()].flat();
  }

  #enqueue(group: string, event: VersionEvent): void {
    const { position, key, versionId, sequence, timeMs } = event;
    const tasks = this.#keys.get(key) ?? [];
    const same = tasks.find(
      (task) =>
        task.state !== 'running' && task.versionId === versionId && task.sequence === sequence,
    );
    if (same !== undefined) {
      same.positions.push(position);
      return;
    }
    const task: OpenTask = {
      group,
      key,
      versionId,
      sequence,
      positions: [position],
      sinceMs: timeMs,
      isNew: event.event === 'created',
      attempts: 0,
      state: 'waiting',
    };
    tasks.push(task);
    this.#keys.set(key, tasks);
    if (tasks.length === 1) this.#ready.push(task);
  }
}

function settle({ events, done }: OpenEvents): void {
  let count = 0;
  while (count < events.length && done.delete(events[count]?.position ?? 0)) count += 1;
  if (count > 0) events.splice(0, count);
}
