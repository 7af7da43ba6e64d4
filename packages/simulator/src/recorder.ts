import { createHash } from 'node:crypto';

import type { Clock } from '@azimuth/common';

import type { Property } from './action';

/** A violation of a checked property, which fails the run. */
export interface Violation {
  readonly property: Property;
  readonly rule: string;
  readonly detail: string;
  readonly atMs: number;
}

/** How many of the latest timeline lines are always kept, which bounds a long soak's memory. */
const LINES_MAX = 50_000;

/** Records what happens in a run: its timeline, its coverage counters and its first violation. */
export class Recorder {
  readonly coverage = new Map<string, number>();
  readonly timeline: string[] = [];
  readonly violated: Promise<Violation>;
  #resolve: (violation: Violation) => void = () => undefined;
  #isViolated = false;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #hash = createHash('sha256');

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.violated = new Promise((resolve) => (this.#resolve = resolve));
  }

  readonly note = (actor: string, text: string): void => {
    if (this.#isViolated) return;
    const line = `${formatTime(this.#clock.monotonicMs())} ${actor.padEnd(18)} ${text}`;
    this.#hash.update(line);
    if (this.timeline.push(line) > 2 * LINES_MAX) this.timeline.splice(0, LINES_MAX);
  };

  readonly cover = (counter: string): void => {
    this.coverage.set(counter, (this.coverage.get(counter) ?? 0) + 1);
  };

  readonly violate = (property: Property, rule: string, detail: string): void => {
    this.note('VIOLATION', `${property}: ${rule}`);
    this.#isViolated = true;
    this.#resolve({ property, rule, detail, atMs: this.#clock.monotonicMs() });
  };

  /** Fails the run for an exception that nothing should have thrown. */
  readonly crash = (where: string, error: unknown): void => {
    const { message = String(error), stack = message } = Object(error) as Partial<Error>;
    const summary = message
      .replace(/\w*\d\w*/g, 'N')
      .replace(/\n.*/s, '')
      .slice(0, 100);
    this.violate('safety', `${where} throws: ${summary}`, stack);
  };

  /** Hashes the simulation's timeline so far, followed by `more`. */
  digest(more: string): string {
    return this.#hash.copy().update(more).digest('hex').slice(0, 16);
  }
}

/** Formats milliseconds as H:MM:SS.mmm. */
export function formatTime(timeMs: number): string {
  return `${Math.floor(timeMs / 3_600_000)}${new Date(timeMs).toISOString().slice(13, 23)}`;
}
