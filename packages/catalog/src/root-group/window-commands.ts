import { StoreError } from '@azimuth/common';
import { DEFAULT_WINDOW, PENDING_WINDOW, RECOVERY_WINDOW } from '@azimuth/records';
import type { PendingWindow } from '@azimuth/records';

import { BUCKET_COMMANDS, windowMsIn } from './bucket-commands';
import { documentCharge, SYSTEM } from './root-quotas';
import type { RootHandlers, RootState } from './root-state';

/**
 * The commands that delay the shortening of a recovery window (decision 46). The delay is the
 * window's current length, so a stolen key cannot destroy anything that the window already keeps.
 */
export const WINDOW_COMMANDS = {
  RequestRecoveryWindow(state, { scope, days }, { nowMs }) {
    const windowMs = currentMs(state, scope);
    if (windowMs === null) throw new StoreError('BUCKET_NOT_FOUND', { bucketId: scope });
    // A bucket that adopts the default recovery window is judged by the default's pending length.
    const inherited = scope === DEFAULT_WINDOW ? 0 : pendingOf(state, DEFAULT_WINDOW)?.days;
    if (windowMsIn(state, { windowDays: days ?? inherited ?? undefined }) >= windowMs) {
      setWindow(state, scope, days);
      return { dueMs: null };
    }
    const earlier = pendingOf(state, scope);
    const pending = earlier?.days === days ? earlier : { days, requestedMs: nowMs };
    const record = [pendingName(scope), JSON.stringify(pending), SYSTEM] as const;
    // Keep these requests out of the system's reserve quota, which revoking a stolen key needs.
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

/** Returns the recovery window of `scope`, a bucket id or the default; null for no such bucket. */
function currentMs(state: RootState, scope: string): number | null {
  const bucket = scope === DEFAULT_WINDOW ? {} : bucketOf(state, scope);
  return bucket && windowMsIn(state, bucket);
}

/** Sets a recovery window, and drops its pending change request. */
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
