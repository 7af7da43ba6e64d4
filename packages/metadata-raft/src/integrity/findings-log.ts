import type { Clock } from '@azimuth/common';
import type { Finding } from '@azimuth/raft';
import type { MetadataFinding } from '@azimuth/records';

const FINDINGS_MAX = 50;
/** Minimum time between rebuilds of a replica. If it diverges sooner, rebuilding does not help. */
const REBUILD_INTERVAL_MS = 10 * 60_000;

/** Records corruption found by this process. Precautionary rebuilds are listed, not counted. */
export class FindingsLog {
  readonly #clock: Clock;
  readonly #counts = new Map<Finding['problem'], number>();
  readonly #rebuiltMs = new Map<string, number>();
  #findings: MetadataFinding[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The most recent corruption reports, newest last. */
  get list(): readonly MetadataFinding[] {
    return this.#findings;
  }

  count(problem: Finding['problem']): number {
    return this.#counts.get(problem) ?? 0;
  }

  add(finding: Finding): void {
    const entry = { ...finding, foundMs: Math.floor(this.#clock.wallMs()) };
    this.#findings = [...this.#findings, entry].slice(-FINDINGS_MAX);
    if (finding.isPrecaution === true) return;
    this.#counts.set(finding.problem, this.count(finding.problem) + 1);
  }

  /** Rate-limits rebuilding a Raft replica from peers. A true result counts as a rebuild. */
  mayRebuild(group: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    const lastMs = this.#rebuiltMs.get(group);
    if (lastMs !== undefined && nowMs - lastMs < REBUILD_INTERVAL_MS) return false;
    this.#rebuiltMs.set(group, nowMs);
    return true;
  }
}
