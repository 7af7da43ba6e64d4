import { clientNetworkOf } from '../address';
import type { Clock } from '../clock';
import { countEach } from '../collections';

export interface WaitingRoomOptions {
  readonly placesMax: number;
  readonly stayMsMax: number;
  readonly clock: Clock;
}

/**
 * Places for clients that we wait for and that have proven nothing yet. When all places are taken,
 * the address with the most clients loses the one that has waited longest. So a client that sends
 * its data at once is served however many slow ones there are, and a flood displaces only itself.
 */
export class WaitingRoom {
  readonly #options: WaitingRoomOptions;
  /** The oldest is first. */
  readonly #waiting = new Set<{ readonly address: string; readonly sendAway: () => void }>();

  constructor(options: WaitingRoomOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /**
   * Takes a place until the returned function is called. That function may be called twice.
   * `sendAway` is called when the place is lost earlier: to a newer client, or because the time is
   * over.
   */
  enter(sendAway: () => void, address = ''): () => void {
    const { placesMax, stayMsMax, clock } = this.#options;
    const guest = {
      address: clientNetworkOf(address),
      sendAway: (): void => {
        leave();
        sendAway();
      },
    };
    const cancelTimer = clock.schedule(stayMsMax, guest.sendAway);
    const leave = (): void => {
      cancelTimer();
      this.#waiting.delete(guest);
    };
    this.#waiting.add(guest);
    if (this.#waiting.size > placesMax) this.#makeRoom();
    return leave;
  }

  #makeRoom(): void {
    const counts = countEach(Array.from(this.#waiting, ({ address }) => address));
    const most = Math.max(...counts.values());
    [...this.#waiting].find(({ address }) => counts.get(address) === most)?.sendAway();
  }

  /** Sends everybody away. */
  clear(): void {
    for (const guest of [...this.#waiting]) guest.sendAway();
  }
}
