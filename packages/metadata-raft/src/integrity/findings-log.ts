import type { Clock } from '@azimuth/common';
import type { Finding } from '@azimuth/raft';
import type { MetadataFinding } from '@azimuth/records';

const FINDINGS_MAX = 50;
/**
 * When a replica differs again within this time after a rebuild, a rebuild does not solve the
 * problem.
 */
const REBUILD_INTERVAL_MS = 10 * 60_000;

/**
 * The damage that this process found. It also lists precautionary rebuilds, but does not count
 * them. It outlives the node objects, which may be closed and opened again.
 */
export class FindingsLog {
  readonly #clock: Clock;
  readonly #counts = new Map<Finding['problem'], number>();
  readonly #rebuiltMs = new Map<string, number>();
  #findings: MetadataFinding[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The last findings, newest last. */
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

  /**
   * Returns false when `group` was rebuilt a short while ago, because another rebuild would not
   * help.
   */
  mayRebuild(group: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    const lastMs = this.#rebuiltMs.get(group);
    if (lastMs !== undefined && nowMs - lastMs < REBUILD_INTERVAL_MS) return false;
    this.#rebuiltMs.set(group, nowMs);
    return true;
  }
}
