import { createHmac } from 'node:crypto';

import { NO_SIBLINGS } from '@azimuth/common';
import type { Clock, Random, Topic } from '@azimuth/common';

const WINDOW_MS = 60_000;
const FAILURES_OF_KEY_MAX = 5;
const FAILURES_OF_ADDRESS_MAX = 100;
const COUNTERS = 65_536;

/**
 * Rate-limits failed sign-ins per IP address, and more tightly per address and access key. A limit
 * per key alone would let anyone lock out its owner. A keyed hash picks the counters from a
 * fixed-size array, so a flood allocates no memory.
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
    const [ofKey, ofAddress] = this.#countersOf(address, accessKeyId);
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
    for (const counter of this.#countersOf(address, accessKeyId))
      this.#failures[counter] = Math.min(255, (this.#failures[counter] ?? 0) + 1);
  }

  #countersOf(address: string, accessKeyId: string): readonly [ofKey: number, ofAddress: number] {
    if (this.#clock.monotonicMs() >= this.#sinceMs + WINDOW_MS) {
      this.#sinceMs = this.#clock.monotonicMs();
      this.#failures.fill(0);
    }
    // Hash (address, access key) pairs and plain addresses into separate halves of the counters.
    const half = COUNTERS / 2;
    const counterOf = (name: string): number =>
      createHmac('sha256', this.#salt).update(name).digest().readUInt16BE() % half;
    return [counterOf(`${address} ${accessKeyId}`), half + counterOf(address)];
  }
}
