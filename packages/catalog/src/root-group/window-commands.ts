import { StoreError } from '@azimuth/common';
import { DEFAULT_WINDOW, PENDING_WINDOW, RECOVERY_WINDOW } from '@azimuth/records';
import type { PendingWindow } from '@azimuth/records';

import { BUCKET_COMMANDS, windowMsIn } from './bucket-commands';
import { documentCharge, SYSTEM } from './root-quotas';
import type { RootHandlers, RootState } from './root-state';

/**
 * Commands that change how long deleted versions stay recoverable (decision 46). A reduction from N
 * days takes effect only after N days, so stolen credentials cannot purge such versions early.
 */
export const WINDOW_COMMANDS = {
  RequestRecoveryWindow(state, { scope, days }, { nowMs }) {
    const windowMs = currentMs(state, scope);
    if (windowMs === null) throw new StoreError('BUCKET_NOT_FOUND', { bucketId: scope });
    // With null `days`, a bucket inherits the cluster's default recovery period. If a reduction of
    // that default is pending, judge the request by the reduced value.
    const inherited = scope === DEFAULT_WINDOW ? 0 : pendingOf(state, DEFAULT_WINDOW)?.days;
    if (windowMsIn(state, { windowDays: days ?? inherited ?? undefined }) >= windowMs) {
      setWindow(state, scope, days);
      return { dueMs: null };
    }
    const earlier = pendingOf(state, scope);
    const pending = earlier?.days === days ? earlier : { days, requestedMs: nowMs };
    const record = [pendingName(scope), JSON.stringify(pending), SYSTEM] as const;
    // Charge this record to the ordinary metadata quota (`share`), so that the space reserved for
    // emergencies, such as revoking stolen keys, stays free.
    if (earlier === null) state.quotas.require([], [documentCharge(record)], 'share');
    state.put('document', pendingName(scope), record);
    return { dueMs: pending.requestedMs + windowMs };
  },

  ApplyPendingWindow(state, { scope }, { trustedMs }) {
    const pending = pendingOf(state, scope);
    if (pending !== null && pending.requestedMs + (currentMs(state, scope) ?? 0) <= trustedMs)
      setWindow(state, scope, pending.days);
  },
} satisfies Partial<RootHandlers>;

function pendingName(scope: string): string {
  return `${PENDING_WINDOW}/${scope}`;
}

function pendingOf(state: RootState, scope: string): PendingWindow | null {
  const text = state.get('document', pendingName(scope))?.[1];
  return text === undefined ? null : (JSON.parse(text) as PendingWindow);
}

function bucketOf(state: RootState, bucketId: string) {
  return state.bucketWithId(bucketId) ?? state.get('deleted', bucketId);
}

/** How long deleted data stays recoverable in `scope`; null if it names an unknown bucket. */
function currentMs(state: RootState, scope: string): number | null {
  const bucket = scope === DEFAULT_WINDOW ? {} : bucketOf(state, scope);
  return bucket && windowMsIn(state, bucket);
}

/**
 * Sets how many days deleted data stays recoverable, and cancels any scheduled change. `scope` is a
 * bucket id, or `DEFAULT_WINDOW` for the cluster's default. Null resets a bucket to that default.
 */
function setWindow(state: RootState, scope: string, days: number | null): void {
  state.delete('document', pendingName(scope));
  const bucket = bucketOf(state, scope);
  if (bucket !== null) {
    BUCKET_COMMANDS.SetRecoveryWindow(state, { name: bucket.name, bucketId: scope, days });
  } else if (scope === DEFAULT_WINDOW) {
    const name = `${RECOVERY_WINDOW}/${DEFAULT_WINDOW}`;
    state.put('document', name, [name, String(days ?? 0), SYSTEM]);
  }
}
