import { createHash } from 'node:crypto';

import { RENEW_INTERVAL_MS } from './lease';

/** A process's work is reassigned after this long without a renewal. Below the lease TTL. */
const RENEWAL_GAP_MS_MAX = 2.25 * RENEW_INTERVAL_MS;

/** Size limit of the cache that tells which partitions of a job this process owns. */
const KNOWN_PARTITIONS_MAX = 20_000;

interface Sighting {
  readonly expiresMs: number;
  /** When we first saw this lease expiry time, on our monotonic clock. */
  readonly sinceMs: number;
}

/**
 * Assigns a job's partitions to the live processes by rendezvous hashing. Every process computes
 * the same owners, and when one dies, only its partitions move. Pure.
 *
 * @see Thaler and Ravishankar, "Using name-based mappings to increase hit rates", 1998
 */
export class Membership {
  readonly #self: string;
  #sightings: ReadonlyMap<string, Sighting> = new Map();
  #members: readonly string[] = [];
  readonly #isOurs = new Map<string, boolean>();

  constructor(self: string) {
    this.#self = self;
  }

  get members(): readonly string[] {
    return this.#members;
  }

  owns(partitionId: string): boolean {
    if (this.#isOurs.size >= KNOWN_PARTITIONS_MAX) this.#isOurs.clear();
    const isOurs =
      this.#isOurs.get(partitionId) ?? ownerOf(partitionId, this.#members) === this.#self;
    this.#isOurs.set(partitionId, isOurs);
    return isOurs;
  }

  /** Records the leases of the processes that share the jobs. A renewal counts as a heartbeat. */
  observe(leases: readonly { holder: string; expiresMs: number }[], nowMs: number): void {
    const seen = leases.map(({ holder, expiresMs }): [string, Sighting] => {
      const before = this.#sightings.get(holder);
      return [holder, before?.expiresMs === expiresMs ? before : { expiresMs, sinceMs: nowMs }];
    });
    this.#sightings = new Map(seen);
  }

  /** Recomputes the live members from their heartbeats. Returns true when they have changed. */
  refresh(nowMs: number): boolean {
    const members = [...this.#sightings]
      .filter(
        ([holder, { sinceMs }]) => holder === this.#self || nowMs - sinceMs < RENEWAL_GAP_MS_MAX,
      )
      .map(([holder]) => holder)
      .sort();
    if (members.join() === this.#members.join()) return false;
    this.#members = members;
    this.#isOurs.clear();
    return true;
  }
}

/** Picks the partition's owner by rendezvous hashing; null without members. */
function ownerOf(partitionId: string, members: readonly string[]): string | null {
  let owner: string | null = null;
  let greatest = '';
  for (const member of members) {
    const hash = createHash('sha256').update(`${member}\n${partitionId}`).digest('hex');
    if (hash > greatest) [owner, greatest] = [member, hash];
  }
  return owner;
}
