import { Roster } from '@azimuth/common';
import type { Clock } from '@azimuth/common';

/** How long a client may take for one piece of its answer while others wait for memory. */
const PATIENCE_MS = 10_000;

interface Wait {
  readonly sinceMs: number;
  readonly sender: string | undefined;
  cut(): void;
  leave(): void;
}

/**
 * Clients that have not yet taken the piece of an answer that was sent to them. Such pieces occupy
 * memory that all requests share. Slow clients do no harm while there is enough memory. When it is
 * short, a few clients that read nothing must not block all others.
 */
export class SlowReaders {
  readonly #clock: Clock;
  /** The one that has waited longest is first. */
  readonly #waits = new Roster<Wait>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Call this when a piece is sent, and the returned function when the client has taken it. `cut`
   * ends the connection.
   */
  begin(cut: () => void, sender?: string): () => void {
    const leave = this.#waits.add({
      sinceMs: this.#clock.monotonicMs(),
      sender,
      cut,
      leave: () => leave(),
    });
    return leave;
  }

  /**
   * Cuts off the slowest client after `PATIENCE_MS`: of this sender, or else of all. Call this when
   * others wait for memory.
   */
  cutSlowest(sender?: string): void {
    const slowest = this.#waits
      .items()
      .find((wait) => sender === undefined || wait.sender === sender);
    if (slowest === undefined || this.#clock.monotonicMs() - slowest.sinceMs < PATIENCE_MS) return;
    slowest.leave();
    slowest.cut();
  }
}
