import { createHash } from 'node:crypto';

import type { MetadataClient } from '@azimuth/cluster-client';
import type { Clock, Logger } from '@azimuth/common';

import { Lease, RENEW_INTERVAL_MS, RENEW_TIMEOUT_MS } from './lease';
import type { Candidate } from './lease';

/** A worker whose lease was not renewed for this time is dead. Less than the time of a lease. */
const SILENCE_MS = 2.25 * RENEW_INTERVAL_MS;

/** An owner costs one hash for each worker, so the answers are kept. */
const KNOWN_PARTITIONS_MAX = 20_000;

interface Sighting {
  readonly expiresMs: number;
  /** When we first saw this time, on our monotonic clock. */
  readonly sinceMs: number;
}

/**
 * The live workers that share a job, and the partitions of each. Every worker has a lease of its
 * own and sees those of the others. All of them compute the same owner for a partition (rendezvous
 * hashing), so the partitions of a dead worker spread over the others, and no other one moves.
 *
 * For a moment, two workers can both believe that they own a partition. They then do the same work
 * twice, which changes nothing.
 *
 * @see Thaler and Ravishankar, "Using name-based mappings to increase hit rates", 1998
 */
export class WorkerGroup {
  readonly #metadata: MetadataClient;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #self: string;
  readonly #prefix: string;
  readonly #lease: Lease;
  #sightings: ReadonlyMap<string, Sighting> = new Map();
  #members: readonly string[] = [];
  readonly #isOurs = new Map<string, boolean>();

  /** `name` is that of the job. */
  constructor(options: Candidate & { readonly nodeId: string }) {
    this.#metadata = options.metadata;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#self = options.nodeId;
    this.#prefix = `${options.name}/`;
    const { nodeId: holder } = options;
    this.#lease = new Lease({ ...options, name: this.#prefix + holder, holder });
  }

  /** Number of live workers, at least 1. */
  get size(): number {
    return Math.max(1, this.#members.length);
  }

  /** True while this worker holds its lease. */
  get isMember(): boolean {
    return this.#lease.isHeld;
  }

  /** See `Lease.leaderNowMs`. */
  get leaderNowMs(): number {
    return this.#lease.leaderNowMs;
  }

  /** See `Lease.trustedNowMs`. */
  get trustedNowMs(): number {
    return this.#lease.trustedNowMs;
  }

  owns(partitionId: string): boolean {
    if (!this.isMember) return false;
    if (this.#isOurs.size >= KNOWN_PARTITIONS_MAX) this.#isOurs.clear();
    const isOurs =
      this.#isOurs.get(partitionId) ?? ownerOf(partitionId, this.#members) === this.#self;
    this.#isOurs.set(partitionId, isOurs);
    return isOurs;
  }

  /** Renews our lease and looks for the other workers. Returns true when the group has changed. */
  async renew(signal: AbortSignal): Promise<boolean> {
    await this.#lease.renew(signal);
    try {
      const options = { signal, timeoutMs: RENEW_TIMEOUT_MS };
      const leases = await this.#metadata.queryRoot(
        'ListLeases',
        { prefix: this.#prefix },
        options,
      );
      const nowMs = this.#clock.monotonicMs();
      const seen = leases.map(({ holder, expiresMs }): [string, Sighting] => {
        const before = this.#sightings.get(holder);
        return [holder, before?.expiresMs === expiresMs ? before : { expiresMs, sinceMs: nowMs }];
      });
      this.#sightings = new Map(seen);
    } catch (error) {
      this.#logger.debug({ error }, 'cannot list the workers');
    }
    return this.#count();
  }

  #count(): boolean {
    const nowMs = this.#clock.monotonicMs();
    const members = [...this.#sightings]
      .filter(([holder, { sinceMs }]) => holder === this.#self || nowMs - sinceMs < SILENCE_MS)
      .map(([holder]) => holder)
      .sort();
    if (members.join() === this.#members.join()) return false;
    this.#members = members;
    this.#isOurs.clear();
    this.#logger.info({ workers: members }, 'the workers have changed');
    return true;
  }
}

/** The member with the greatest hash for the partition; null without members. */
function ownerOf(partitionId: string, members: readonly string[]): string | null {
  let owner: string | null = null;
  let greatest = '';
  for (const member of members) {
    const hash = createHash('sha256').update(`${member}\n${partitionId}`).digest('hex');
    if (hash > greatest) [owner, greatest] = [member, hash];
  }
  return owner;
}
