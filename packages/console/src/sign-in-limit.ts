import { createHmac } from 'node:crypto';

import { NO_SIBLINGS } from '@azimuth/common';
import type { Clock, Random, Topic } from '@azimuth/common';

const WINDOW_MS = 60_000;
const FAILURES_OF_KEY_MAX = 5;
const FAILURES_OF_ADDRESS_MAX = 100;
const COUNTERS = 65_536;

/**
 * Limits the failed sign-ins of each address in a minute, and more tightly those for one key. No
 * address can lock a key for other addresses. Names share a fixed number of counters by a secret
 * hash, so a flood takes no memory.
 */
export class SignInLimit {
  readonly #clock: Clock;
  readonly #salt: Buffer;
  readonly #failures = new Uint8Array(COUNTERS);
  readonly #topic: Topic<readonly [address: string, accessKeyId: string], void>;
  #sinceMs = -Infinity;

  constructor(clock: Clock, random: Random, siblings = NO_SIBLINGS) {
    this.#clock = clock;
    this.#salt = random.bytes(16);
    this.#topic = siblings.topic('failed-sign-in', (failure) => this.#count(...failure));
  }

  isBlocked(address: string, accessKeyId: string): boolean {
    const [ofKey, ofAddress] = this.#placesOf(address, accessKeyId);
    return (
      (this.#failures[ofKey] ?? 0) >= FAILURES_OF_KEY_MAX ||
      (this.#failures[ofAddress] ?? 0) >= FAILURES_OF_ADDRESS_MAX
    );
  }

  noteFailure(address: string, accessKeyId: string): void {
    this.#count(address, accessKeyId);
    this.#topic.tell([address, accessKeyId]);
  }

  #count(address: string, accessKeyId: string): void {
    for (const place of this.#placesOf(address, accessKeyId))
      this.#failures[place] = Math.min(255, (this.#failures[place] ?? 0) + 1);
  }

  #placesOf(address: string, accessKeyId: string): readonly [ofKey: number, ofAddress: number] {
    if (this.#clock.monotonicMs() >= this.#sinceMs + WINDOW_MS) {
      this.#sinceMs = this.#clock.monotonicMs();
      this.#failures.fill(0);
    }
    // Each kind has its half, so that no count of an address reads as that of a key.
    const half = COUNTERS / 2;
    const placeOf = (name: string): number =>
      createHmac('sha256', this.#salt).update(name).digest().readUInt16BE() % half;
    return [placeOf(`${address} ${accessKeyId}`), half + placeOf(address)];
  }
}
