/** Operations for data loss beyond what parity can repair. See docs/operations/data-loss.md. */
import { indexGroupsOf } from '@azimuth/cluster-client';
import { mapLimited, StoreError } from '@azimuth/common';
import {
  hasSources,
  isBeyondParity,
  isDiskGone,
  isDiskReadable,
  isLossAccepted,
  isVacant,
} from '@azimuth/placement';
import type { ClusterMap } from '@azimuth/placement';
import { hasApplyVersion } from '@azimuth/records';

import { PARALLEL_MAX } from '../cluster-access';
import { flag, reads, writes } from '../operation';
import type { Call } from '../operation';
import { assessBlob } from './assess-blob';
import { lossCandidates } from './loss-candidates';
import type { BlobReference } from './loss-candidates';
import { versionFinder } from './lost-versions';
import type { LostVersion } from './lost-versions';

/** The first state machine version that can mark blobs as lost. Older ones halt on that command. */
const LOSS_APPLY_VERSION = 28;

export const LOSS_OPERATIONS = {
  /** Reports each version whose data is lost, even if an operator has acknowledged the loss. */
  ListLostVersions: reads({}, (call: Call<LostVersion>) => surveyLoss(call, false)),
  /** Lists lost versions. If confirmed with `yes`, stops trying to repair them. Deletes nothing. */
  AcceptLoss: writes({ yes: flag }, (call: Call<LostVersion>, { yes }) => surveyLoss(call, yes)),
};

/**
 * Reports the lost versions. `isAccepting` also marks their blobs as lost, so repair gives up on
 * them. Only then is each placement group's loss marked as accepted, so `azimuth status` keeps
 * warning if the call is interrupted. Idempotent.
 *
 * @throws StoreError PRECONDITION_FAILED during an upgrade from 1.0; UNAVAILABLE when an index
 *   group does not respond
 */
async function surveyLoss(call: Call<LostVersion>, isAccepting: boolean) {
  const { metadata, storage, view, signal } = call;
  const map = view.map();
  if (!hasApplyVersion(map.settings, LOSS_APPLY_VERSION))
    throw new StoreError('PRECONDITION_FAILED', {
      reason: 'a metadata node may still run an older release',
      hint: 'upgrade and start all of them, or remove the dead ones with `azimuth metadata remove`',
    });
  const groups = [...map.groups.values()].filter((group) => isBeyondParity(map, group));
  const pgIds = groups.map(({ pgId }) => pgId);
  const versionsOf = await versionFinder(call);
  const totals = { versions: 0, sizeBytes: 0, acceptedBefore: 0, unreachableBlobs: 0 };
  const undecided = new Set<number>();
  const isLost = async ({ blob, isLost: isMarked }: BlobReference): Promise<boolean> => {
    // Use the latest cluster map: the scan can take hours, and a disk may have returned.
    const verdict = await assessBlob(storage, view.map(), blob);
    if (verdict !== 'unreachable' || isMarked === true) return verdict !== 'recoverable';
    totals.unreachableBlobs += 1;
    undecided.add(blob.pgId);
    return false;
  };
  for (const indexGroup of indexGroupsOf(map)) {
    for await (const page of lossCandidates(call, map, indexGroup, pgIds)) {
      const verdicts = await mapLimited(page, PARALLEL_MAX, isLost);
      const lost = page.filter((_, index) => verdicts[index]);
      if (lost.length === 0) continue;
      const versions = await mapLimited(lost, PARALLEL_MAX, (each) => versionsOf(indexGroup, each));
      await call.report(versions.flat());
      for (const { sizeBytes, isAccepted } of versions.flat()) {
        totals.versions += 1;
        totals.sizeBytes += sizeBytes;
        totals.acceptedBefore += Number(isAccepted);
      }
      const blobIds = lost.flatMap((each) => (each.isLost === true ? [] : each.blob.blobId));
      if (isAccepting && blobIds.length > 0)
        await metadata.index(indexGroup, 'MarkBlobsLost', { blobIds }, { signal });
    }
  }
  const blocked = groups.filter((group) => !isLossAccepted(map, group));
  for (const { pgId, slots } of blocked) {
    const diskIds = slots.filter((diskId) => isDiskGone(map, diskId));
    if (isAccepting && !undecided.has(pgId) && view.map().groups.has(pgId))
      await metadata.root('AcceptGroupLoss', { pgId, diskIds }, { signal });
  }
  return {
    ...totals,
    placementGroups: blocked.length,
    awaitedDisks: awaitedDisks(view.map()),
    isAccepted: isAccepting,
  };
}

/** Disks that are down but not declared lost, and that an unreadable placement group needs. */
function awaitedDisks(map: ClusterMap) {
  const unreadable = [...map.groups.values()].filter(
    (group) => !hasSources(map, group) && !isBeyondParity(map, group) && !isVacant(map, group),
  );
  const needed = new Set(unreadable.flatMap(({ slots }) => slots));
  return [...map.disks.values()]
    .filter(
      ({ diskId }) =>
        needed.has(diskId) && !isDiskReadable(map, diskId) && !isDiskGone(map, diskId),
    )
    .map(({ diskId, nodeId }) => ({ diskId, nodeId }));
}
