import { mapLimited, sumOf } from '@azimuth/common';

import { PARALLEL_MAX } from '../cluster-access';
import type { ClusterAccess } from '../cluster-access';

const POLL_MS = 500;
/** Maximum wait for a zone's in-flight shard uploads to finish before its maintenance. */
const UPLOADS_WAIT_MS_MAX = 60_000;

export interface ZoneUploads {
  /** The shards that the nodes of the zone are receiving. */
  readonly openUploads: number;
  /** Number of nodes that are up, but did not report their open uploads. */
  readonly silentNodes: number;
  /** True if `waitForUploads` timed out before all uploads were known to be finished. */
  readonly isGivenUp: boolean;
}

/** Waits for the writes that began before the maintenance of a zone, and reports those left. */
export async function waitForUploads(
  { view, storage, clock }: Pick<ClusterAccess, 'view' | 'storage' | 'clock'>,
  zone: string,
  report: (step: ZoneUploads) => Promise<void>,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + UPLOADS_WAIT_MS_MAX;
  for (;;) {
    const nodes = [...view.map().nodes.values()].filter(
      (node) => node.zone === zone && node.state === 'up',
    );
    const counts = await mapLimited(nodes, PARALLEL_MAX, (node) => storage.countUploads(node));
    const openUploads = sumOf(counts.filter((count) => count !== null));
    const silentNodes = counts.filter((count) => count === null).length;
    if (openUploads + silentNodes === 0) return;
    const isGivenUp = clock.monotonicMs() >= deadlineMs;
    await report({ openUploads, silentNodes, isGivenUp });
    if (isGivenUp) return;
    await clock.sleep(POLL_MS);
  }
}
