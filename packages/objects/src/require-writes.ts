import { WATCH_AGE_MAX_MS } from '@azimuth/cluster-client';
import { noQuorum, StoreError } from '@azimuth/common';
import { isReplicationUser } from '@azimuth/iam';
import { regionStateOf } from '@azimuth/placement';
import { toS3Error } from '@azimuth/s3-protocol';

import type { Caller, ObjectContext } from './object-context';

/** Longest delay in rejecting a write for a stale cluster view, so its retry finds a fresh one. */
const REFUSAL_WAIT_MS = 1_000;
/** Poll interval for the cluster view's age, as a refresh without changes emits no event. */
const REFUSAL_POLL_MS = 100;

/**
 * Checks that this gateway may accept an object or upload write; call it before reading the body.
 * Its cached cluster state must be fresh, and a passive region accepts only replication writes. Do
 * not call it for bucket configuration, which is not replicated and so must be set in each region.
 *
 * @throws S3Error ServiceUnavailable; StoreError REGION_PASSIVE
 */
export async function requireWrites(
  { principal, signal }: Pick<Caller, 'principal' | 'signal'>,
  context: ObjectContext,
): Promise<void> {
  await requireFreshView(context, signal);
  const isPassive = regionStateOf(context.view.map()).mode === 'passive';
  if (isPassive && !isReplicationUser(principal)) throw new StoreError('REGION_PASSIVE');
}

/**
 * Rejects a write if the cluster view is stale. That view authorized the request, so the client
 * must resend it even if the view is refreshed meanwhile. The rejection waits for a fresh view, up
 * to REFUSAL_WAIT_MS, so that a client does not exhaust its retries during one short election.
 *
 * @throws S3Error ServiceUnavailable
 */
export async function requireFreshView(
  { view, clock }: ObjectContext,
  signal?: AbortSignal,
): Promise<void> {
  const isStale = (): boolean => view.ageMs() > WATCH_AGE_MAX_MS;
  if (!isStale()) return;
  const deadlineMs = clock.monotonicMs() + REFUSAL_WAIT_MS;
  while (isStale() && signal?.aborted !== true && clock.monotonicMs() < deadlineMs) {
    await view.waitForChange(REFUSAL_POLL_MS);
  }
  throw toS3Error(noQuorum());
}
