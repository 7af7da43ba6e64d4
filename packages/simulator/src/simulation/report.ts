import type { Plan } from '../plan';
import { formatTime } from '../recorder';
import type { TimedOutcome } from './worker';

const TIMELINE_TAIL = 40;
const SHOWN_STEPS_MAX = 40;
/** Matches the timeline lines that a failure report shows in addition to the last few. */
const STORY = /^\S+ (fault|operator|phase) /;

/** One line about a run. */
export function describeRun({ seed, topology, steps }: Plan, outcome: TimedOutcome): string {
  const { violation, traceHash, simulatedMs, eventCount, cpuMs } = outcome;
  const layout = topology.regions.map(({ zones }) => zones.join('')).join('+');
  const verdict = violation === null ? 'ok' : `FAILED ${violation.property}: ${violation.rule}`;
  const cost = `${formatTime(simulatedMs)} in ${(cpuMs / 1_000).toFixed(1)} s, ${eventCount} events`;
  return `seed ${seed} (${layout}, ${steps.length} steps, ${cost}, trace ${traceHash}) ${verdict}`;
}

/** Describes a failed run: its schedule, its faults and operator actions, and its last events. */
export function describeFailure({ steps }: Plan, { timeline, violation }: TimedOutcome): string[] {
  const schedule = steps.map(({ atMs, action }) => `  +${formatTime(atMs)} ${action}`);
  const story = timeline.slice(0, -TIMELINE_TAIL).filter((line) => STORY.test(line));
  return [
    `schedule of ${steps.length} steps:`,
    ...(steps.length > SHOWN_STEPS_MAX ? ['  …'] : []),
    ...schedule.slice(-SHOWN_STEPS_MAX),
    'timeline:',
    ...[...story.slice(-TIMELINE_TAIL), '…', ...timeline.slice(-TIMELINE_TAIL)].map(
      (line) => `  ${line}`,
    ),
    violation?.detail ?? '',
  ];
}

export class Totals {
  failedCount = 0;
  cpuMs = 0;
  #count = 0;
  #simulatedMs = 0;
  readonly #coverage = new Map<string, { seeds: number; hits: number }>();

  add({ violation, cpuMs, simulatedMs, coverage }: TimedOutcome): void {
    this.#count += 1;
    this.failedCount += violation === null ? 0 : 1;
    this.cpuMs += cpuMs;
    this.#simulatedMs += simulatedMs;
    for (const [counter, count] of coverage) {
      const { seeds = 0, hits = 0 } = this.#coverage.get(counter) ?? {};
      this.#coverage.set(counter, { seeds: seeds + 1, hits: hits + count });
    }
  }

  /** A table of the coverage counters: in how many seeds, and how often, each was reached. */
  coverage(): string[] {
    const rows = [...this.#coverage].sort(([a], [b]) => a.localeCompare(b));
    return [
      ' seeds     hits',
      ...rows.map(
        ([counter, { seeds, hits }]) =>
          `${String(seeds).padStart(6)} ${String(hits).padStart(8)} ${counter}`,
      ),
    ];
  }

  summary(): string {
    const [hours, minutes] = [this.#simulatedMs / 3_600_000, this.cpuMs / 60_000];
    return (
      `seeds: ${this.#count - this.failedCount} passed, ${this.failedCount} failed; ` +
      `${hours.toFixed(1)} simulated hours in ${minutes.toFixed(1)} CPU minutes ` +
      `(${(hours / minutes).toFixed(2)} for each); ${this.#coverage.size} coverage counters reached`
    );
  }
}
