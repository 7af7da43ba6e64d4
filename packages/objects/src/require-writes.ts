import { WATCH_AGE_MAX_MS } from '@azimuth/cluster-client';
import { noQuorum, StoreError } from '@azimuth/common';
import { isReplicationUser } from '@azimuth/iam';
import { regionStateOf } from '@azimuth/placement';
import { toS3Error } from '@azimuth/s3-protocol';

import type { Caller, ObjectContext } from './object-context';

/**
 * How long a write may wait before it is refused. A read waits as long for a leader when the
 * gateway is cut off.
 */
const REFUSAL_WAIT_MS = 1_000;
/** We must poll, because a view that is confirmed without a change wakes nobody. */
const REFUSAL_POLL_MS = 100;

/**
 * Every write of objects and uploads calls this function before it reads the body. A gateway that
 * has lost its watch refuses the write here, because its view of buckets and groups may be long out
 * of date. A passive region takes only replicas. Its buckets can still be configured, because no
 * other region does that for it.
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
 * Refuses a write when the view is too old. The request was authorized by that old view, so the
 * client must send it again, even when the view is confirmed meanwhile. The refusal is delayed
 * until the view is fresh again or REFUSAL_WAIT_MS has passed. Otherwise a client that retries at
 * once would use up all its retries during one short election.
 *
 * @throws S3Error ServiceUnavailable when the cluster view is too old for writes.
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
