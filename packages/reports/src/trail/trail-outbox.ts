import { Documents } from '@azimuth/clients';
import type { DocumentAccess } from '@azimuth/clients';
import { formatUuid, secureBytes } from '@azimuth/common';

import { isTrailProbe } from './trail-event';
import type { PrivilegedCall } from './trail-event';

const NAME = 'default';
/** Half of the limit of a document: several hundred calls. */
const OUTBOX_BYTES_MAX = 128 * 1024;

interface Pending {
  readonly calls: readonly (PrivilegedCall & { eventId: string; timeMs: number })[];
  /** Calls that did not fit. The trail reports their number. */
  readonly droppedEvents: number;
}

const EMPTY: Pending = { calls: [], droppedEvents: 0 };

/**
 * The audit events of calls that no gateway has served. They wait in the root group until a gateway
 * moves them into its chain.
 */
export class TrailOutbox {
  readonly #documents: Documents<Pending>;

  constructor(access: DocumentAccess) {
    this.#documents = new Documents(access, 'audit-outbox');
  }

  /** As the view has it. */
  get isEmpty(): boolean {
    return this.#documents.all().size === 0;
  }

  async add(call: PrivilegedCall, timeMs: number): Promise<void> {
    if (isTrailProbe(call.operation, call.errorCode)) return;
    const event = { ...call, timeMs, eventId: formatUuid(secureBytes(16)) };
    await this.#documents.update(NAME, (before) => {
      const { calls, droppedEvents } = before ?? EMPTY;
      const next = { calls: [...calls, event], droppedEvents };
      const fits = Buffer.byteLength(JSON.stringify(next)) <= OUTBOX_BYTES_MAX;
      return fits ? next : { calls, droppedEvents: droppedEvents + 1 };
    });
  }

  /** Removes and returns all events. Of several concurrent callers, only one gets each event. */
  async take(): Promise<Pending> {
    let taken = EMPTY;
    await this.#documents.update(NAME, (before) => {
      taken = before ?? EMPTY;
      return null;
    });
    return taken;
  }
}
