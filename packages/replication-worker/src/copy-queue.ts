import { required } from '@azimuth/common';
import type { VersionEvent, VersionEventKind } from '@azimuth/records';

/** All other events ask for no copy. The removal of a version is one of them. */
const COPIED_EVENTS: ReadonlySet<VersionEventKind> = new Set([
  'created',
  'marker-created',
  'tags-changed',
  'acl-changed',
  'lock-changed',
  'copy-requested',
]);

/** A version whose copy has to be brought up to date. */
export interface CopyTask {
  /** The index group of the key. */
  readonly group: string;
  readonly key: string;
  readonly versionId: string;
  readonly sequence: number;
  /** Positions of the events that ask for it. */
  readonly positions: readonly number[];
  /** Time of the first of these events. */
  readonly sinceMs: number;
  /** True when the first of these events is the write of its bytes. */
  readonly isNew: boolean;
  /** How often it has been tried without success. */
  readonly attempts: number;
}

interface OpenTask extends CopyTask {
  readonly positions: number[];
  attempts: number;
  state: 'waiting' | 'running' | 'postponed';
}

/** The events of one index group that are not all handled, oldest first. */
interface OpenEvents {
  readonly events: VersionEvent[];
  /** Positions of handled events behind an event that is not handled. */
  readonly done: Set<number>;
  /** Position of the next event to come. */
  next: number;
}

/**
 * Decides which versions a replication stream copies next. Pure: the caller copies them and says
 * how it went.
 *
 * Q1 The versions of a key are copied in the order of their events, one after the other. Different
 *    keys are independent.
 * Q2 Several events of a version cause one copy, unless the copy has already begun: its state may
 *    have been read before the later event.
 * Q3 The position of an index group is that of its first event that is not handled. So no event is
 *    lost with this process.
 * Q4 In each index group, the events since that position are limited. One version that cannot be
 *    copied does not stop others until then.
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
  hasRoom(group: string): boolean {
    return (this.#groups.get(group)?.events.length ?? 0) < this.#eventsMax;
  }

  /** Takes the next events of an index group. */
  add(group: string, events: readonly VersionEvent[]): void {
    const open = this.#groups.get(group) ?? { events: [], done: new Set(), next: 0 };
    this.#groups.set(group, open);
    for (const event of events) {
      open.events.push(event);
      open.next = event.position + 1;
      if (COPIED_EVENTS.has(event.event) && !event.isMoved) this.#ask(group, event);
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

  /** The copy of the version is up to date, or never will be. */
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

  /** The version cannot be copied now. It and its key wait until `resume`. */
  postpone(task: CopyTask): void {
    const open = task as OpenTask;
    open.state = 'postponed';
    open.attempts += 1;
  }

  resume(task: CopyTask): void {
    (task as OpenTask).state = 'waiting';
    this.#ready.push(task as OpenTask);
  }

  /** Every event of the index group before this position is handled; null before the first event. */
  position(group: string): number | null {
    const open = this.#groups.get(group);
    return open === undefined ? null : (open.events[0]?.position ?? open.next);
  }

  /** All tasks that are not finished. */
  tasks(): readonly CopyTask[] {
    return [...this.#keys.values()].flat();
  }

  #ask(group: string, event: VersionEvent): void {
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

/** Removes the handled events at the beginning. */
function settle({ events, done }: OpenEvents): void {
  let count = 0;
  while (count < events.length && done.delete(events[count]?.position ?? 0)) count += 1;
  if (count > 0) events.splice(0, count);
}
