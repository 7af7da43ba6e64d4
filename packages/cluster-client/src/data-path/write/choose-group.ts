import { hasCode, noQuorum, StoreError } from '@azimuth/common';
import { chooseWriteGroup, hasWholeGroup, kindOfProfile, mapOfClass } from '@azimuth/placement';
import type { ClusterMap, GroupKind, Spread } from '@azimuth/placement';

import { WATCH_AGE_MAX_MS } from '../../view/cluster-view';
import type { BodyDigests } from '../checksums/checksum';
import type { WriteOptions } from '../data-path';
import type { DataPathContext } from '../data-path-context';
import type { ChosenGroup } from './stripe-writer';

/**
 * The time that the leader needs to notice a dead zone and to open groups in the remaining zones.
 */
export const GROUP_WAIT_MS = 10_000;
/** The leader marks a silent node down after 3 s. A suspect that is still up then may be healthy. */
const SUSPECT_WAIT_MS = 4_000;
const POLL_MS = 200;

/** A body that becomes a blob. */
export interface BlobWrite extends WriteOptions {
  readonly kind: GroupKind;
  readonly bodyDigests: BodyDigests;
}

/**
 * Chooses a group for a new blob, and waits while no group can take a zone-safe write. After
 * `SUSPECT_WAIT_MS` it also tries suspect disks and the groups where this body failed before,
 * because the suspicions may be wrong. A strict bucket does not wait for the end of an outage: the
 * write is refused when the map shows one.
 *
 * @param excluded groups in which a write of this body has failed.
 * @param deadlineMs by the monotonic clock.
 * @throws StoreError QUORUM_NOT_REACHED; UNAVAILABLE when the view of the cluster stays stale;
 *   CANCELLED.
 */
export async function chooseGroup(
  context: DataPathContext,
  request: BlobWrite,
  excluded: ReadonlySet<number> = new Set(),
  deadlineMs = context.clock.monotonicMs() + GROUP_WAIT_MS,
): Promise<ChosenGroup> {
  const { view, clock, random } = context;
  const { kind, signal } = request;
  const oneZoneFrom = request.spread === 'one-zone' ? context.zone : undefined;
  const cautious = { isSuspect: (diskId: string) => view.isSuspect(diskId), excluded };
  const lastResort = { isSuspect: () => false };
  const lastResortMs = Math.min(deadlineMs, clock.monotonicMs() + SUSPECT_WAIT_MS);
  const wholeOnly = request.outagePolicy === 'strict';
  for (;;) {
    if (signal?.aborted === true) throw new StoreError('CANCELLED');
    const map = freshMap(context, request);
    const nowMs = clock.monotonicMs();
    if (map !== null) {
      if (wholeOnly) requireWholeGroup(map, kind, request.spread);
      for (const choice of nowMs < lastResortMs ? [cautious] : [cautious, lastResort]) {
        const group = chooseWriteGroup(map, { kind, wholeOnly, oneZoneFrom, random, ...choice });
        if (group !== null) return { map, group, kind, isSuspect: choice.isSuspect };
      }
    }
    if (nowMs >= deadlineMs) {
      if (map === null) throw noQuorum();
      throw new StoreError('QUORUM_NOT_REACHED', { reason: 'no group', kind });
    }
    await view.waitForChange(Math.min(POLL_MS, deadlineMs - nowMs));
  }
}

/**
 * Checks that the map has a whole group, as a strict bucket requires. In a cluster that stores only
 * copies, this is a group of copies.
 *
 * @throws StoreError QUORUM_NOT_REACHED
 */
export function requireWholeGroup(map: ClusterMap, kind: GroupKind, spread?: Spread): void {
  const { erasureProfile } = map.settings;
  const stored = kind === 'erasure' ? kindOfProfile(erasureProfile) : kind;
  if (hasWholeGroup(map, stored, spread)) return;
  throw new StoreError('QUORUM_NOT_REACHED', {
    reason: 'no whole group for a strict bucket',
    kind,
  });
}

/**
 * The map, or null when the view is too old for writes: a zone may have been given up since then.
 */
function freshMap({ view }: DataPathContext, { storageClass }: BlobWrite): ClusterMap | null {
  if (view.ageMs() > WATCH_AGE_MAX_MS) return null;
  try {
    return mapOfClass(view.map(), storageClass);
  } catch (error) {
    if (hasCode(error, 'UNAVAILABLE')) return null;
    throw error;
  }
}
