import { limitReached, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { SnapshotPin } from '@azimuth/raft';
import type { PinnedSnapshot, SnapshotRequest, VolumeStatus } from '@azimuth/records';

const HOLDERS_MAX = 4;
/** Snapshots pinned by a backup are released after this idle time, to free their disk space. */
const IDLE_MS_MAX = 5 * 60_000;

interface SnapshotSource {
  readonly group: { pinSnapshot(): Promise<SnapshotPin> };
  readonly machine: { lastApplied(): number };
}

interface SnapshotPinsOptions {
  readonly clock: Clock;
  /** Looks up a local Raft group. @throws StoreError INVALID_ARGUMENT for an unknown group */
  readonly sourceOf: (group: string) => SnapshotSource;
  readonly mapVersion: () => number;
  readonly volume: () => Pick<VolumeStatus, 'room'>;
}

interface PinHolder {
  readonly pins: Map<string, SnapshotPin>;
  cancelExpiry?: () => void;
}

/**
 * Pins snapshots for backups. A pin retains files that the state no longer needs, so it is released
 * when its backup goes idle or the volume is low on space.
 */
export class SnapshotPins {
  readonly #options: SnapshotPinsOptions;
  readonly #holders = new Map<string, PinHolder>();

  constructor(options: SnapshotPinsOptions) {
    this.#options = options;
  }

  /**
   * Pins, reads, renews or releases a backup's snapshots.
   * @throws StoreError UNAVAILABLE while this replica lags; DISK_FULL, OVERLOADED, NOT_FOUND
   */
  async handle({ loanId, step }: SnapshotRequest): Promise<PinnedSnapshot | Buffer | null> {
    if (!('group' in step)) {
      if (step.action === 'release') this.#release(loanId);
      else if (this.#holders.has(loanId)) this.#renew(loanId);
      return null;
    }
    if (this.#options.volume().room !== 'ample') {
      this.close();
      throw new StoreError('DISK_FULL', {
        reason: 'the metadata volume has no space for a backup',
      });
    }
    if (step.action === 'lend') return this.#pin(loanId, step.group, step.indexMin);
    const pin = this.#holders.get(loanId)?.pins.get(step.group);
    if (pin === undefined) throw expired();
    this.#renew(loanId);
    return pin.read(step.fileId, step.offsetBytes);
  }

  isPinned(group: string): boolean {
    return [...this.#holders.values()].some(({ pins }) => pins.has(group));
  }

  close(): void {
    for (const loanId of this.#holders.keys()) this.#release(loanId);
  }

  async #pin(loanId: string, name: string, indexMin: number): Promise<PinnedSnapshot> {
    const { group, machine } = this.#options.sourceOf(name);
    if (machine.lastApplied() < indexMin)
      throw new StoreError('UNAVAILABLE', { group: name, reason: 'the replica lags' });
    const holder = this.#renew(loanId);
    const pin = await group.pinSnapshot();
    if (this.#holders.get(loanId) !== holder) {
      pin.release();
      throw expired();
    }
    holder.pins.get(name)?.release();
    holder.pins.set(name, pin);
    return { snapshot: pin.manifest, mapVersion: this.#options.mapVersion() };
  }

  #renew(loanId: string): PinHolder {
    const { size } = this.#holders;
    const known = this.#holders.get(loanId);
    if (known === undefined && size >= HOLDERS_MAX)
      throw limitReached('backups at a time', size, HOLDERS_MAX);
    const holder: PinHolder = known ?? { pins: new Map() };
    holder.cancelExpiry?.();
    holder.cancelExpiry = this.#options.clock.schedule(IDLE_MS_MAX, () => this.#release(loanId));
    this.#holders.set(loanId, holder);
    return holder;
  }

  #release(loanId: string): void {
    const holder = this.#holders.get(loanId);
    this.#holders.delete(loanId);
    holder?.cancelExpiry?.();
    for (const pin of holder?.pins.values() ?? []) pin.release();
  }
}

function expired(): StoreError {
  return new StoreError('NOT_FOUND', { reason: 'the metadata node no longer has the snapshot' });
}
