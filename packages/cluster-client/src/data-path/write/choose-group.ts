import { hasCode, noQuorum, StoreError } from '@azimuth/common';
import { chooseWriteGroup, hasWritableGroup, kindOfProfile, mapOfClass } from '@azimuth/placement';
import type { ClusterMap, GroupKind, Spread } from '@azimuth/placement';

import { WATCH_AGE_MAX_MS } from '../../view/cluster-view';
import type { BodyDigests } from '../checksums/checksum';
import type { WriteOptions } from '../data-path';
import type { DataPathContext } from '../data-path-context';
import type { ChosenGroup } from './stripe-writer';

/** How long a write waits for the leader to detect a dead zone and open new placement groups. */
export const GROUP_WAIT_MS = 10_000;
/** How long a write avoids disks that just failed: over the 3 s needed to mark a dead node down. */
const SUSPECT_WAIT_MS = 4_000;
const POLL_MS = 200;

/** The options for writing a body as a blob, rather than inline. */
export interface BlobWrite extends WriteOptions {
  readonly kind: GroupKind;
  readonly bodyDigests: BodyDigests;
}

/**
 * Chooses a placement group for a new blob, and waits while none can store it durably enough. After
 * `SUSPECT_WAIT_MS` it also tries recently failed disks and `excluded` groups. If the bucket
 * forbids reduced redundancy and the cluster map shows no fully available group, it fails at once.
 *
 * @param excluded placement groups in which a write of this body has failed
 * @param deadlineMs by the monotonic clock
 * @throws StoreError QUORUM_NOT_REACHED; UNAVAILABLE when the cluster view stays stale; CANCELLED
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
  const fullyWritableOnly = request.outagePolicy === 'strict';
  for (;;) {
    if (signal?.aborted === true) throw new StoreError('CANCELLED');
    const map = freshMap(context, request);
    const nowMs = clock.monotonicMs();
    if (map !== null) {
      if (fullyWritableOnly) requireHealthyGroup(map, kind, request.spread);
      for (const choice of nowMs < lastResortMs ? [cautious] : [cautious, lastResort]) {
        const group = chooseWriteGroup(map, {
          kind,
          fullyWritableOnly,
          oneZoneFrom,
          random,
          ...choice,
        });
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
 * Checks that some placement group can take a write at full redundancy, for buckets that forbid
 * degraded writes. If the cluster has no erasure coding, `erasure` means a replicated group.
 *
 * @throws StoreError QUORUM_NOT_REACHED
 */
export function requireHealthyGroup(map: ClusterMap, kind: GroupKind, spread?: Spread): void {
  const { erasureProfile } = map.settings;
  const stored = kind === 'erasure' ? kindOfProfile(erasureProfile) : kind;
  if (hasWritableGroup(map, stored, spread)) return;
  throw new StoreError('QUORUM_NOT_REACHED', {
    reason: 'no healthy placement group for a strict bucket',
    kind,
  });
}

/** The cached cluster map; null if too stale for writes, as it may list an abandoned zone. */
function freshMap({ view }: DataPathContext, { storageClass }: BlobWrite): ClusterMap | null {
  if (view.ageMs() > WATCH_AGE_MAX_MS) return null;
  try {
    return mapOfClass(view.map(), storageClass);
  } catch (error) {
    if (hasCode(error, 'UNAVAILABLE')) return null;
    throw error;
  }
}
