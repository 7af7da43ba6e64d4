import { seededRandom } from '@azimuth/common';
import type { Random } from '@azimuth/common';
import type { VersionEvent } from '@azimuth/records';

import { CopyQueue } from '../src/copy-queue';
import type { CopyTask } from '../src/copy-queue';

const EVENTS_MAX = 40;
const GROUPS = ['index-0', 'index-1'];

interface SeenEvent {
  readonly group: string;
  readonly event: VersionEvent;
  /** True once the event is covered by a copy that began after it. */
  isHandled: boolean;
}

/** Drives a queue with random events and outcomes, and checks its promises after every step. */
class QueueStory {
  readonly queue = new CopyQueue(EVENTS_MAX);
  readonly #random: Random;
  readonly #seen: SeenEvent[] = [];
  readonly #running = new Map<CopyTask, readonly SeenEvent[]>();
  readonly #postponed: CopyTask[] = [];
  /** Versions in the order in which their copies first began. */
  readonly #begun = new Map<string, number[]>();
  #sequence = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
  }

  step(withEvents = true): void {
    const { queue } = this;
    const choice = this.#random.below(withEvents ? 5 : 4);
    const [task] = [...this.#running.keys()].slice(this.#random.below(1 + this.#running.size));
    if (choice === 0) this.#begin();
    else if (choice === 1 && task !== undefined) this.#finish(task);
    else if (choice === 2 && task !== undefined) {
      this.#running.delete(task);
      queue.postpone(task);
      this.#postponed.push(task);
    } else if (choice === 3) {
      const resumed = this.#postponed.shift();
      if (resumed !== undefined) queue.resume(resumed);
    } else if (choice === 4) this.#addEvents();
    this.#check();
  }

  get isDone(): boolean {
    return this.#seen.every(({ isHandled }) => isHandled);
  }

  #addEvents(): void {
    const group = GROUPS[this.#random.below(GROUPS.length)]!;
    if (!this.queue.hasCapacity(group)) return;
    const ofGroup = this.#seen.filter((each) => each.group === group);
    const events = Array.from({ length: this.#random.below(6) }, (_, i) =>
      this.#makeEvent(group, ofGroup.length + i, ofGroup),
    );
    for (const event of events) {
      this.#seen.push({ group, event, isHandled: event.event === 'deleted' });
    }
    this.queue.add(group, events);
  }

  /** A new version, or another event of an earlier one. */
  #makeEvent(group: string, position: number, earlier: readonly SeenEvent[]): VersionEvent {
    const old = earlier[this.#random.below(1 + earlier.length)]?.event;
    this.#sequence += 1;
    if (old !== undefined) {
      const event = this.#random.below(4) === 0 ? 'deleted' : 'tags-changed';
      return { ...old, position, event };
    }
    const key = `${group}/${this.#random.below(4)}`;
    const sequence = this.#sequence;
    const versionId = `v${sequence}`;
    return { position, event: 'created', key, versionId, sequence, timeMs: sequence };
  }

  #begin(): void {
    const task = this.queue.start();
    if (task === null) return;
    // Q1: one version of a key at a time.
    expect([...this.#running.keys()].map(({ key }) => key)).not.toContain(task.key);
    const begun = this.#begun.get(task.key) ?? [];
    this.#begun.set(task.key, begun);
    if (!begun.includes(task.sequence)) {
      // Q1: versions begin in the order in which they were created.
      expect(task.sequence).toBeGreaterThan(begun.at(-1) ?? 0);
      begun.push(task.sequence);
    }
    const handles = this.#seen.filter(
      ({ event }) => event.sequence === task.sequence && event.key === task.key,
    );
    this.#running.set(task, handles);
  }

  #finish(task: CopyTask): void {
    for (const seen of this.#running.get(task)!) seen.isHandled = true;
    this.#running.delete(task);
    this.queue.finish(task);
  }

  #check(): void {
    for (const group of GROUPS) {
      const ofGroup = this.#seen.filter((each) => each.group === group);
      const first = ofGroup.findIndex(({ isHandled }) => !isHandled);
      const expected = first === -1 ? ofGroup.length : first;
      const position = this.queue.position(group) ?? 0;
      // Q3, and Q4: one read may go over the limit, by its own size.
      const isKept = position <= expected && ofGroup.length - position < EVENTS_MAX + 6;
      if (!isKept) throw new Error(`${group} is at ${position}, not at ${expected}`);
    }
  }
}

describe('the queue of a replication stream', () => {
  it.each(Array.from({ length: 30 }, (_, seed) => seed))(
    'keeps the order of each key, and passes no event that is not handled, seed %i',
    (seed) => {
      const story = new QueueStory(seed);
      for (let step = 0; step < 200; step += 1) story.step();
      for (let step = 0; step < 5_000 && story.queue.tasks().length > 0; step += 1) {
        story.step(false);
      }
      expect(story.queue.tasks()).toEqual([]);
      expect(story.isDone).toBe(true);
      expect(story.queue.start()).toBeNull();
    },
  );

  it('copies a version once for several events that wait', () => {
    const queue = new CopyQueue(10);
    const event = { key: 'a', versionId: 'v', sequence: 1, timeMs: 5 };
    queue.add('g', [
      { ...event, position: 7, event: 'created' },
      { ...event, position: 8, event: 'tags-changed' },
    ]);
    const task = queue.start()!;
    expect(task.positions).toEqual([7, 8]);
    // This event arrives too late for the running copy.
    queue.add('g', [{ ...event, position: 9, event: 'acl-changed' }]);
    expect(queue.start()).toBeNull();
    queue.finish(task);
    expect(queue.position('g')).toBe(9);
    expect(queue.start()!.positions).toEqual([9]);
  });
});
