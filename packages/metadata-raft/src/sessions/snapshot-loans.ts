import { limitReached, StoreError } from '@azimuth/common';
import type { Clock } from '@azimuth/common';
import type { SnapshotLoan } from '@azimuth/raft';
import type { LentSnapshot, SnapshotRequest, VolumeStatus } from '@azimuth/records';

const BORROWERS_MAX = 4;
/** A backup that is silent for this long has ended. Its files must not fill the volume. */
const SILENT_MS_MAX = 5 * 60_000;

/** What a loan needs of a group. */
interface Lender {
  readonly group: { lendSnapshot(): Promise<SnapshotLoan> };
  readonly machine: { lastApplied(): number };
}

interface SnapshotLoansOptions {
  readonly clock: Clock;
  /** @throws StoreError INVALID_ARGUMENT for an unknown group */
  readonly lenderOf: (group: string) => Lender;
  readonly mapVersion: () => number;
  readonly volume: () => Pick<VolumeStatus, 'room'>;
}

interface Borrower {
  /** By group. */
  readonly loans: Map<string, SnapshotLoan>;
  cancelExpiry?: () => void;
}

/**
 * Lends snapshots to backups. A loan keeps files that the state no longer needs, so it ends when
 * its borrower is silent or the volume runs short.
 */
export class SnapshotLoans {
  readonly #options: SnapshotLoansOptions;
  readonly #borrowers = new Map<string, Borrower>();

  constructor(options: SnapshotLoansOptions) {
    this.#options = options;
  }

  /** @throws StoreError UNAVAILABLE while this replica lags; DISK_FULL, OVERLOADED, NOT_FOUND */
  async handle({ loanId, step }: SnapshotRequest): Promise<LentSnapshot | Buffer | null> {
    if (!('group' in step)) {
      if (step.action === 'release') this.#release(loanId);
      else if (this.#borrowers.has(loanId)) this.#renew(loanId);
      return null;
    }
    if (this.#options.volume().room !== 'ample') {
      this.close();
      throw new StoreError('DISK_FULL', { reason: 'the metadata volume has no room for a backup' });
    }
    if (step.action === 'lend') return this.#lend(loanId, step.group, step.indexMin);
    const loan = this.#borrowers.get(loanId)?.loans.get(step.group);
    if (loan === undefined) throw expired();
    this.#renew(loanId);
    return loan.read(step.fileId, step.offsetBytes);
  }

  isLent(group: string): boolean {
    return [...this.#borrowers.values()].some(({ loans }) => loans.has(group));
  }

  close(): void {
    for (const loanId of this.#borrowers.keys()) this.#release(loanId);
  }

  async #lend(loanId: string, name: string, indexMin: number): Promise<LentSnapshot> {
    const { group, machine } = this.#options.lenderOf(name);
    if (machine.lastApplied() < indexMin)
      throw new StoreError('UNAVAILABLE', { group: name, reason: 'the replica lags' });
    const borrower = this.#renew(loanId);
    const loan = await group.lendSnapshot();
    if (this.#borrowers.get(loanId) !== borrower) {
      loan.release();
      throw expired();
    }
    borrower.loans.get(name)?.release();
    borrower.loans.set(name, loan);
    return { snapshot: loan.manifest, mapVersion: this.#options.mapVersion() };
  }

  #renew(loanId: string): Borrower {
    const { size } = this.#borrowers;
    const known = this.#borrowers.get(loanId);
    if (known === undefined && size >= BORROWERS_MAX)
      throw limitReached('backups at a time', size, BORROWERS_MAX);
    const borrower: Borrower = known ?? { loans: new Map() };
    borrower.cancelExpiry?.();
    borrower.cancelExpiry = this.#options.clock.schedule(SILENT_MS_MAX, () =>
      this.#release(loanId),
    );
    this.#borrowers.set(loanId, borrower);
    return borrower;
  }

  #release(loanId: string): void {
    const borrower = this.#borrowers.get(loanId);
    this.#borrowers.delete(loanId);
    borrower?.cancelExpiry?.();
    for (const loan of borrower?.loans.values() ?? []) loan.release();
  }
}

function expired(): StoreError {
  return new StoreError('NOT_FOUND', { reason: 'the metadata node no longer has the snapshot' });
}
