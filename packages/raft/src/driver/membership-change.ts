import { StoreError } from '@azimuth/common';

import type { MembershipTarget } from '../core/membership';
import type { LogIndex } from '../core/message';
import type { RaftNode } from '../core/raft-node';
import type { MembershipRefusal } from '../core/reconfigure';
import type { Waiting } from './pending-reads';

/** Error messages for membership changes that are refused for now, but can be retried. */
const REASONS: Readonly<Partial<Record<MembershipRefusal, string>>> = {
  transferring: 'leadership is being transferred',
  pending: 'another change is not done',
  'not-caught-up': 'a new voter is behind',
  'no-quorum': 'no majority of the old or of the new voters is reachable',
};

/** The change of membership that a caller waits for on this node. There is at most one. */
export class MembershipChange {
  #waiting: Waiting | null = null;

  /** Begins a membership change and awaits its commit. @throws as `RaftGroup.changeMembership` */
  async begin(
    node: RaftNode,
    target: MembershipTarget,
    expectedIndex: LogIndex,
    notLeader: () => StoreError,
  ): Promise<void> {
    const { configurationIndex } = node.membership();
    if (configurationIndex !== expectedIndex) {
      throw new StoreError('PRECONDITION_FAILED', { expectedIndex, configurationIndex });
    }
    const outcome = node.changeMembership(target);
    if (outcome === 'unchanged') return;
    if (outcome === 'not-leader') throw notLeader();
    if (outcome === 'invalid') {
      throw new StoreError('INVALID_ARGUMENT', { reason: 'the membership is not valid' });
    }
    if (typeof outcome === 'string') {
      throw new StoreError('UNAVAILABLE', { reason: REASONS[outcome] ?? outcome });
    }
    // `#waiting` is free: Raft refuses a membership change while another is pending.
    await new Promise<void>((resolve, reject) => {
      this.#waiting = { resolve, reject };
    });
  }

  /** Resolves the pending membership change if it is committed. Call after any possible commit. */
  settle(node: RaftNode): void {
    if (this.#waiting === null || node.role !== 'leader' || !node.isMembershipSettled) return;
    this.#waiting.resolve();
    this.#waiting = null;
  }

  reject(error: StoreError): void {
    this.#waiting?.reject(error);
    this.#waiting = null;
  }
}
