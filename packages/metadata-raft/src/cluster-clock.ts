import { CLOCK_READINGS_SINCE } from '@azimuth/catalog';
import type { ClockReading, RootCommandSet } from '@azimuth/catalog';
import { StoreError } from '@azimuth/common';
import type { Logger } from '@azimuth/common';
import { hasApplyVersion } from '@azimuth/records';
import type { ClockStatus } from '@azimuth/records';

import type { GroupEndpoint } from './group-endpoint';
import { MajorityClock } from './majority-clock';
import type { MajorityClockOptions } from './majority-clock';
import { SteadyClock } from './steady-clock';

interface ClusterClockOptions extends Omit<MajorityClockOptions, 'voters' | 'onTick'> {
  readonly root: () => GroupEndpoint<RootCommandSet>;
  readonly clockHoldMs: number;
  readonly logger: Logger;
}

/** A metadata node's clock. It trusts a wall clock jump after `clockHoldMs`, or `accept`. */
export class ClusterClock {
  readonly majority: MajorityClock;
  readonly #steady: SteadyClock;
  readonly #options: ClusterClockOptions;
  #hasJump = false;

  constructor(options: ClusterClockOptions) {
    const { root, clockHoldMs: holdMs } = options;
    this.#options = options;
    const voters = (): readonly string[] => root().voters;
    this.majority = new MajorityClock({ ...options, voters, onTick: () => this.#tick() });
    const rootTime = () => root().machine.time;
    this.#steady = new SteadyClock({ clock: this.majority, rootTime, holdMs });
  }

  /** Returns the clock reading for a new Raft entry; undefined until all nodes are upgraded. */
  read(): ClockReading | undefined {
    return this.#isUpgraded ? this.#steady.read() : undefined;
  }

  /** Reports clock skew and unconfirmed clock jumps; undefined until most nodes sent their time. */
  status(): ClockStatus | undefined {
    if (!this.majority.isKnown) return undefined;
    const skewMs = Math.round(this.#options.clock.wallMs() - this.majority.wallMs());
    return { skewMs, jump: this.#steady.jump() };
  }

  /** Declares `wallMs` correct after a jump. @throws StoreError PRECONDITION_FAILED, UNAVAILABLE */
  accept(wallMs: number): void {
    if (!this.#isUpgraded) {
      throw new StoreError('PRECONDITION_FAILED', {
        reason: 'some metadata nodes still run an older release',
        hint: 'finish the upgrade first',
      });
    }
    this.#steady.accept(wallMs);
    this.#options.logger.info({ wallMs }, 'accepted the wall clock');
  }

  get #isUpgraded(): boolean {
    const settings = this.#options.root().commands.state.settings();
    return hasApplyVersion(settings, CLOCK_READINGS_SINCE);
  }

  #tick(): void {
    const { root, logger } = this.#options;
    const jump = this.#steady.jump();
    const hasJump = jump?.isDowntime === false;
    if (hasJump && !this.#hasJump) logger.warn({ jump }, 'the wall clock jumped; expiry waits');
    this.#hasJump = hasJump;
    if (!root().isLeader || !this.#isUpgraded || !this.#steady.isAcceptanceDue()) return;
    root()
      .propose('AcceptClock', { wallMs: this.#steady.read().wallMs })
      .catch((error: unknown) => logger.info({ error }, 'cannot replicate the accepted time yet'));
  }
}
