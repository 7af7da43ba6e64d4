import { Documents } from '@azimuth/cluster-client';
import type { DocumentAccess } from '@azimuth/cluster-client';
import { formatUuid, secureBytes } from '@azimuth/common';

import { isTrailProbe } from './trail-event';
import type { PrivilegedCall } from './trail-event';

const NAME = 'default';
/** Size limit of the audit event queue. It is half of what one metadata record may hold. */
const OUTBOX_BYTES_MAX = 128 * 1024;
/** How long one gateway has to deliver the queued audit events before another may take over. */
const CLAIM_MS = 60_000;

export interface Pending {
  readonly calls: readonly (PrivilegedCall & { eventId: string; timeMs: number })[];
  /** The number of audit events dropped because the outbox was full. The trail reports it. */
  readonly droppedEvents: number;
  /** When a gateway claimed these audit events for delivery, by its wall clock. */
  readonly claimedMs?: number;
}

const EMPTY: Pending = { calls: [], droppedEvents: 0 };

/** Queues audit events of admin calls that bypass gateways, until a gateway delivers them. */
export class TrailOutbox {
  readonly #documents: Documents<Pending>;

  constructor(access: DocumentAccess) {
    this.#documents = new Documents(access, 'audit-outbox');
  }

  async add(call: PrivilegedCall, timeMs: number): Promise<void> {
    if (isTrailProbe(call.operation, call.errorCode)) return;
    const event = { ...call, timeMs, eventId: formatUuid(secureBytes(16)) };
    await this.#documents.update(NAME, (before) => {
      const pending = before ?? EMPTY;
      const next = { ...pending, calls: [...pending.calls, event] };
      const fits = Buffer.byteLength(JSON.stringify(next)) <= OUTBOX_BYTES_MAX;
      return fits ? next : { ...pending, droppedEvents: pending.droppedEvents + 1 };
    });
  }

  /**
   * Claims the queued audit events for delivery; null if there are none or another gateway has
   * them. They stay queued until `remove`, so a crash can duplicate an event but not lose it.
   */
  async claim(nowMs: number): Promise<Pending | null> {
    const isFree = (pending: Pending | null | undefined): pending is Pending =>
      pending != null && Math.abs(nowMs - (pending.claimedMs ?? -Infinity)) >= CLAIM_MS;
    // Check the cached copy of the queue first, to avoid an RPC when there is nothing to claim.
    if (!isFree(this.#documents.all().get(NAME))) return null;
    let claimed: Pending | null = null;
    await this.#documents.update(NAME, (before) => {
      claimed = isFree(before) ? before : null;
      return claimed === null ? before : { ...claimed, claimedMs: nowMs };
    });
    return claimed;
  }

  /** Removes the `claimed` audit events after delivery, and releases our lock on the queue. */
  async remove(claimed: Pending): Promise<void> {
    const ids = new Set(claimed.calls.map(({ eventId }) => eventId));
    await this.#documents.update(NAME, (before) => {
      const calls = (before ?? EMPTY).calls.filter(({ eventId }) => !ids.has(eventId));
      const droppedEvents = Math.max(0, (before ?? EMPTY).droppedEvents - claimed.droppedEvents);
      return calls.length + droppedEvents === 0 ? null : { calls, droppedEvents };
    });
  }
}
