import type { Clock } from '@azimuth/common';

import type { Region, Server } from './deployment';

/**
 * How a disruption affects its servers.
 * - `down`: they do not serve at all: stopped, crashed, stalled or isolated.
 * - `impaired`: they may serve in part: a slow or full disk, a one-way partition, a wrong clock.
 * - `damaged`: they have lost data. It ends only when the repair is known to be complete.
 */
export type Effect = 'down' | 'impaired' | 'damaged';

/** A fault or an operator action that affects some servers for some time. */
export interface Disruption {
  readonly cause: string;
  readonly effect: Effect;
  readonly servers: readonly Server[];
  readonly fromMs: number;
  /** When the disruption ended; Infinity while it lasts. */
  untilMs: number;
}

/** After a disruption ends, its servers have this long to start, rejoin and catch up. */
export const RECOVERY_MS = 30_000;
const ZONES_MIN = 3;

/** The ground truth of all disruptions of a run, independent of what the servers report. */
export class Disruptions {
  readonly corruptFiles = new Set<{ readonly server: Server; readonly path: string }>();
  readonly #clock: Clock;
  readonly #staysWithinPromise: boolean;
  readonly #all: Disruption[] = [];
  readonly #reserved = new Set<Region>();

  /** @param staysWithinPromise true for a run that disrupts only one zone at a time */
  constructor(clock: Clock, staysWithinPromise: boolean) {
    this.#clock = clock;
    this.#staysWithinPromise = staysWithinPromise;
  }

  /** Records a disruption. Returns the function that records its end. */
  begin(cause: string, effect: Effect, servers: readonly Server[]): () => void {
    const fromMs = this.#clock.monotonicMs();
    const disruption = { cause, effect, servers: [...servers], fromMs, untilMs: Infinity };
    this.#all.push(disruption);
    return () => {
      disruption.untilMs = Math.min(disruption.untilMs, this.#clock.monotonicMs());
    };
  }

  /** Runs `work` with the exclusive right to disrupt a region. Skips it if that right is taken. */
  async reserve(region: Region, work: () => Promise<void>): Promise<void> {
    if (this.#reserved.has(region)) return;
    this.#reserved.add(region);
    await work().finally(() => this.#reserved.delete(region));
  }

  /** The disruptions of a region that overlap a period. Default: those that last now. */
  during(region: Region, fromMs = this.#clock.monotonicMs(), toMs = fromMs): readonly Disruption[] {
    return this.#all.filter(
      (each) =>
        each.fromMs <= toMs &&
        each.untilMs > fromMs &&
        each.servers.some((server) => server.region === region),
    );
  }

  /** True if the region had to stay available: at most one of three zones was affected. */
  isWithinPromise(region: Region, fromMs: number, toMs: number): boolean {
    return tolerates(region, serversOf(this.during(region, fromMs - RECOVERY_MS, toMs)));
  }

  /**
   * True if these servers of one region may be disrupted now: none is already down, redundancy
   * covers any data loss, and no second zone is hit in a run that allows only one at a time.
   */
  allows(effect: Effect, servers: readonly Server[]): boolean {
    const region = servers[0]?.region;
    return (
      region !== undefined && !this.#reserved.has(region) && this.fits(region, effect, servers)
    );
  }

  /** False if disrupting `servers` alone would hit more zones than this run allows at once. */
  canEverAllow(region: Region, servers: readonly Server[]): boolean {
    return !this.#staysWithinPromise || tolerates(region, servers);
  }

  /** Like `allows`, but for a caller that holds the exclusive right to disrupt the region. */
  fits(region: Region, effect: Effect, servers: readonly Server[]): boolean {
    const now = (wanted: Effect): Server[] =>
      serversOf(this.during(region).filter((each) => each.effect === wanted));
    if (now('down').some((server) => servers.includes(server))) return false;
    if (effect === 'damaged' && !tolerates(region, [...now('damaged'), ...servers])) return false;
    if (!this.#staysWithinPromise) return true;
    const nowMs = this.#clock.monotonicMs();
    return tolerates(region, [
      ...serversOf(this.during(region, nowMs - RECOVERY_MS, nowMs)),
      ...servers,
    ]);
  }
}

function serversOf(disruptions: readonly Disruption[]): Server[] {
  return disruptions.flatMap(({ servers }) => servers);
}

function tolerates(region: Region, disrupted: readonly Server[]): boolean {
  const zoneCount = (servers: readonly Server[]): number =>
    new Set(servers.filter((server) => server.region === region).map(({ zone }) => zone)).size;
  return zoneCount(disrupted) <= (zoneCount(region.servers) >= ZONES_MIN ? 1 : 0);
}
